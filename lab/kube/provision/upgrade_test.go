package provision

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckUpgrade(t *testing.T) {
	for _, c := range []struct{ from, to, says string }{
		{"v1.37.0", "v1.37.1", ""},
		{"v1.37.9", "v1.38.0", ""},
		{"v1.37.0", "v1.37.0", ""},
		{"v1.37.1", "v1.37.0", "can't be downgraded"},
		{"v1.35.0", "v1.37.0", "upgrade to v1.36 first"},
	} {
		if err := CheckUpgrade(c.from, c.to); (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s to %s: %v, want %q", c.from, c.to, err, c.says)
		}
	}
}

func TestFindRelease(t *testing.T) {
	dir := t.TempDir()
	refuse := func(says string) {
		t.Helper()
		if _, _, err := FindRelease(t.Context(), dir); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want %q", err, says)
		}
	}
	refuse("kube-apiserver does not exist")
	write := func(text string) {
		for _, program := range PodCommands {
			if err := os.WriteFile(filepath.Join(dir, program), []byte("#!/bin/sh\n"+text), 0o755); err != nil {
				t.Fatal(err)
			}
		}
	}
	write("exit 1\n")
	refuse("expected a kubeadm that runs on this machine")
	write("echo v1.37.1\n")
	if found, release, err := FindRelease(t.Context(), dir); found != dir || release != "v1.37.1" || err != nil {
		t.Errorf("%s, %s, %v", found, release, err)
	}
}
