package strace

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/process"
)

// traceWriter starts a process that writes to the file wal until that fails.
func traceWriter(t *testing.T) *Traces {
	t.Helper()
	if why := Probe(t.Context()); why != "" || NeedsConsent() {
		t.Skip("optional: a shell can't be traced here. " + why)
	}
	dir := t.TempDir()
	wal, err := os.Create(filepath.Join(dir, "wal"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = wal.Close() }()
	writer := exec.CommandContext(t.Context(), "sh", "-c", "while echo; do :; done")
	writer.Stdout = wal
	if err := writer.Start(); err != nil {
		t.Fatal(err)
	}
	var ended sync.WaitGroup
	ended.Go(func() { _ = writer.Wait() })
	t.Cleanup(ended.Wait)

	state := func(context.Context) (lab.ServiceState, error) {
		started, _, err := process.State(writer.Process.Pid)
		return lab.ServiceState{Running: true, PID: writer.Process.Pid, Started: started}, err
	}
	forker := process.NewForker()
	t.Cleanup(func() { close(forker) })
	traces := New(forker, map[string]Target{"m1": {State: state, Data: dir}})
	t.Cleanup(traces.Close)
	return traces
}

func TestErrorThatEndsTheProcessAtOnce(t *testing.T) {
	full := lab.Injection{Calls: []string{"write"}, Errno: "ENOSPC", Files: "wal"}
	for range 10 { // it is a race
		if err := traceWriter(t).Inject(t.Context(), "full", "m1", full); err != nil {
			t.Fatal(err)
		}
	}
}

func TestComplaintIsPassedOn(t *testing.T) {
	err := traceWriter(t).Inject(t.Context(), "typo", "m1", lab.Injection{Calls: []string{"scribble"}, Errno: "EIO", Files: "wal"})
	if err == nil || !strings.Contains(err.Error(), "scribble") {
		t.Errorf("got %v", err)
	}
}
