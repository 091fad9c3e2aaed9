package backup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup/s3client"
)

// files stores the files of a Store. Names have no slash.
type files interface {
	// put copies a file of this machine into the store, completely or not at all. It
	// never replaces a file: then the error matches fs.ErrExist.
	put(ctx context.Context, name, file string) error
	// get reads a file. If it doesn't exist, the error matches fs.ErrNotExist.
	get(ctx context.Context, name string) (io.ReadCloser, error)
	// list lists all files in any order. A store that doesn't exist has none.
	list(ctx context.Context) ([]string, error)
	// remove deletes a file, if it exists.
	remove(ctx context.Context, name string) error
}

// The schemes of stores that are not on this machine.
const (
	schemeS3  = "s3"
	schemeSSH = "ssh"
)

// ValidStore checks the name of a store, without a connection.
func ValidStore(ref string) error {
	_, err := parseStore(ref)
	return err
}

// parseStore parses the name of a store. It returns nil for a directory on this machine.
func parseStore(ref string) (*url.URL, error) {
	if !strings.Contains(ref, "://") {
		return nil, nil
	}
	const expected = "expected a directory, s3://BUCKET/PREFIX?endpoint=URL or ssh://HOST/PATH"
	want := func(what string) error {
		shown, _, _ := strings.Cut(ref, "?") // there may be a secret behind it
		return lab.KeyErrorf("{store}: %q: %s: %s", shown, what, expected)
	}
	u, err := url.Parse(ref)
	switch {
	case err != nil:
		// Don't print it, because it may contain a password.
		return nil, lab.KeyErrorf("{store}: not a valid URL: %s", expected)
	case u.User != nil:
		return nil, lab.KeyErrorf("{store}: a user or password in a URL would end up in records: expected the s3:// credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and the ssh:// user in the inventory")
	case u.Scheme != schemeS3 && u.Scheme != schemeSSH:
		return nil, want("unknown scheme")
	case u.Host == "":
		return nil, want("a name is missing after " + u.Scheme + "://")
	case u.Scheme == schemeSSH && (u.Path == "" || path.Clean(u.Path) == "/"):
		return nil, want("no directory")
	case u.Scheme == schemeSSH && u.RawQuery != "":
		return nil, want("it can't have options after ?")
	}
	if u.Scheme == schemeS3 {
		if _, _, _, err := s3client.ParseEndpoint(u); err != nil {
			return nil, want(err.Error())
		}
	}
	return u, nil
}

// directory is a store on this machine.
type directory string

func (d directory) put(_ context.Context, name, file string) error {
	// Unlike a rename, a link never replaces a file.
	if err := os.Link(file, filepath.Join(string(d), name)); err != nil {
		return err
	}
	return lab.SyncDir(string(d))
}

func (d directory) get(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(string(d), name))
}

func (d directory) list(context.Context) ([]string, error) {
	found, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var out []string
	for _, f := range found {
		if f.Type().IsRegular() {
			out = append(out, f.Name())
		}
	}
	return out, err
}

func (d directory) remove(_ context.Context, name string) error {
	return errors.Join(remove(filepath.Join(string(d), name)), lab.SyncDir(string(d)))
}

// onHost is a store in a directory of a host.
type onHost struct {
	host lab.Host
	dir  string
}

func (o onHost) run(ctx context.Context, argv ...string) (string, error) {
	out, err := o.host.Run(ctx, lab.Cmd{Argv: argv})
	return string(out.Stdout), err
}

func (o onHost) put(ctx context.Context, name, file string) error {
	if _, err := o.run(ctx, "mkdir", "-p", "-m", "0700", "--", o.dir); err != nil {
		return err
	}
	there, err := o.list(ctx)
	if err != nil {
		return err
	}
	for _, n := range there {
		switch {
		case n == name:
			return fmt.Errorf("%s on %s: %w", path.Join(o.dir, name), o.host.Name(), fs.ErrExist)
		case orphaned(n):
			if err := o.remove(ctx, n); err != nil {
				return err
			}
		}
	}
	temp := path.Join(o.dir, newScratch())
	err = lab.UploadFile(ctx, o.host, temp, 0o400, file)
	if err == nil {
		// The link fails if another process was faster.
		_, err = o.run(ctx, "ln", "--", temp, path.Join(o.dir, name))
	}
	_, gone := o.run(context.WithoutCancel(ctx), "rm", "-f", "--", temp)
	return errors.Join(err, gone)
}

func (o onHost) get(ctx context.Context, name string) (io.ReadCloser, error) {
	r, w := io.Pipe()
	ctx, cancel := context.WithCancel(ctx)
	go func() { w.CloseWithError(o.host.Get(ctx, path.Join(o.dir, name), w)) }()
	d := download{bufio.NewReader(r), func() error { cancel(); return r.Close() }}
	if _, err := d.Peek(1); err != nil && err != io.EOF {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// download reads a file of a host while it is copied.
type download struct {
	*bufio.Reader
	end func() error
}

func (d download) Close() error { return d.end() }

func (o onHost) list(ctx context.Context) ([]string, error) {
	out, err := o.run(ctx, "sh", "-c", `if [ -d "$1" ]; then cd "$1" && ls -1A; fi`, "sh", o.dir)
	return strings.Fields(out), err // ours have no blanks in them
}

func (o onHost) remove(ctx context.Context, name string) error {
	_, err := o.run(ctx, "rm", "-f", "--", path.Join(o.dir, name))
	return err
}
