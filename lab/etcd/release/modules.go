package release

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// modules have the programs of a release.
var modules = []string{"go.etcd.io/etcd/server/v3", "go.etcd.io/etcd/etcdctl/v3", "go.etcd.io/etcd/etcdutl/v3"}

// build makes the programs of a release from its Go modules. Nothing is patched.
func build(ctx context.Context, version, work string, o Options) error {
	if !slices.Contains(programs(version), "etcdutl") {
		return errors.New("releases before 3.5 are not Go modules")
	}
	command, err := exec.LookPath("go")
	if err != nil {
		return errors.New("this machine has no go command")
	}
	o.say("building etcd %s for %s from its Go modules, once; this takes a minute or more", version, o.Platform)
	source := filepath.Join(work, "source")
	mod := filepath.Join(source, "go.mod")
	if err := errors.Join(os.Mkdir(source, 0o755), os.WriteFile(mod, []byte("module release\n"), 0o644)); err != nil {
		return err
	}
	run := func(args ...string) ([]byte, error) {
		cmd := exec.CommandContext(ctx, command, args...)
		cmd.Dir = source
		cmd.Env = append(os.Environ(), "GOWORK=off", "CGO_ENABLED=0", "GOFLAGS=-mod=mod", "GOOS="+o.Platform.OS, "GOARCH="+o.Platform.Arch)
		cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // then it removes its files
		cmd.WaitDelay = 10 * time.Second
		var errs bytes.Buffer
		cmd.Stderr = &errs
		out, err := cmd.Output()
		if err != nil {
			err = fmt.Errorf("go %s: %w: %s", args[0], err, lastLine(errs.String()))
		}
		return out, err
	}
	line, err := readGoLine(run, version)
	if err != nil {
		return err
	}
	// `go install MODULE@VERSION` refuses these modules because their go.mod has replace lines. Those of a
	// requirement are ignored, so a module that only requires the three builds what they pin.
	text := "module release\n\n" + line + "\n"
	for _, m := range modules {
		text += fmt.Sprintf("\nrequire %s v%s\n", m, version)
	}
	if err := os.WriteFile(mod, []byte(text), 0o644); err != nil {
		return err
	}
	if _, err := run(append([]string{"build", "-trimpath", "-ldflags", "-s -w", "-o", work}, modules...)...); err != nil {
		return err
	}
	return errors.Join(os.Rename(filepath.Join(work, "server"), filepath.Join(work, "etcd")), os.RemoveAll(source))
}

var goLine = regexp.MustCompile(`(?m)^go [0-9.]+$`)

// readGoLine reads the go line of a release, with which the defaults of the runtime are those of its time.
func readGoLine(run func(...string) ([]byte, error), version string) (string, error) {
	said, err := run("mod", "download", "-json", modules[0]+"@v"+version)
	var module struct{ GoMod, Error string }
	if jerr := json.Unmarshal(said, &module); jerr == nil && module.Error != "" {
		return "", errors.New(lastLine(module.Error))
	}
	if err != nil {
		return "", err
	}
	text, err := os.ReadFile(module.GoMod)
	if err != nil {
		return "", err
	}
	line := goLine.Find(text)
	if line == nil {
		return "", fmt.Errorf("%s has no go line", module.GoMod)
	}
	return string(line), nil
}

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.TrimRight(strings.TrimSpace(lines[len(lines)-1]), ".")
}
