package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/creack/pty"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// background is a command that runs beside its test, and is killed when that ends.
type background struct {
	t        *testing.T
	cmd      *exec.Cmd
	keyboard *os.File      // nil without a terminal
	ended    chan struct{} // closed after the last output

	mu     sync.Mutex
	output strings.Builder
}

func startInBackground(t *testing.T, cmd *exec.Cmd) *background {
	t.Helper()
	p := &background{t: t, cmd: cmd, ended: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = p, p
	failOn(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	go p.watch()
	return p
}

func startOnTerminal(t *testing.T, cmd *exec.Cmd) *background {
	t.Helper()
	terminal, err := pty.Start(cmd)
	failOn(t, err)
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), terminal.Close() })
	p := &background{t: t, cmd: cmd, keyboard: terminal, ended: make(chan struct{})}
	go p.watch()
	return p
}

func (p *background) watch() {
	if p.keyboard != nil {
		_, _ = io.Copy(p, p.keyboard) // a terminal ends with an error
	}
	_ = p.cmd.Wait()
	close(p.ended)
}

func (p *background) Write(text []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.Write(text)
}

// said is what it has printed so far.
func (p *background) said() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.String()
}

func (p *background) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// await waits for something that must happen before the command ends.
func (p *background) await(what string, holds func(said string) bool) {
	p.t.Helper()
	testenv.Until(p.t, timeLimit(), what, func(context.Context) error {
		isOver := p.hasEnded()
		if holds(p.said()) {
			return nil
		}
		if isOver {
			p.t.Fatalf("it ended before %s: %s\n%s", what, p.cmd.ProcessState, p.said())
		}
		return errors.New(p.said())
	})
}

func prints(text string) func(string) bool {
	return func(said string) bool { return strings.Contains(said, text) }
}

// expect waits for the end, and wants an exit code and some texts. Line breaks in the output don't count.
func (p *background) expect(code int, says ...string) {
	p.t.Helper()
	p.await("its end", func(string) bool { return p.hasEnded() })
	isMissing := func(text string) bool { return !strings.Contains(unfolded(p.said()), text) }
	if p.cmd.ProcessState.ExitCode() != code || slices.ContainsFunc(says, isMissing) {
		p.t.Errorf("%q: %s, want exit code %d and %q:\n%s", p.cmd.Args[1:], p.cmd.ProcessState, code, says, p.said())
	}
}

func (p *background) kill() {
	_ = p.cmd.Process.Kill()
	<-p.ended
}
