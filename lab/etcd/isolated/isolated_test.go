package isolated

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// startScript starts a script in the place of etcd.
func startScript(t *testing.T, script string) *Process {
	t.Helper()
	dir := t.TempDir()
	binary := filepath.Join(dir, "an etcd=3")
	if err := testenv.WriteProgram(binary, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	p := Server{Binary: binary, Name: "copy", Dir: dir}.Start(t.Context(), ThisMachine{})
	t.Cleanup(p.Kill)
	return p
}

func awaitServing(t *testing.T, p *Process) error {
	return p.Await(t.Context(), "the script", func(context.Context) error {
		if !strings.Contains(p.Log(), "serving") {
			return errors.New("it is silent")
		}
		return nil
	})
}

func TestEnvironmentLeadsToNoFileAndNoPeer(t *testing.T) {
	t.Setenv("ETCD_WAL_DIR", "/real")
	t.Setenv("no_proxy", "*")
	t.Setenv("ETCD_UNSUPPORTED_ARCH", "arm64")
	p := startScript(t, `echo "$ETCD_WAL_DIR|$no_proxy|$HTTP_PROXY|$HTTPS_PROXY|$ETCD_UNSUPPORTED_ARCH" >&2`)
	err := awaitServing(t, p)
	if !errors.Is(err, ErrEnded) || p.Log() != "||http://127.0.0.1:0|http://127.0.0.1:0|arm64\n" {
		t.Errorf("%v, after %q", err, p.Log())
	}
}

func TestStopIsPoliteAndTheDeathOfEtcdrillKills(t *testing.T) {
	for _, signal := range []string{"SIGTERM", "SIGKILL"} {
		p := startScript(t, "echo serving; exec sleep 600")
		if err := awaitServing(t, p); err != nil {
			t.Fatal(err)
		}
		if signal == "SIGKILL" {
			_ = p.input.Close() // The kernel does that for a process that dies.
		}
		err := p.Stop()
		if exit, ok := errors.AsType[*lab.ExitError](err); !ok || exit.Signal != signal {
			t.Errorf("want %s, got %v", signal, err)
		}
	}
}
