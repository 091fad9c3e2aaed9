package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
)

// writeWaitingDrill writes a drill that waits, and prints a step before and after each wait.
func writeWaitingDrill(t *testing.T, wait string, times int) string {
	t.Helper()
	const drill = `{apiVersion: etcdrill/v1, kind: Drill, name: waits, title: Waits, cluster: {members: 1, heartbeat: 10ms, election: 100ms},
  steps: [{do: put, key: a, value: b}%s]}`
	return testenv.TempFile(t, "waits.yaml", fmt.Sprintf(drill, strings.Repeat(", {do: wait, for: "+wait+"}", times)))
}

func (b *backend) wantCleanInterrupt(t *testing.T) {
	t.Helper()
	if report := readAll(t, filepath.Join(b.dir, "etcdrill-runs", "latest", "report.json")); !strings.Contains(report, `"interrupted": true`) {
		t.Errorf("the report doesn't say that the run was interrupted:\n%s", report)
	}
	if left := labelled(t, b.home()); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
}

func TestAClosedTerminalEndsARunAsAnInterruptDoes(t *testing.T) {
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("the tests run under nohup")
	}
	t.Parallel()
	b := here(t)
	run := startInBackground(t, b.command("run", writeWaitingDrill(t, "10m", 1)))
	run.await("the first step", prints("put key"))
	for range 2 { // from the kernel, and from the shell
		failOn(t, run.cmd.Process.Signal(syscall.SIGHUP))
	}
	run.expect(exit.Interrupted)
	b.wantCleanInterrupt(t)
}

func TestARunUnderNohupGoesOn(t *testing.T) {
	t.Parallel()
	cmd := here(t).command("run", writeWaitingDrill(t, "500ms", 1))
	nohup, err := exec.LookPath("nohup")
	failOn(t, err)
	cmd.Path, cmd.Args = nohup, append([]string{"nohup"}, cmd.Args...)
	run := startInBackground(t, cmd)
	run.await("its title", prints("Waits"))
	_ = run.cmd.Process.Signal(syscall.SIGHUP) // On a busy machine it may be over.
	run.expect(exit.Pass, "PASS")
}

func TestAClosedPipeEndsARunAsAnInterruptDoes(t *testing.T) {
	t.Parallel()
	b := here(t)
	cmd := b.command("run", writeWaitingDrill(t, "300ms", 1000))
	steps, err := cmd.StderrPipe()
	failOn(t, errors.Join(err, cmd.Start()))
	for lines := bufio.NewScanner(steps); lines.Scan(); {
		if strings.Contains(lines.Text(), "put key") {
			break
		}
	}
	failOn(t, steps.Close())
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != exit.Interrupted {
		t.Errorf("it ended with %v", err)
	}
	b.wantCleanInterrupt(t)
}

func TestAKilledSuiteLeavesNoEarlierResult(t *testing.T) {
	t.Parallel()
	b := here(t)
	out := filepath.Join(b.dir, "etcdrill-runs")
	earlier := []string{"summary.xml", "summary.json", "summary.html", "summary.md", "summary.csv", "latest"}
	failOn(t, os.Mkdir(out, 0o755))
	for _, name := range earlier {
		failOn(t, os.WriteFile(filepath.Join(out, name), []byte("pass"), 0o644))
	}
	killAt(t, b.command("run", writeWaitingDrill(t, "10m", 1), "--times", "2"), "put key")
	for _, name := range earlier {
		if _, err := os.Lstat(filepath.Join(out, name)); err == nil {
			t.Errorf("%s is still there", name)
		}
	}
	b.must(t, "gc")
}

func TestARefusedDrillLeavesNoEarlierRunAsTheLatest(t *testing.T) {
	t.Parallel()
	b := here(t)
	latest := filepath.Join(b.dir, "latest")
	failOn(t, os.Symlink("an-earlier-pass", latest))
	if err := b.command("run", testenv.TempFile(t, "bad.yaml", "bad: ["), "--out", b.dir).Run(); err == nil {
		t.Error("the drill was accepted")
	}
	if _, err := os.Lstat(latest); err == nil {
		t.Error("latest is still there")
	}
}

func TestNoCommandLetsADrillControlTheTerminal(t *testing.T) {
	t.Parallel()
	b := here(t)
	file := testenv.TempFile(t, "raw.yaml", `{apiVersion: etcdrill/v1, kind: Drill, name: raw, title: "A \e[2J case",
  steps: [{do: put, key: k, value: "a\n::error::forged"}]}`)
	for _, args := range [][]string{{"plan", file}, {"list", filepath.Dir(file)}, {"show", "\x1b[2J"}} {
		said, _ := b.command(args...).CombinedOutput()
		if text := string(said); strings.Contains(text, "\x1b") || strings.Contains(text, "\n::error::") || !strings.Contains(text, "[2J") {
			t.Errorf("%q printed %q", args, text)
		}
	}
}

func TestNoLabStandsInForAnInventory(t *testing.T) {
	t.Parallel()
	b := here(t)
	b.must(t, "up", "--members", "1")
	defer b.must(t, "down")
	closed := testenv.FreeAddresses(t, 1)[0]
	inventory := testenv.TempFile(t, "prod.txt", "root@"+closed+"\n")

	const save = "snapshot save --store ssh://missing/backups"
	for _, c := range []struct{ variable, command, want string }{
		{command: save, want: "connection refused"},
		{command: save, variable: "ETCDRILL_DRIVER=local", want: "connection refused"},
		{command: save, variable: "ETCDRILL_LAB=removed", want: "connection refused"},
		{command: save, variable: "ETCDRILL_LAB=lab", want: "prod.txt, or the lab lab"},
		{command: save + " --driver local", want: "prod.txt, or the lab lab"},
		{command: save + " --lab lab", want: "store ssh://missing/backups"},
		{command: "check writes", want: "would work on the local lab lab"},
		{command: "run leader-kill", want: "would not be tested"},
		{command: "up second", want: "would not be tested"},
		{command: "salvage /var/lib/etcd --dry-run", want: "reads files on this machine"},
	} {
		cmd := b.command(append(strings.Fields(c.command), "--inventory", inventory)...)
		cmd.Env = append(cmd.Env, strings.Fields("ETCDRILL_LAB= ETCDRILL_DRIVER= "+c.variable)...)
		if said, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(said), c.want) {
			t.Errorf("%s %s: %v, and it said: %s", c.variable, c.command, err, said)
		}
	}

	said, err := b.command("snapshot", "save", "--cacert", "ca.crt").CombinedOutput()
	if err == nil || !strings.Contains(string(said), "--cacert is for an existing cluster") {
		t.Errorf("a save without its --endpoints: %v, and it said: %s", err, said)
	}
}
