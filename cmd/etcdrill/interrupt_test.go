package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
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
		run := startInBackground(t, b.command("run", testenv.TempFile(t, "interrupted.yaml", drill)))
		run.await("the fault", prints("break  crash"))
		resume := func() {}
		if times == 2 {
			resume = pauseSupervisor(t, b.home()) // so that it still cleans up at the second one
			failOn(t, run.cmd.Process.Signal(os.Interrupt))
			run.await("the first interrupt", prints("interrupted: "))
			time.Sleep(2 * cli.Bounce) // otherwise it is the first one again
		}
		failOn(t, run.cmd.Process.Signal(os.Interrupt))
		run.expect(exit.Interrupted, says)
		resume()
		if times == 1 {
			report, err := os.ReadFile(filepath.Join(b.dir, "etcdrill-runs", "latest", "report.json"))
			if err != nil || !strings.Contains(string(report), `"interrupted": true`) {
				t.Errorf("report: %v\n%s", err, report)
			}
		} else {
			b.must(t, "gc")
		}
		if left := labelled(t, b.home()); len(left) > 0 {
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
// the exit code of an interrupt and some texts. It returns what the command has printed.
func onTerminal(t *testing.T, cmd *exec.Cmd, ready func(printed string) bool, says ...string) string {
	t.Helper()
	p := startOnTerminal(t, cmd)
	p.await("the moment for Ctrl-C", ready)
	_, err := p.keyboard.WriteString("\x03")
	failOn(t, err)
	p.expect(exit.Interrupted, says...)
	return p.said()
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
//
//test:needs labs
func TestInterruptOnLab(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	b := here(t)
	b.must(t, "up", "x", "--members", "1", "--heartbeat", "10ms", "--election", "100ms")
	defer b.must(t, "down", "x")
	b.must(t, "snapshot", "save")
	b.must(t, "restore", "latest", "--force", "--no-backup") // It keeps old data, about which a discard asks.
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
		out := onTerminal(t, b.command(strings.Fields(c.args)...), c.ready, c.want...)
		if strings.Contains(out, c.not) {
			t.Errorf("%s: %q is not true:\n%s", c.args, c.not, out)
		}
	}
	if left, err := filepath.Glob(filepath.Join(dir, "backups", ".*")); err != nil || len(left) > 0 {
		t.Errorf("temporary files are left: %q, %v", left, err)
	}
}
