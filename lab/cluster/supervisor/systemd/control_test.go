package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

// onSystemctl fails for the verb in the file "refused", and shows the process in "pid" while it exists.
const onSystemctl = `read -r refused <refused
[ "$1" != "$refused" ] || { echo no >&2; exit 1; }
read -r pid <pid
[ -e "/proc/$pid" ] || pid=0
printf 'MainPID=%s\nExecMainStatus=0\n' "$pid"
`

// controlledUnit is an adopted unit whose files are all in one directory, and whose process is a child of the test.
type controlledUnit struct {
	*foundEtcd
	ruletest.Root
	t *testing.T
}

func newControlledUnit(t *testing.T) controlledUnit {
	u := controlledUnit{Root: ruletest.NewRoot(t), t: t}
	member := &supervisor.Member{Enabled: true, Config: u.Dir + "/config", DataDir: u.Dir + "/data"}
	u.foundEtcd = newFoundEtcd(supervisor.Program{Unit: "fake", Dir: u.Dir, Config: member.Config, Member: member})
	u.dropIn = u.Dir + "/drop-in"
	u.Write("on-systemctl", onSystemctl)
	child := startChild(t)
	go func() { _, _ = child.Wait() }()
	u.Write("pid", fmt.Sprint(child.Pid))
	return u
}

func startChild(t *testing.T) *os.Process {
	child := exec.CommandContext(t.Context(), "/bin/sleep", "600")
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = child.Wait() })
	return child.Process
}

// try leaves out the calls that only read.
func (u controlledUnit) try(call func(context.Context) error, refused string) string {
	u.Write("refused", refused)
	outcome := strings.TrimSuffix(u.Outcome(call(u.t.Context()), "no files"), " []")
	return strings.ReplaceAll(outcome, "show fake -p "+processProperties+"; ", "")
}

func TestAUnitStartsOnlyWhileItIsAMember(t *testing.T) {
	u := newControlledUnit(t)
	check := ruletest.Open(t).Check
	check("a removed member doesn't start", u.try(u.Start, ""), "is not a member", "[]")
	check("nor is it revived", u.try(u.Revive, ""), "ok []")
	u.Write("config", "")
	u.Write("drop-in", "")
	u.Write(supervisor.StoppedFile, "")
	check("one that was found stopped is only released", u.try(u.Revive, ""), "ok [daemon-reload; ]")
	check("a stop outlasts a boot", u.try(u.Stop, ""), "ok [disable -q --no-reload fake; stop fake; ]")
	check("or is not done", u.try(u.Stop, "disable"), "error:", "!stop fake")
	check("a start does too", u.try(u.Start, ""), "ok [enable -q --no-reload fake; start --no-block fake; ]")
	check("or is not done either", u.try(u.Start, "enable"), "error:", "!start")
	u.found.Enabled = false
	u.found.DataDir = u.Dir
	check("a disabled unit stays so", u.try(u.Revive, ""), "ok [start --no-block fake; ]")
	check("a failed start", u.try(u.Start, "start"), "error:")
	check("the unit of a lab", u.try(Supervisor{}.Control(supervisor.Program{Unit: "fake"}).Start, ""), "ok [start fake; ]")
	u.found.DataDir = u.Dir + "/config/data"
	check("data that can't be seen", u.try(u.Start, ""), "error:", "[]")

	u.Write("sh", "#!/bin/sh\nshift 3; exec systemctl \"$@\"")
	u.found.User = "etcd"
	check("its user gets the files first", u.try(u.Start, ""), "ok [etcd /config/data ; start")
	u.found.Spare, u.found.Config = true, ""
	check("or it doesn't start", u.try(u.Start, "etcd"), "can't give", "pki", "!start")
	u.config += "/below"
	check("unknown membership", u.try(u.Revive, ""), "error:", "[]")
}

func TestSignalsReachTheProcessOfAUnit(t *testing.T) {
	u := newControlledUnit(t)
	u.Write("refused", "")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, signal := range []string{"STOP", "CONT"} {
		sent := u.Signal(ctx, signal)
		seen := lab.Until(ctx, signal, func(ctx context.Context) error {
			state, err := u.State(ctx)
			isPausedIfTraced := u.live(state, 't').Paused
			if !state.Running || state.Paused != (signal == "STOP") || isPausedIfTraced != state.Paused {
				return fmt.Errorf("got %+v, %v", state, err)
			}
			return nil
		})
		if err := errors.Join(sent, seen); err != nil {
			t.Fatal(err)
		}
	}

	check := ruletest.Open(t).Check
	check("an unknown signal", u.Signal(ctx, "NONE"), "error:")
	check("a kill", supervisor.Kill(ctx, u), "ok")
	check("it is gone then", ruletest.Show(u.State(ctx)), "{}")
	check("a second kill", supervisor.Kill(ctx, u), "ok")
	check("no signal without a process", u.Signal(ctx, "CONT"), "is not running")
	brief, end := context.WithTimeout(ctx, 100*time.Millisecond)
	defer end()
	if u.unit.Start(brief) == nil {
		t.Error("a start without a process has passed")
	}
	cancel()
	check("an unknown state is no kill", supervisor.Kill(ctx, u), "process: context canceled")
}

func TestAnEtcdThatHangsInItsShutdownIsKilled(t *testing.T) {
	u := newControlledUnit(t)
	u.grace = time.Millisecond
	u.Write("refused", "")
	u.Write("on-systemctl", `read -r pid <pid
while [ "$1" = stop ] && [ -e "/proc/$pid" ]; do /bin/sleep 0.01; done
`+onSystemctl)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	if err := u.Stop(ctx); err != nil {
		t.Fatal(err)
	}
	if state, err := u.State(ctx); err != nil || state.Running {
		t.Errorf("after the stop: %+v, %v", state, err)
	}
}
