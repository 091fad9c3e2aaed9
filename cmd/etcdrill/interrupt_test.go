package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/lab/exit"
)

// One interrupt heals, takes the lab down and reports; a second one leaves at
// once and says what cleans up. Both end with the exit code of an interrupt.
func TestInterruptOnceAndTwice(t *testing.T) {
	for times, says := range map[int]string{1: "", 2: "`etcdrill gc` heals and removes them"} {
		b := here(t)
		drill := `apiVersion: etcdrill/v1
kind: Drill
name: interrupted
title: To be interrupted
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
steps:
  - {break: crash, member: follower, as: crashed}
  - {do: wait, for: 10m}
`
		if err := os.WriteFile(filepath.Join(b.dir, "interrupted.yaml"), []byte(drill), 0o644); err != nil {
			t.Fatal(err)
		}
		cmd := b.command("run", "interrupted.yaml")
		stderr, err := cmd.StderrPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		var said strings.Builder
		lines := bufio.NewScanner(io.TeeReader(stderr, &said))
		sent := 0
		resume := func() {}
		for lines.Scan() {
			next := []string{"break  crash", "interrupted: "}
			if sent < times && strings.Contains(lines.Text(), next[sent]) {
				if sent++; sent == 2 {
					time.Sleep(2 * cli.Bounce) // otherwise it is the first one again
				} else if times == 2 {
					resume = pauseSupervisor(t, filepath.Join(b.dir, "home")) // so that it still cleans up then
				}
				if err := cmd.Process.Signal(os.Interrupt); err != nil {
					t.Fatal(err)
				}
			}
		}
		resume()
		var ended *exec.ExitError
		if err := cmd.Wait(); !errors.As(err, &ended) || ended.ExitCode() != exit.Interrupted || sent != times || !strings.Contains(said.String(), says) {
			t.Errorf("%d of %d interrupts: %v, want exit code %d and %q:\n%s", sent, times, err, exit.Interrupted, says, said.String())
		}
		if times == 1 {
			report, err := os.ReadFile(filepath.Join(b.dir, "etcdrill-runs", "latest", "report.json"))
			if err != nil || !strings.Contains(string(report), `"interrupted": true`) {
				t.Errorf("report: %v\n%s", err, report)
			}
		} else if out, err := b.command("gc").CombinedOutput(); err != nil {
			t.Errorf("gc: %v\n%s", err, out)
		}
		if left := labelled(t, filepath.Join(b.dir, "home")); len(left) > 0 {
			t.Errorf("after %d: left: %q", times, left)
		}
	}
}

// pauseSupervisor pauses the process that serves a lab, until resume is called.
func pauseSupervisor(t *testing.T, home string) (resume func()) {
	t.Helper()
	for _, p := range labelled(t, home) {
		if pid, command, _ := strings.Cut(p, " "); strings.Contains(command, " "+local.SuperviseWord+" ") {
			n, err := strconv.Atoi(pid)
			if err == nil {
				err = syscall.Kill(n, syscall.SIGSTOP)
			}
			if err != nil {
				t.Fatal(err)
			}
			return func() { syscall.Kill(n, syscall.SIGCONT) }
		}
	}
	t.Fatal("no process serves the lab")
	return nil
}

// onTerminal runs a command on a terminal of its own, types Ctrl-C once ready says so, and wants
// the exit code of an interrupt. It returns what the command has printed.
func onTerminal(t *testing.T, cmd *exec.Cmd, ready func(printed string) bool) string {
	t.Helper()
	f, err := pty.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var printed strings.Builder
	texts := make(chan string)
	go func() {
		defer close(texts)
		for part := make([]byte, 4096); ; {
			n, err := f.Read(part)
			if texts <- string(part[:n]); err != nil {
				return // the command has ended
			}
		}
	}()
	typed, late := false, time.After(time.Minute)
	for {
		select {
		case text, more := <-texts:
			if printed.WriteString(text); more {
				break
			}
			var ended *exec.ExitError
			if err := cmd.Wait(); !errors.As(err, &ended) || ended.ExitCode() != exit.Interrupted {
				t.Errorf("%q: %v, want exit code %d:\n%s", cmd.Args[1:], err, exit.Interrupted, printed.String())
			}
			return printed.String()
		case <-late:
			cmd.Process.Kill()
			t.Fatalf("%q did not end in time, Ctrl-C typed: %t:\n%s", cmd.Args[1:], typed, printed.String())
		case <-time.After(20 * time.Millisecond):
		}
		if !typed && ready(printed.String()) {
			typed = true
			if _, err := f.WriteString("\x03"); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func prints(text string) func(string) bool {
	return func(printed string) bool { return strings.Contains(printed, text) }
}

// Ctrl-C ends commands that wait for an answer.
func TestInterruptAtQuestion(t *testing.T) {
	b := here(t)
	for question, args := range map[string][]string{
		"Enter a number between": {"menu", "--plain"},
		"Password of root":       {"up", "x", "--adopt", "prod", "--adopt-user", "root", "--driver", "ssh", "--inventory", "nowhere.yaml"},
	} {
		if out := onTerminal(t, b.command(args...), prints(question)); strings.Contains(out, "healing") {
			t.Errorf("%q:\n%s", args, out)
		}
	}
}

// Ctrl-C says of each command what happens, and leaves nothing behind that it does not name.
func TestInterruptOnLab(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a lab: make test-labs")
	}
	t.Parallel()
	b := here(t)
	must := func(args ...string) {
		t.Helper()
		if out, err := b.command(args...).CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
	}
	must("up", "x", "--members", "1", "--heartbeat", "10ms", "--election", "100ms")
	defer must("down", "x")
	dir := filepath.Join(b.dir, "home", "local", "x")
	began := func(step string) func(string) bool {
		return func(string) bool {
			record, _ := os.ReadFile(filepath.Join(dir, "session.ndjson"))
			return strings.Contains(string(record), fmt.Sprintf("%q", step))
		}
	}
	for _, c := range []struct {
		args  string
		ready func(string) bool
		want  []string
		not   string
	}{
		{"check writes --accepted --for 10m", began("writes"), []string{"error: check writes was interrupted"}, "healing"},
		{"do wait --for 10m", began("wait"), []string{"do wait was interrupted", "not undone"}, "healing"},
		{"break pause m1 --for 10m", prints("active: "), []string{"interrupted: healing the fault.", "healed: ", "error: break pause was interrupted"}, "lab"},
		{"operations --discard", prints("[y/N]"), []string{"interrupted"}, "healing"},
		{"snapshot save", prints("throwaway"), []string{"removing temporary files", "snapshot save was interrupted"}, "healing"},
	} {
		out := onTerminal(t, b.command(strings.Fields(c.args)...), c.ready)
		for _, want := range c.want {
			if !strings.Contains(out, want) {
				t.Errorf("%s: want %q:\n%s", c.args, want, out)
			}
		}
		if strings.Contains(out, c.not) {
			t.Errorf("%s: %q is not true:\n%s", c.args, c.not, out)
		}
	}
	if left, err := filepath.Glob(filepath.Join(dir, "backups", ".*")); err != nil || len(left) > 0 {
		t.Errorf("temporary files are left: %q, %v", left, err)
	}
}
