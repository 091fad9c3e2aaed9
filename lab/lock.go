package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
)

// Lock waits until no other process has locked an open file or directory, and locks it. The lock ends when
// the file is closed, and with the process at the latest. what names the other process.
func Lock(ctx context.Context, f *os.File, what string) error {
	return Until(ctx, what, func(context.Context) error {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return fmt.Errorf("it holds %s", f.Name())
		}
		return err
	})
}

// LockFile is Lock for a file that is only there to be locked. It makes the file if it is missing.
func LockFile(ctx context.Context, path, what string) (release func(), err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := Lock(ctx, f, what); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() { _ = f.Close() }, nil
}
