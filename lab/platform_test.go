package lab_test

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func TestPlatform(t *testing.T) {
	for uname, want := range map[string]string{"Linux x86_64\n": "linux/amd64", "Linux aarch64": "linux/arm64", "Darwin arm64": "darwin/arm64", "Linux riscv64": "linux/riscv64"} {
		if got := lab.ParsePlatform(uname).String(); got != want {
			t.Errorf("%q: %s, want %s", uname, got, want)
		}
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	want := lab.ThisPlatform()
	if runtime.GOOS != "linux" {
		want = lab.Platform{}
	}
	if got, err := lab.PlatformOf(self); err != nil || got != want {
		t.Errorf("this test is for %s, %v; want %s", got, err, want)
	}
	script := filepath.Join(t.TempDir(), "script")
	if err := testenv.WriteProgram(script, []byte("#!/bin/sh\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	if got, err := lab.PlatformOf(script); err != nil || got != (lab.Platform{}) {
		t.Errorf("a script is for %s, %v", got, err)
	}
}
