package lab

import (
	"os"
	"syscall"
)

// CloseProgram closes an executable file that was written, so that it can be run at once.
//
// A process that another goroutine has forked meanwhile holds the file open for writing until it executes its own
// program. Until then Linux refuses to run the file: "text file busy". That process also shares a lock on the open
// file, so a second lock is granted only when it has let go.
func CloseProgram(f *os.File) error {
	lockErr := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if err := f.Close(); err != nil || lockErr != nil {
		return err // a filesystem without locks has the file all the same
	}

	again, err := os.Open(f.Name())
	if err != nil {
		return err
	}
	_ = syscall.Flock(int(again.Fd()), syscall.LOCK_SH) // it is only there to wait
	return again.Close()
}
