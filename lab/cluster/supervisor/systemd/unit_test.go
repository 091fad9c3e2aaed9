package systemd

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

func TestParseShow(t *testing.T) {
	at := time.Date(2026, 11, 21, 8, 0, 1, 0, time.UTC)
	const ended = "Sat 2026-11-21 08:00:01 UTC"
	show := func(pid, code, status int, at string) string {
		return fmt.Sprintf("MainPID=%d\nExecMainCode=%d\nExecMainStatus=%d\nExecMainExitTimestamp=%s\n", pid, code, status, at)
	}
	for text, want := range map[string]lab.ServiceState{
		show(77, 0, 0, ""):    {Running: true, PID: 77},
		show(0, 0, 0, ""):     {},
		show(0, 0, 0, "n/a"):  {},
		show(0, 2, 9, ended):  {Exit: "killed", Ended: at},
		show(0, 1, 2, ended):  {Exit: "exit 2", Ended: at},
		show(0, 2, 15, ended): {Exit: "terminated", Ended: at},
	} {
		got, err := parseShow(text)
		if err != nil || !got.Ended.Equal(want.Ended) {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
		got.Ended, want.Ended = time.Time{}, time.Time{}
		if got != want {
			t.Errorf("%q: %+v, want %+v", text, got, want)
		}
	}
	for _, bad := range []string{"", "MainPID=x\n", "MainPID=0\nExecMainStatus=?\n",
		"MainPID=0\nExecMainStatus=1\nExecMainExitTimestamp=yesterday\n"} {
		if got, err := parseShow(bad); err == nil {
			t.Errorf("%q was read as %+v", bad, got)
		}
	}
}

// A process that lives is looked at without systemd; only systemd knows how one
// has ended.
func TestUnitState(t *testing.T) {
	root := ruletest.NewRoot(t)
	systemctl := func(says string) { root.Write("on-systemctl", says) }
	ctx := testenv.Within(t, time.Minute)
	child := startChild(t)
	u := &unit{name: "test.service"}
	expect := func(want lab.ServiceState) {
		t.Helper()
		testenv.Until(t, time.Minute, fmt.Sprintf("%+v", want), func(ctx context.Context) error {
			got, err := u.State(ctx)
			got.Started = ""
			if err == nil && got != want {
				err = fmt.Errorf("got %+v", got)
			}
			return err
		})
	}
	running := lab.ServiceState{Running: true, PID: child.Pid}
	systemctl(fmt.Sprintf("echo MainPID=%d; echo ExecMainCode=0; echo ExecMainStatus=0", running.PID))
	expect(running)
	systemctl("exit 1")
	expect(running)
	if err := u.Signal(ctx, "STOP"); err != nil {
		t.Fatal(err)
	}
	expect(lab.ServiceState{Running: true, Paused: true, PID: running.PID})
	if err := u.Signal(ctx, "CONT"); err != nil {
		t.Fatal(err)
	}
	expect(running)
	_ = child.Kill()
	_, _ = child.Wait()
	short, stop := context.WithTimeout(ctx, 50*time.Millisecond)
	defer stop()
	if got, err := u.State(short); err == nil {
		t.Errorf("systemd was not asked about a process that is gone: %+v", got)
	}
	systemctl("echo MainPID=0; echo ExecMainCode=2; echo ExecMainStatus=9; echo ExecMainExitTimestamp=Sat 2026-11-21 08:00:01 UTC")
	expect(lab.ServiceState{Exit: "killed", Ended: time.Date(2026, 11, 21, 8, 0, 1, 0, time.UTC)})
}

// The systemctl of systemd 245 has no option for times, and prints them in the
// zone of who asks.
func TestOldSystemctl(t *testing.T) {
	script := `case "$*" in *--timestamp*) echo "unrecognized option '--timestamp'" >&2; exit 1;; esac
echo MainPID=0; echo ExecMainCode=1; echo ExecMainStatus=2
[ "$TZ" = UTC ] && echo "ExecMainExitTimestamp=Sat 2026-11-21 08:00:01 UTC" ||
	echo "ExecMainExitTimestamp=Sat 2026-11-21 13:30:01 +0530"
`
	ruletest.NewRoot(t).Write("on-systemctl", script)
	t.Setenv("TZ", "Asia/Kolkata")
	adopted, err := Supervisor{}.State(t.Context(), testenv.Host{}, supervisor.Program{Unit: "etcd.service"})
	if err != nil {
		t.Fatal(err)
	}
	ctx := testenv.Within(t, time.Minute)
	own, err := (&unit{name: "etcd.service"}).State(ctx)
	if err != nil {
		t.Fatal(err)
	}
	want := lab.ServiceState{Exit: "exit 2", Ended: time.Date(2026, 11, 21, 8, 0, 1, 0, time.UTC)}
	if own != want || adopted != want {
		t.Errorf("got %+v and %+v, want %+v", own, adopted, want)
	}
}

func TestProcessBesideItsUnitProvesNoRestart(t *testing.T) {
	for _, c := range []struct {
		state, substate string
		byHand          bool
	}{
		{"active", "running", false},
		{"activating", "start", false},
		{"inactive", "dead", true},
		{"failed", "failed", true},
		{"activating", "auto-restart", true},
	} {
		s := &found.Server{Unit: "kv.service", PID: 7}
		noteUnit(s, found.SystemdUnit{"ActiveState": c.state, "SubState": c.substate})
		if s.NextStart.ByHand != c.byHand || (s.NextStart.Untested != "") != c.byHand {
			t.Errorf("%+v: %+v", c, s.NextStart)
		}
	}
}
