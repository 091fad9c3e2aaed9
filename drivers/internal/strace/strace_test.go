package strace

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/process"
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

func TestACallIsSeenWhileItIsHeld(t *testing.T) {
	traces := traceWriter(t)
	testenv.Must(t, traces.Inject(t.Context(), "stall", "m1", lab.Injection{Calls: []string{"write"}, Delay: time.Hour, Files: "wal"}))
	testenv.Until(t, time.Minute, "a held call", func(context.Context) error {
		if got := traces.ReadDelays("stall", "m1"); got.Held == 0 || got.Finished > 0 {
			return fmt.Errorf("got %+v", got)
		}
		return nil
	})
	if got := traces.ReadDelays("another", "m1"); got != (lab.Delays{}) {
		t.Errorf("another owner gets %+v", got)
	}
}

func TestEachCallIsEnteredOnce(t *testing.T) {
	const output = "strace: Process 7 attached\n[pid  7] fdatasync(8) = 0 (DELAYED)\n[pid  7] write(8, \"f(x)\" <unfinished ...>\n" +
		"[pid  7] <... write resumed>) = 4 (DELAYED)\n[pid  9] +++ exited with 0 +++\nfdatasync(8"
	calls := 0
	lines := bufio.NewScanner(iotest.OneByteReader(strings.NewReader(output)))
	lines.Split(splitCalls(func() { calls++ }))
	for lines.Scan() {
	}
	if calls != 3 {
		t.Errorf("got %d calls, want 3", calls)
	}
}
