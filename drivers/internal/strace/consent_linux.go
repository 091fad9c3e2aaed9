package strace

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

func execWithConsent(argv []string) error {
	runtime.LockOSThread()
	// Only the first thread has inherited this.
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0); err != nil {
		return err
	}
	// The consent ends with the first thread, and an exec by another thread ends that one. So begin again.
	if unix.Gettid() != unix.Getpid() {
		return unix.Exec("/proc/self/exe", os.Args, os.Environ())
	}

	if err := unix.Prctl(unix.PR_SET_PTRACER, uintptr(unix.Getppid()), 0, 0, 0); err != nil {
		fmt.Fprintln(os.Stderr, "etcdrill: this member's disk can't be slowed:", err)
	}
	return unix.Exec(argv[0], argv, os.Environ())
}
