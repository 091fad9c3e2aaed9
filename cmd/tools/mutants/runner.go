package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/cmd/tools/mutants/toggle"
)

//go:embed sandbox.sh
var sandboxScript string

// A testBinary has the tests of one package.
type testBinary struct {
	root    string
	dir     string // of the package, relative to root
	file    string
	results string // the directory for the results of this build
}

// A launcher returns the command that starts a test binary.
type launcher func(ctx context.Context, binary testBinary) *exec.Cmd

func launchInSandbox(ctx context.Context, binary testBinary) *exec.Cmd {
	args := []string{"--net", "--pid", "--mount-proc", "--kill-child"}
	if os.Geteuid() != 0 {
		args = append(args, "--map-current-user", "--keep-caps")
	}
	args = append(args, "sh", "-c", sandboxScript, "sandbox", binary.root, binary.dir, binary.file)
	return exec.CommandContext(ctx, "unshare", args...)
}

// A trial is one start of a test binary.
type trial struct {
	binary   testBinary
	flag     string // chooses the test
	mutantID int    // 0 for the original code
	timeout  time.Duration
}

type result struct {
	Passed  bool
	Took    time.Duration
	Output  string
	Reached []int // the IDs of the mutants that would have changed a value
}

// run returns an error if the trial says nothing, for example because it was interrupted.
func (launch launcher) run(ctx context.Context, t trial) (_ result, err error) {
	scratch, err := makeScratch()
	if err != nil {
		return result{}, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	home := filepath.Join(scratch, "h")
	reachedFile := filepath.Join(scratch, "reached")

	limited, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	cmd := launch(limited, t.binary)
	cmd.Args = append(cmd.Args, "-test.failfast", "-test.paniconexit0", t.flag)
	cmd.Env = []string{
		"PATH=/usr/bin:/bin:/usr/sbin:/sbin",
		"HOME=" + home,
		"TMPDIR=" + home,
		"USER=nobody",
		"DOCKER_HOST=unix:///nonexistent",
		"AWS_EC2_METADATA_DISABLED=true",
		toggle.MutantVariable + "=" + strconv.Itoa(t.mutantID),
	}
	if t.mutantID == 0 {
		cmd.Env = append(cmd.Env, toggle.ReachedVariable+"="+reachedFile)
	}
	var output cappedBuffer
	cmd.Stdout = &output
	cmd.Stderr = &output

	start := time.Now()
	err = cmd.Run()
	if ctx.Err() != nil {
		return result{}, ctx.Err()
	}
	if cmd.ProcessState == nil {
		return result{}, err
	}
	r := result{Passed: err == nil, Took: time.Since(start), Output: string(output)}
	if limited.Err() != nil {
		r.Output += fmt.Sprintf("no result after %s\n", t.timeout)
	}
	r.Reached, err = readIDs(reachedFile)
	return r, err
}

// makeScratch creates a directory that the tests' user can enter. Its names are short, because socket paths are limited.
func makeScratch() (string, error) {
	dir, err := os.MkdirTemp("", "")
	if err != nil {
		return "", err
	}
	return dir, errors.Join(
		os.Chmod(dir, 0o711),
		os.Mkdir(filepath.Join(dir, "h"), 0o755),
		os.WriteFile(filepath.Join(dir, "reached"), nil, 0o600),
		os.Chmod(filepath.Join(dir, "reached"), 0o622),
	)
}

func readIDs(file string) ([]int, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var ids []int
	for word := range strings.FieldsSeq(string(data)) {
		id, err := strconv.Atoi(word)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// A cappedBuffer keeps the first 256 KiB, because a mutant may print without end.
type cappedBuffer []byte

func (b *cappedBuffer) Write(data []byte) (int, error) {
	room := 256<<10 - len(*b)
	*b = append(*b, data[:min(room, len(data))]...)
	return len(data), nil
}
