package strace

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/process"
)

// neverAttaches stands in for strace, with the child on which that tests the kernel. It ends both once its target has ended.
// It writes the pids of the target and of the child into $PROBE_PIDS.
const neverAttaches = `#!/bin/sh
while [ "$1" != -p ]; do shift; done
sleep 120 2>&- &
echo "$2 $!" >"$PROBE_PIDS.new" && mv "$PROBE_PIDS.new" "$PROBE_PIDS"
while [ -e /proc/$2/fd/0 ]; do sleep 0.02; done
[ "$PROBE_HANGS" ] || kill $!
wait
`

func TestAKilledProbeLeavesNoProcess(t *testing.T) {
	if os.Getenv("PROBE_PIDS") != "" {
		Probe(t.Context())
		return
	}
	pidFile := fakeStrace(t)
	prober := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	testenv.Must(t, prober.Start())

	started := awaitProbe(t, pidFile)
	_ = prober.Process.Kill()
	_ = prober.Wait()
	awaitEnd(t, started)
}

func TestACancelledProbeLeavesNoProcess(t *testing.T) {
	pidFile := fakeStrace(t)
	t.Setenv("PROBE_HANGS", "yes")
	ctx, cancel := context.WithCancel(t.Context())
	go Probe(ctx)

	started := awaitProbe(t, pidFile)
	cancel()
	awaitEnd(t, started)
}

func fakeStrace(t *testing.T) (pidFile string) {
	t.Helper()
	testenv.NeedsLinux(t, "strace")
	if NeedsConsent() {
		t.Skip("strace starts the child itself here")
	}
	dir := t.TempDir()
	pidFile = filepath.Join(dir, "pids")
	testenv.Must(t, testenv.WriteProgram(filepath.Join(dir, "strace"), []byte(neverAttaches), 0o700))
	t.Setenv("PROBE_PIDS", pidFile)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	return pidFile
}

func awaitProbe(t *testing.T, pidFile string) []process.Life {
	t.Helper()
	started := make([]process.Life, 2)
	testenv.Until(t, time.Minute, "the probe to start its children", func(context.Context) error {
		text, err := os.ReadFile(pidFile)
		if err == nil {
			_, err = fmt.Sscan(string(text), &started[0].PID, &started[1].PID)
		}
		return err
	})
	for i, p := range started {
		started[i].Started, _, _ = process.State(p.PID) // If it has ended by now, it isn't alive later either.
	}
	return started
}

func awaitEnd(t *testing.T, all []process.Life) {
	t.Helper()
	testenv.Until(t, 30*time.Second, "the probe's children to end", func(context.Context) error {
		for _, p := range all {
			if p.Alive() {
				return fmt.Errorf("process %d still runs", p.PID)
			}
		}
		return nil
	})
}
