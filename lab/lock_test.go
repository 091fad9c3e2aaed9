package lab_test

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestLockFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for range 2 { // it is free again after its release
		release, err := lab.LockFile(t.Context(), path, "nobody")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := lab.LockFile(ended, path, "the other"); err == nil || !strings.Contains(err.Error(), "the other") {
			t.Errorf("it was taken twice: %v", err)
		}
		release()
	}
}
