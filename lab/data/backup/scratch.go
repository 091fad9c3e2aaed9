package backup

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// scratch is the beginning of the names of temporary files and directories.
const scratch = ".backup-work"

// newScratch makes such a name. It has the machine and the process, so that files of
// killed processes can be recognised.
func newScratch() string {
	return fmt.Sprintf("%s.%s.%d.%08x", scratch, machine(), os.Getpid(), rand.Uint32())
}

func machine() string {
	name, _ := os.Hostname() // without one all names are alike, and only the process counts
	h := fnv.New32a()
	h.Write([]byte(name))
	return fmt.Sprintf("%08x", h.Sum32())
}

// orphaned tells whether a temporary file belongs to a process of this machine that
// has ended.
func orphaned(name string) bool {
	parts := strings.Split(strings.TrimPrefix(name, scratch+"."), ".")
	if !strings.HasPrefix(name, scratch+".") || len(parts) != 3 || parts[0] != machine() {
		return false
	}
	pid, err := strconv.Atoi(parts[1])
	return err == nil && pid > 0 && pid != os.Getpid() && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
}

// workspace makes a temporary directory on a host, and deletes those of killed
// processes. done deletes it.
func workspace(ctx context.Context, e *lab.Env, h lab.Host) (dir string, done func() error, err error) {
	out, err := h.Run(ctx, lab.Cmd{Argv: []string{"find", h.Dir(), "-maxdepth", "1", "-name", scratch + ".*"}})
	if err != nil {
		return "", nil, err
	}
	for old := range strings.FieldsSeq(string(out.Stdout)) {
		if orphaned(path.Base(old)) {
			e.Note(h.Name(), "delete %s, left behind by a killed process", old)
			if err := sweep(ctx, h, old); err != nil {
				return "", nil, err
			}
		}
	}
	dir = path.Join(h.Dir(), newScratch())
	if _, err := e.Run(ctx, h, lab.Cmd{Argv: []string{"mkdir", "-m", "0700", "--", dir}}); err != nil {
		return "", nil, err
	}
	return dir, func() error { return sweep(ctx, h, dir) }, nil
}

// sweep deletes a directory on a host, also if ctx has ended. It refuses directories
// outside of the lab's.
func sweep(ctx context.Context, h lab.Host, dir string) error {
	if !strings.HasPrefix(path.Clean(dir), path.Clean(h.Dir())+"/") {
		return fmt.Errorf("%s: %s is not under %s: not deleted", h.Name(), dir, h.Dir())
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
	defer cancel()
	return lab.Until(ctx, dir+" to be gone", func(ctx context.Context) error {
		// A process that was killed a moment ago may have made another file.
		_, err := h.Run(ctx, lab.Cmd{Argv: []string{"rm", "-rf", "--", dir}})
		return err
	})
}

// Fetch copies a file of a host into a new file in a directory of this machine. The
// caller deletes it. Its errors are those of lab.Host.Get.
func Fetch(ctx context.Context, h lab.Host, path, dir string) (file string, err error) {
	return fill(dir, func(f *os.File) error { return h.Get(ctx, path, io.MultiWriter(f, lab.CountBytes(ctx, 0))) })
}

// fill makes a temporary file in the directory of a store, and deletes those of killed
// processes. If write fails there is no file.
func fill(dir string, write func(f *os.File) error) (file string, err error) {
	if err := tidy(dir); err != nil {
		return "", err
	}
	f, err := os.OpenFile(filepath.Join(dir, newScratch()), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", lab.KeyErrorf("{store}: %w", err)
	}
	if err := errors.Join(write(f), f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return f.Name(), nil
}

// TempDir makes a temporary directory in another one, and deletes what killed processes have left there.
func TempDir(dir string) (string, error) {
	if err := tidy(dir); err != nil {
		return "", err
	}
	temp := filepath.Join(dir, newScratch())
	if err := os.Mkdir(temp, 0o700); err != nil {
		return "", lab.KeyErrorf("{store}: %w", err)
	}
	return temp, nil
}

// tidy makes the directory of a store, and deletes temporary files of killed processes.
func tidy(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return lab.KeyErrorf("{store}: %w", err)
	}
	old, err := os.ReadDir(dir)
	if err != nil {
		return lab.KeyErrorf("{store}: %w", err)
	}
	for _, o := range old {
		if orphaned(o.Name()) {
			// In a shared directory it may belong to another user.
			if err := os.RemoveAll(filepath.Join(dir, o.Name())); err != nil && !errors.Is(err, fs.ErrPermission) {
				return lab.KeyErrorf("{store}: %w", err)
			}
		}
	}
	return nil
}
