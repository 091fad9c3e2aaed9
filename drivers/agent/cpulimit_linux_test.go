package agent

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/process"
)

// spinner is a program that wants a whole core.
type spinner struct {
	Program
	process *os.Process
}

func (s spinner) State(context.Context) (lab.ServiceState, error) {
	_, letter, err := process.State(s.process.Pid)
	return lab.ServiceState{Running: true, PID: s.process.Pid, Paused: letter == 'T'}, err
}

func (s spinner) Signal(_ context.Context, name string) error {
	signal, err := process.ParseSignal(name)
	return errors.Join(err, s.process.Signal(signal))
}

func TestACPULimitStopsAProcessWithoutPausingIt(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(ctx, "sh", "-c", "while :; do :; done")
	must(cmd.Start())
	defer func() { cancel(); _ = cmd.Wait() }()
	bare := spinner{process: cmd.Process}
	limiter := &cpuLimiter{Program: bare}
	isPaused := func(p Program) bool {
		state, err := p.State(ctx)
		must(err)
		return state.Paused
	}
	awaitStop := func() {
		must(lab.Until(ctx, "a stop", func(context.Context) error {
			if limiter.count("a").Throttled == 0 || !isPaused(bare) {
				return errors.New("it runs")
			}
			return nil
		}))
	}

	must(limiter.set(ctx, "a", 0.01))
	awaitStop()
	if isPaused(limiter) {
		t.Error("a throttled process looks paused")
	}
	if limiter.set(ctx, "b", 0.5) == nil {
		t.Error("a second limit was accepted")
	}
	must(limiter.set(ctx, "a", 0))
	if isPaused(bare) {
		t.Error("the process is still stopped")
	}

	must(limiter.set(ctx, "a", 0.01))
	awaitStop()
	must(limiter.Signal(ctx, "STOP"))
	awaitStop()
	must(limiter.set(ctx, "a", 0))
	if !isPaused(limiter) {
		t.Error("the end of the limit has ended a pause")
	}
}
