package lab_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// Each goroutine forks while the others write, as when an operation works on all hosts at once.
func TestProgramRunsAsSoonAsItIsWritten(t *testing.T) {
	var writers sync.WaitGroup
	for range 8 {
		program := filepath.Join(t.TempDir(), "program")
		writers.Go(func() {
			for range 50 {
				if err := lab.ReplaceFile(program, 0o755, strings.NewReader("#!/bin/sh\n"), false); err != nil {
					t.Error(err)
					return
				}
				if err := exec.CommandContext(t.Context(), program).Run(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	writers.Wait()
}
