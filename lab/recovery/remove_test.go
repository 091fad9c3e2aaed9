package recovery

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// grepCode counts the matches of a pattern in the code that operations run, by file.
func grepCode(t *testing.T, pattern string, packages ...string) map[string]int {
	t.Helper()
	found, match := map[string]int{}, regexp.MustCompile(pattern)
	for _, name := range packages {
		files, _ := filepath.Glob(filepath.Join("..", name, "*.go"))
		if len(files) == 0 {
			t.Fatalf("package %s has no files", name)
		}
		for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
			code, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if n := len(match.FindAll(code, -1)); n > 0 {
				found[name+"/"+filepath.Base(file)] = n
			}
		}
	}
	return found
}

// A new match needs a reason here why it can't delete the only copy of a write.
func TestOnePlaceRemovesData(t *testing.T) {
	got := grepCode(t, `\brm +-[a-zA-Z]*[rR]|"rm", "-[a-zA-Z]*[rR]|--recursive| -delete\b`, "recovery", "operation", "etcd", "kube", "backup", "rebuild", "address", "hostfs")
	want := map[string]int{
		"recovery/remove.go":        2, // removeData, and removePaths, which refuses data
		"recovery/upgradechecks.go": 1, // advice about v2 keys, which is only printed
		"etcd/stored.go":            2, // the copy from which a survivor's snapshot is made
		"backup/scratch.go":         1, // the copy on which a snapshot is test-booted
		"kube/upgrade.go":           2, // Kubernetes binaries and copies of manifests
		"kube/hosts.go":             1, // a lab's own Kubernetes, when the lab ends
	}
	if !maps.Equal(got, want) {
		t.Errorf("directories are deleted in\n%v, want\n%v", got, want)
	}
	got = grepCode(t, `\bremoveData\(`, "recovery")
	want = map[string]int{
		"recovery/remove.go":      2, // itself, and restored data on which no etcd has run
		"recovery/kept.go":        1, // Discard, after its question
		"recovery/restoreloss.go": 1, // discard-old, if the snapshot has everything
	}
	if !maps.Equal(got, want) {
		t.Errorf("data is deleted in\n%v, want\n%v", got, want)
	}
}

// Package hostfs does it so that a power cut leaves the old file or the new one.
func TestFilesAreReplacedByHostfs(t *testing.T) {
	if got := grepCode(t, `"mv"|\bmv +-|\bcat [^|\n]*>"`, "recovery", "etcd"); len(got) > 0 {
		t.Errorf("files are renamed or written in place in %v", got)
	}
}

func TestLostConnectionIsNoClosedPort(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	err := verifyPortClosed(ctx, &lab.Node{Name: "m1", Host: awayHost{}}, "client port", "http://127.0.0.1:2379")
	if lab.VerdictOf(err) != lab.Error || !strings.Contains(err.Error(), "can't tell") {
		t.Errorf("got %v, want that it can't be told", err)
	}
}
