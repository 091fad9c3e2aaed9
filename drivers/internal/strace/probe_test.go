package strace

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/process"
)

// reportTarget stands in for a strace that never attaches. It writes the pid behind -p into $TRACED_PID.
const reportTarget = `#!/bin/sh
while [ "$1" != -p ]; do shift; done
echo "$2" >"$TRACED_PID.new" && mv "$TRACED_PID.new" "$TRACED_PID"
exec sleep 5
`

func TestAKilledProbeLeavesNoProcess(t *testing.T) {
	if os.Getenv("TRACED_PID") != "" {
		Probe(t.Context())
		return
	}
	testenv.NeedsLinux(t, "strace")
	if NeedsConsent() {
		t.Skip("strace starts the child itself here")
	}
	dir := t.TempDir()
	pidFile := filepath.Join(dir, "pid")
	testenv.Must(t, testenv.WriteProgram(filepath.Join(dir, "strace"), []byte(reportTarget), 0o700))
	prober := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	prober.Env = append(os.Environ(), "TRACED_PID="+pidFile, "PATH="+dir+":"+os.Getenv("PATH"))
	testenv.Must(t, prober.Start())

	var pid int
	testenv.Until(t, time.Minute, "the probe to start its child", func(context.Context) error {
		text, err := os.ReadFile(pidFile)
		if err == nil {
			pid, err = strconv.Atoi(strings.TrimSpace(string(text)))
		}
		return err
	})
	started, _, _ := process.State(pid) // If the child has ended by now, it isn't alive below either.
	_ = prober.Process.Kill()
	_ = prober.Wait()

	testenv.Until(t, 30*time.Second, "the child to end", func(context.Context) error {
		if (process.Life{PID: pid, Started: started}).Alive() {
			return errors.New("it still runs")
		}
		return nil
	})
}
