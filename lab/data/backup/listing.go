package backup

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// StoredFile is a file that any tool may have put into a store.
type StoredFile struct {
	Name     string // relative to the store, with slashes
	Size     int64
	Modified time.Time
}

// Listing is a read-only view of a store and its subdirectories. Close deletes what it has downloaded.
type Listing struct {
	Store
	Files  []StoredFile // without hidden ones
	Single bool         // the store's path named a file, which is the only one in Files
	Atomic bool         // files appear complete or not at all, as in S3

	temp string // directory of the last download
	last string // name of that file
	took time.Duration
}

// ListAll lists a store recursively. A directory that doesn't exist has no files.
func (s Store) ListAll(ctx context.Context) (l *Listing, err error) {
	l = &Listing{Store: s}
	_, l.Atomic = s.files.(*objects)
	l.Files, err = s.list(ctx, deep)
	if err != nil {
		return nil, fmt.Errorf("can't list the snapshots: %w", err)
	}

	l.Single = len(l.Files) == 1 && l.Files[0].Name == ""
	if l.Single {
		l.files, l.Files[0].Name = s.parent()
	}
	if dir, ok := l.files.(directory); ok {
		l.Dir = string(dir)
	}
	l.Files = slices.DeleteFunc(l.Files, func(f StoredFile) bool { return !l.Single && strings.Contains("/"+f.Name, "/.") })
	return l, nil
}

// ListBeside lists the directory of a single file, without its subdirectories.
func (l *Listing) ListBeside(ctx context.Context) ([]StoredFile, error) { return l.list(ctx, flat) }

// ListStream saves a stream to a temporary file, and lists that under a name.
func ListStream(name string, r io.Reader) (*Listing, error) {
	l := &Listing{Single: true, Atomic: true, Files: []StoredFile{{Name: name}}}
	if err := l.save(name, r); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	l.files = directory(l.temp)
	return l, nil
}

// Download returns the path of a file on this machine, and how long it took to get it there. A copy is
// valid until the next call.
func (l *Listing) Download(ctx context.Context, name string) (file string, took time.Duration, err error) {
	if l.Dir != "" {
		file, err = filepath.Abs(filepath.Join(l.Dir, name))
		return file, 0, err
	}
	if name != l.last {
		start := time.Now()
		in, err := l.get(ctx, name)
		if err == nil {
			err = errors.Join(l.save(name, in), in.Close())
		}
		if err != nil {
			return "", 0, fmt.Errorf("can't download %s: %w", lab.ShowKey(name), err)
		}
		l.took = time.Since(start)
	}
	return filepath.Join(l.temp, path.Base(name)), l.took, nil
}

func (l *Listing) save(name string, r io.Reader) (err error) {
	if err := l.Close(); err != nil {
		return err
	}
	if l.temp, err = TempDir(os.TempDir()); err != nil {
		return err
	}
	if err = lab.ReplaceFile(filepath.Join(l.temp, path.Base(name)), 0o600, r, false); err == nil {
		l.last = name
	}
	return err
}

func (l *Listing) Close() error {
	l.last = ""
	return os.RemoveAll(l.temp)
}

// HasSnapshot tells whether a file begins like a snapshot, packed or not. Only a zip archive is downloaded for
// that. An encrypted file counts as one unless identity shows that it is something else.
func (l *Listing) HasSnapshot(ctx context.Context, name, identity string) (_ bool, err error) {
	f, err := l.get(ctx, name)
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }()
	raw := &readRecorder{r: f}
	in, _, err := Unpack(ctx, name, raw, identity)
	if err != nil {
		return bytes.HasPrefix(raw.head, []byte(ageMagic)), raw.err
	}
	head, _ := in.Peek(tarHead)
	if base := path.Base(name); IsOpenSSL(head) {
		return strings.Contains(base, "etcd") || strings.Contains(base, "snap") || strings.Contains(base, ".db"), nil
	}
	if bytes.HasPrefix(head, []byte(zipMagic)) {
		file, _, err := l.Download(ctx, name)
		return err == nil && readContent(ctx, file, identity) == packedSnapshot, err
	}
	_, found := datadir.DatabaseSize(head)
	for files, more := tar.NewReader(in), isTar(head); more && !found; {
		_, err := files.Next()
		more = err == nil
		if inner, _, err := Unpack(ctx, name, files, identity); err == nil {
			head, _ = inner.Peek(datadir.HeadSize)
			_, found = datadir.DatabaseSize(head)
		}
	}
	return found, raw.err
}

// IsOpenSSL tells whether a file begins like the output of `openssl enc`, plain or in base64.
func IsOpenSSL(head []byte) bool {
	return bytes.HasPrefix(head, []byte("Salted__")) || bytes.HasPrefix(head, []byte("U2FsdGVkX1"))
}

// readRecorder keeps the first bytes and the error of a reader, to tell a broken connection from a broken file.
type readRecorder struct {
	r    io.Reader
	head []byte
	err  error
}

func (r *readRecorder) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	r.head = append(r.head, p[:min(n, len(ageMagic)-len(r.head))]...)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

// ReadSmallFile reads the first 16 MiB of a file. It returns nil if the listing has no such file.
func (l *Listing) ReadSmallFile(ctx context.Context, name string) ([]byte, error) {
	if !slices.ContainsFunc(l.Files, func(f StoredFile) bool { return f.Name == name }) {
		return nil, nil
	}
	in, err := l.get(ctx, name)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(in, 16<<20))
	return data, errors.Join(err, in.Close())
}

// ReadIndex reads the index that etcdrill saved with a data file, or the index of that name. It returns nil
// if there is none.
func (l *Listing) ReadIndex(ctx context.Context, name string) (*Backup, error) {
	name = strings.TrimSuffix(strings.TrimSuffix(unpackedName(name), indexExt), dataExt)
	if l.Dir != "" {
		return readIndexBeside(filepath.Join(l.Dir, name))
	}
	data, err := l.ReadSmallFile(ctx, name+indexExt)
	if err != nil || data == nil {
		return nil, err
	}
	return parseIndexBeside(name, data)
}

// InspectFile verifies a plain snapshot, compares it with its index unless that is nil, and reads it. name
// is for errors.
func InspectFile(name, file string, index *Backup) (*Snapshot, *datadir.Database, error) {
	s, d, err := inspect(name, file, false)
	if err == nil && index != nil && index.Data != nil {
		err = index.Data.same(name, s)
	}
	return s, d, err
}
