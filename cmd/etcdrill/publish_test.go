package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// The README names the image without a tag, so a release must become `latest`. A release candidate must not.
func TestPublishedTags(t *testing.T) {
	bin := t.TempDir()
	if err := testenv.WriteProgram(filepath.Join(bin, "docker"), []byte("#!/bin/sh\necho \"$*\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	for tag, want := range map[string][]string{"v1.2.3": {"v1.2.3", "latest"}, "v1.3.0-rc.1": {"v1.3.0-rc.1"}} {
		cmd := exec.Command("bash", "../../.ci/publish")
		cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "GITHUB_REF_NAME="+tag, "GITHUB_ACTOR=a", "GH_TOKEN=t")
		out, err := cmd.CombinedOutput()
		var pushed []string
		for _, m := range regexp.MustCompile(`(?m)^manifest push .*:(\S+)$`).FindAllSubmatch(out, -1) {
			pushed = append(pushed, string(m[1]))
		}
		if err != nil || !slices.Equal(pushed, want) {
			t.Errorf("%s: pushed %q, want %q: %v\n%s", tag, pushed, want, err, out)
		}
	}
}

// go.mod names the oldest Go that works. Releases are built with the newest patch release of it.
func TestReleasesHaveTheFixesOfGo(t *testing.T) {
	workflow, err := os.ReadFile("../../.github/workflows/release.yml")
	mod, merr := os.ReadFile("../../go.mod")
	if err := errors.Join(err, merr); err != nil {
		t.Fatal(err)
	}
	minor := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindSubmatch(mod)[1]
	if want := fmt.Sprintf("go-version: '%s', check-latest: true", minor); !bytes.Contains(workflow, []byte(want)) {
		t.Errorf("release.yml lacks %s", want)
	}
}
