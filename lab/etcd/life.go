package etcd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
)

// Start starts a member's process, unless it runs already, and verifies that it runs.
// It doesn't wait until the member serves. An error has the last lines of its log.
func Start(ctx context.Context, e *lab.Env, m *lab.Node) error {
	return StartProcess(ctx, e, m.EtcdProcess())
}

// StartProcess is Start for any process of a node.
func StartProcess(ctx context.Context, e *lab.Env, p *lab.Process) error {
	e.Note(p.Node.Name, "start %s", p.Name)
	if err := p.Start(ctx); err != nil {
		return WithLog(ctx, p, fmt.Errorf("start of %s: %w", p, err))
	}
	st, err := p.State(ctx)
	if err != nil {
		return err
	}
	if !st.Running && (p.Name == lab.ProgramEtcd || st.Restarts == "") { // the kubelet starts a Pod a moment later
		return WithCause(ctx, p, fmt.Errorf("%s exited right after starting: %s", p, st.Exit))
	}
	return nil
}

// Stop stops a member's process with SIGTERM and verifies that it has ended. A leader
// hands over leadership first (FE28).
func Stop(ctx context.Context, e *lab.Env, m *lab.Node) error {
	return StopProcess(ctx, e, m.EtcdProcess())
}

// RestartProcess stops and starts a program.
func RestartProcess(ctx context.Context, e *lab.Env, p *lab.Process) error {
	if err := StopProcess(ctx, e, p); err != nil {
		return err
	}
	return StartProcess(ctx, e, p)
}

// watchLimits say how long a program may wait for the watches of Kubernetes to end. They don't end by
// themselves, so it would wait for seconds or a minute. They continue elsewhere, without missing an
// event. What was acknowledged is safe: etcd has synced it.
var watchLimits = map[string]time.Duration{lab.ProgramEtcd: 2 * time.Second, lab.ProgramAPIServer: 5 * time.Second}

// StopProcess is Stop for any process of a node.
func StopProcess(ctx context.Context, e *lab.Env, p *lab.Process) error {
	if p.Name != lab.ProgramEtcd {
		return stopProcess(ctx, e, p)
	}
	if err := e.CheckStops(ctx, p.Node); err != nil {
		return err
	}
	if e.AroundStop == nil {
		return stopProcess(ctx, e, p)
	}
	return e.AroundStop(ctx, p.Node, func() error { return stopProcess(ctx, e, p) })
}

func stopProcess(ctx context.Context, e *lab.Env, p *lab.Process) error {
	e.NoteRoutine(p.Node.Name, "stop %s", p.Name)
	stop := p.Stop
	if limit := watchLimits[p.Name]; limit > 0 && e.Spec.Kube.ControlPlanes > 0 {
		stop = func(ctx context.Context) error { return lab.StopWithin(ctx, p, e.Spec.Long(limit)) }
	}
	if err := stop(ctx); err != nil {
		return fmt.Errorf("stop of %s: %w", p, err)
	}
	st, err := p.State(ctx)
	if err != nil {
		return err
	}
	if st.Running {
		return lab.Failf("%s was stopped but is still running (pid %d)", p, st.PID)
	}
	return nil
}

// silenceLimit is how long the host of a process may be silent.
const silenceLimit = time.Minute

// WaitWhileRunning is lab.Until, but ends early if the process ends and nothing restarts
// it. The error then has the last lines of its log. It also ends early if the host of the
// process does not answer for a minute.
func WaitWhileRunning(ctx context.Context, p *lab.Process, what string, try func(ctx context.Context) error) error {
	ctx, over := context.WithCancelCause(ctx)
	defer over(nil)
	var silent time.Time // since when its host does not answer
	err := lab.Until(ctx, what, func(ctx context.Context) error {
		err := try(ctx)
		if err == nil {
			return nil
		}
		st, serr := p.State(ctx)
		switch {
		case serr == nil:
			silent = time.Time{}
			if !st.Running && st.Restarts == "" {
				over(WithCause(ctx, p, fmt.Errorf("%s does not run while waiting for %s: %s", p, what, st.Exit)))
			}
		case silent.IsZero():
			silent = time.Now()
		case time.Since(silent) > silenceLimit:
			over(fmt.Errorf("the host of %s has not answered for %s while waiting for %s: %w", p, silenceLimit, what, serr))
		}
		return err
	})
	if cause := lab.FindCause(ctx); err != nil && cause != nil {
		return cause
	}
	return err
}

// Ready waits until a voting member serves linearizable reads (FE30). It ends early if
// the process ends. /readyz is not enough, because the client port opens a little
// later.
func Ready(ctx context.Context, e *lab.Env, m *lab.Node) error {
	return WaitWhileRunning(ctx, m.EtcdProcess(), m.Name+" to be ready", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(2*answer))
		defer cancel()
		page := "/readyz"
		code, body, err := Health(ctx, m, page)
		if code == http.StatusNotFound { // before 3.4.29 and 3.5.11
			page = "/health?exclude=NOSPACE"
			code, body, err = Health(ctx, m, page)
		}
		if err != nil {
			return err
		}
		if code != http.StatusOK {
			return fmt.Errorf("%s says %d: %s", page, code, SummarizeHealth(body))
		}
		for _, s := range e.Look(ctx) {
			if s.Name == m.Name && !s.Up {
				return fmt.Errorf("%s says 200, and it does not answer: %s", page, s.Error)
			}
		}
		return nil
	})
}

// Exists looks for a file or directory on a member's host.
func Exists(ctx context.Context, m *lab.Node, path string) (bool, error) {
	test := hostfs.Read(`exists "$1"`, path)
	test.Dir = "" // a relative path is one in the host's directory
	_, err := m.Host.Run(ctx, test)
	var exit *lab.ExitError
	if errors.As(err, &exit) && exit.Code == 1 {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("%s: looking for %s: %w", m.Name, path, err)
	}
	return true, nil
}

// MoveDataAside renames the data directory of a stopped member, if there is one. The
// new path must be on the same filesystem.
func MoveDataAside(ctx context.Context, e *lab.Env, m *lab.Node, to string) error {
	there, err := Exists(ctx, m, m.Etcd.DataDir)
	if err != nil || !there {
		return err
	}
	st, err := m.Etcd.State(ctx)
	if err != nil {
		return err
	}
	if st.Running {
		return fmt.Errorf("%s is running, so its data can't be moved. Stop it first", m.Name)
	}
	return Rename(ctx, e, m, m.Etcd.DataDir, to)
}

// Rename renames a file or directory on a member's host, if it exists. It never
// overwrites another one.
func Rename(ctx context.Context, e *lab.Env, m *lab.Node, from, to string) error {
	if there, err := Exists(ctx, m, from); err != nil || !there {
		return err
	}
	if there, err := Exists(ctx, m, to); err != nil {
		return err
	} else if there {
		return lab.Failf("%s: can't rename %s, because %s already exists", m.Name, from, to)
	}
	_, err := e.Run(ctx, m.Host, hostfs.Move(from, to))
	return err
}

// ReadJournal returns the last n bytes that a unit of systemd printed.
func ReadJournal(ctx context.Context, h lab.Host, unit string, n int) ([]byte, error) {
	// No line of etcd is shorter than fifty letters.
	const script = `need journalctl; journalctl -q --no-pager -o cat -u "$1" -n "$2" | must tail -c "$3"`
	out, err := h.Run(ctx, hostfs.Read(script, unit, strconv.Itoa(n/50+1), strconv.Itoa(n)))
	return out.Stdout, err
}

// WaitReady waits until all nodes follow one leader and a linearizable read is
// answered. It ends early if a process ends. An error has the last lines of the
// member's log.
func WaitReady(ctx context.Context, c *lab.Cluster, nodes ...*lab.Node) error {
	var o Observer
	defer func() { _ = o.Close() }()
	o.view(c).asksOnlyMembers = true
	ctx, dead := context.WithCancelCause(ctx)
	defer dead(nil)
	var look []lab.Status
	var next time.Time
	err := lab.Until(ctx, "a leader that every member follows", func(ctx context.Context) error {
		look = o.look(ctx, c, nodes)
		err := lab.FollowOneLeader(look)
		if err != nil && time.Now().After(next) {
			next = time.Now().Add(100 * time.Millisecond)
			for _, m := range nodes {
				if st, serr := m.Etcd.State(ctx); serr == nil && !st.Running {
					dead(WithCause(ctx, m.Etcd, fmt.Errorf("%s is not running: %s", m.Name, st.Exit)))
				}
			}
		}
		return err
	})
	if err == nil {
		return Serves(ctx, c, nodes...)
	}
	if cause := lab.FindCause(ctx); cause != nil {
		return cause // a process has ended
	}
	for i, s := range look {
		if !s.Up {
			return WithLog(context.WithoutCancel(ctx), nodes[i].Etcd, err)
		}
	}
	return err
}
