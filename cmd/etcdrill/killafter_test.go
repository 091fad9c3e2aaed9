package main

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/fsnotify/fsnotify"
)

// killAfter runs a command and kills it when it has written n records of an operation,
// or one more on a busy machine. home is its ETCDRILL_HOME. Use wasKilled on the result.
func killAfter(cmd *exec.Cmd, home string, n int) error {
	changes, err := fsnotify.NewWatcher()
	if err != nil {
		return err
	}
	defer func() { _ = changes.Close() }()
	if err := errors.Join(os.MkdirAll(home, 0o700), changes.Add(home)); err != nil {
		return err
	}
	before := countRecords(home)
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		// The command may create any of these directories, and remove some again.
		for _, pattern := range []string{"*", "*/*", "*/*/operations"} {
			dirs, _ := filepath.Glob(filepath.Join(home, pattern))
			for _, dir := range dirs {
				_ = changes.Add(dir)
			}
		}
		if err != nil || countRecords(home)-before >= n {
			_ = cmd.Process.Kill()
			return cmp.Or(err, <-ended)
		}
		for relevant := false; !relevant; {
			select {
			case err := <-ended:
				return err
			case e := <-changes.Events:
				relevant = e.Has(fsnotify.Create) || filepath.Base(filepath.Dir(e.Name)) == "operations"
			case err = <-changes.Errors:
				relevant = true
			case <-time.After(200 * time.Millisecond): // the watcher can miss a directory
				relevant = true
			}
		}
	}
}

// wasKilled tells a command that a signal ended from one that failed, or that could not be started or watched.
func wasKilled(err error) bool {
	var exit *exec.ExitError
	return errors.As(err, &exit) && !exit.Exited()
}

// countRecords counts those of all operations on all labs.
func countRecords(home string) int {
	files, _ := filepath.Glob(filepath.Join(home, "*", "*", "operations", "*.ndjson"))
	n := 0
	for _, f := range files {
		data, _ := os.ReadFile(f)
		n += bytes.Count(data, []byte("\n"))
	}
	return n
}
