package lab

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
)

// ReadFreeSpace returns the bytes that a user other than root can still write into a directory of this machine.
func ReadFreeSpace(dir string) (int64, error) {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err != nil {
		return 0, &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	return int64(disk.Bavail * uint64(disk.Bsize)), nil
}

// ExplainFullDisk puts a full disk in front of what could not be done because of it in a
// directory. Programs say it in their logs, so text counts too.
func ExplainFullDisk(dir string, err error) error {
	for _, full := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		if err != nil && (errors.Is(err, full) || strings.Contains(err.Error(), full.Error())) {
			return fmt.Errorf("%w at %s: %w", full, dir, err)
		}
	}
	return err
}
