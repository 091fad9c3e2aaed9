package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/local/tools"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

func TestMain(m *testing.M) {
	if handled, code := tools.Main(os.Args); handled {
		os.Exit(code)
	}
	if err := os.Setenv("AWS_EC2_METADATA_DISABLED", "true"); err != nil { // no test may ask for the machine's role
		panic(err)
	}
	testscript.Main(m, map[string]func(){"etcdrill": main})
}

func TestScripts(t *testing.T) { runScripts(t, "testdata/script") }

//test:needs labs
func TestScriptsOnLabs(t *testing.T) {
	testenv.SkipIfQuick(t)
	runScripts(t, "testdata/labs")
}

//test:needs release
func TestLabsOfAReleaseAreTakenOver(t *testing.T) {
	if _, err := exec.LookPath("etcdrill-release"); err != nil {
		t.Skip("make test-release runs it")
	}
	runScripts(t, "testdata/takeover")
}

func runScripts(t *testing.T, dir string) {
	t.Parallel()
	release, err := filepath.Abs(releaseFile(""))
	if err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, testscript.Params{
		Dir: dir,
		Setup: func(e *testscript.Env) error {
			home := filepath.Join(e.WorkDir, "home")
			e.Setenv("ETCDRILL_HOME", home)
			e.Defer(func() { removeLabs(t, home) })
			e.Setenv("ETCDRILL_BINARY", os.Getenv("ETCDRILL_BINARY"))
			e.Setenv("RELEASE", release)
			e.Setenv("NO_COLOR", "1")
			e.Setenv("USER", os.Getenv("USER"))
			e.Setenv("AWS_EC2_METADATA_DISABLED", "true")
			e.Setenv("GORACE", "atexit_sleep_ms=0") // commands built with -race would sleep a second at their end
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "killed": killed, "json": wantJSON, "keys": wantKeys},
	})
}

// removeLabs removes the labs of a script that ended before it did so itself.
func removeLabs(t *testing.T, home string) {
	d := local.New(local.Options{Root: home})
	left, err := d.ListLabs(context.Background())
	for _, l := range left {
		err = errors.Join(err, d.Down(context.Background(), l.ID))
	}
	if err != nil {
		t.Error(err)
	}
}

// wantJSON runs a command with -o json, whether it succeeds or not, and wants JSON.
func wantJSON(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: json COMMAND [ARG...]")
	}
	err := ts.Exec(args[0], append(args[1:], "-o", "json")...)
	out := ts.ReadFile("stdout")
	if !json.Valid([]byte(out)) {
		ts.Fatalf("%q, %v: not JSON: %.300q", args, err, out)
	}
	if err == nil {
		ts.Check(compareOutput(strings.Join(args, " "), out))
	}
}

// exits CODE COMMAND [ARG...] runs a command and wants that exit code.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND [ARG...]")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	code := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		var e *exec.ExitError
		if !errors.As(err, &e) {
			ts.Fatalf("%v", err)
		}
		code = e.ExitCode()
	}
	if code != want {
		ts.Fatalf("exit code %d, want %d", code, want)
	}
}

// killed N COMMAND [ARG...] runs a command that is killed when it has written N records
// of an operation.
func killed(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: killed N COMMAND [ARG...]")
	}
	n, err := strconv.Atoi(args[0])
	ts.Check(err)
	home := ts.Getenv("ETCDRILL_HOME")
	cmd := exec.Command(args[1], args[2:]...)
	cmd.Dir, cmd.Env = ts.MkAbs("."), append(os.Environ(), "ETCDRILL_HOME="+home, "ETCDRILL_BINARY=")
	if err := killAfter(cmd, home, n); !wasKilled(err) {
		ts.Fatalf("it ended before it had written %d records: %v", n, err)
	}
}
