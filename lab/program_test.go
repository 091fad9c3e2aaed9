package lab_test

import (
	"io/fs"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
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

func TestNoCodeWritesAProgramThatMayBeBusy(t *testing.T) {
	plainWrite := regexp.MustCompile(`os\.WriteFile\(.*, 0o7\d\d\)`)
	testenv.Must(t, filepath.WalkDir("..", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() == ".git" || entry.Name() == "bin" && entry.IsDir() {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(file, ".go") {
			return nil
		}
		for _, call := range plainWrite.FindAll(testenv.ReadFile(t, file), -1) {
			t.Errorf("%s: use testenv.WriteProgram or lab.ReplaceFile instead of %s", file, call)
		}
		return nil
	}))
}
