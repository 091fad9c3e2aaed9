// Package control does to hosts what all operations need: it stops and starts members, and it alone deletes directories.
package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// FindNodes finds nodes by name, in the order of the lab.
func FindNodes(c *lab.Cluster, names []string) ([]*lab.Node, error) {
	var out []*lab.Node
	for _, name := range names {
		if _, err := c.Node(name); err != nil {
			return nil, err
		}
	}
	for _, m := range c.Nodes {
		if slices.Contains(names, m.Name) {
			out = append(out, m)
		}
	}
	if len(out) != len(names) {
		return nil, lab.KeyErrorf("{hosts}: %s: expected each name once", strings.Join(names, ", "))
	}
	return out, nil
}

// stopTurn orders the stops of several members.
type stopTurn int

const (
	// Members without data crash only as long as another one tells them that the cluster exists. Then they found an empty one.
	turnOfCrashed stopTurn = iota
	turnOfRunning
	// A leader hands over first, and that takes six seconds or more if the other member stops too.
	turnOfLeader
)

func findTurn(state lab.ServiceState, leads bool) stopTurn {
	switch {
	case leads:
		return turnOfLeader
	case state.Running:
		return turnOfRunning
	}
	return turnOfCrashed
}

// Stop stops the members that it can reach: first those in a crash loop, and last the leader. If one of them must
// keep running, it stops none, so that member also keeps its quorum.
func Stop(ctx context.Context, e *lab.Env, nodes []*lab.Node) error {
	if err := e.CheckStops(ctx, nodes...); err != nil {
		return err
	}
	states, unread := readStates(ctx, nodes)
	return stopInTurns(ctx, e, nodes, states, unread)
}

// StopIfAllAnswer stops none if the state of one is unknown, because that one may be in a crash loop.
func StopIfAllAnswer(ctx context.Context, e *lab.Env, nodes []*lab.Node) error {
	if err := e.CheckStops(ctx, nodes...); err != nil {
		return err
	}
	states, unread := readStates(ctx, nodes)
	if err := errors.Join(unread...); err != nil {
		return err
	}
	return stopInTurns(ctx, e, nodes, states, unread)
}

func readStates(ctx context.Context, nodes []*lab.Node) (states []lab.ServiceState, unread []error) {
	states = make([]lab.ServiceState, len(nodes))
	unread = make([]error, len(nodes))
	_ = lab.Each(nodes, func(i int, m *lab.Node) (err error) {
		if states[i], err = m.Etcd.State(ctx); err != nil {
			unread[i] = fmt.Errorf("process of %s: %w", m.Name, err)
		}
		return nil
	})
	return states, unread
}

func stopInTurns(ctx context.Context, e *lab.Env, nodes []*lab.Node, states []lab.ServiceState, unread []error) error {
	// Asking a member that doesn't answer takes time, and one member alone has no order.
	var leader lab.Status
	running := slices.DeleteFunc(slices.Clone(states), func(s lab.ServiceState) bool { return !s.Running })
	if len(running) > 1 {
		leader, _ = lab.FindLeader(e.Look(ctx))
	}
	var errs []error
	var hasFailedStop atomic.Bool
	for _, turn := range []stopTurn{turnOfCrashed, turnOfRunning, turnOfLeader} {
		errs = append(errs, lab.Each(nodes, func(i int, m *lab.Node) (err error) {
			if findTurn(states[i], m.Name == leader.Name) != turn {
				return nil
			}
			if unread[i] != nil {
				return unread[i]
			}
			if states[i].Running || states[i].Restarts != "" { // the kubelet may be about to start it again
				err = etcd.Stop(ctx, e, m)
			}
			if err != nil {
				hasFailedStop.Store(true)
			}
			return errors.Join(err, kube.CloseGateway(ctx, m)) // nothing may answer in its place
		}))
		if turn == turnOfCrashed && hasFailedStop.Load() {
			break
		}
	}
	return errors.Join(errs...)
}

// Start starts all members at once. One alone would wait for the others (FE43).
func Start(ctx context.Context, e *lab.Env, nodes []*lab.Node) error {
	return lab.Each(nodes, func(_ int, m *lab.Node) error {
		e.NoteRoutine(m.Name, "start etcd")
		if err := m.Etcd.Start(ctx); err != nil {
			return fmt.Errorf("start of %s: %w", m.Name, err)
		}
		return nil
	})
}

// WaitReady waits until all nodes serve. It returns a *lab.Failure if a process has
// ended.
func WaitReady(ctx context.Context, e *lab.Env, nodes []*lab.Node) error {
	err := etcd.WaitReady(ctx, e.Cluster, nodes...)
	if err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), AgreeWithin)
	defer cancel()
	for _, m := range nodes {
		if st, serr := m.Etcd.State(ctx); serr == nil && !st.Running {
			return lab.Failf("etcd on %s has exited: %s", m.Name, err)
		}
	}
	return err
}

// VerifyStopped verifies that no node has a process or an open port of etcd. A member
// that still runs on the old data would be a second cluster beside the new one.
func VerifyStopped(ctx context.Context, nodes []*lab.Node) error {
	return lab.Each(nodes, func(_ int, m *lab.Node) error {
		st, err := m.Etcd.State(ctx)
		if err != nil {
			return fmt.Errorf("process of %s: %w", m.Name, err)
		}
		if st.Running {
			return &lab.Failure{What: "etcd on " + m.Name, Want: "stopped", Got: fmt.Sprintf("running, pid %d", st.PID)}
		}
		ports := []struct{ what, url string }{{"client port", m.Etcd.LocalURL}, {"health port", m.Etcd.HealthURL}, {"peer port", cmp.Or(m.Etcd.PeerBind, m.Etcd.PeerURL)}}
		for _, p := range ports {
			if p.url == "" { // an adopted member may have no health port
				continue
			}
			if err := VerifyPortClosed(ctx, m, p.what, p.url); err != nil {
				return err
			}
		}
		return nil
	})
}

// VerifyPortClosed waits until the host of a node says that no process listens at a URL.
func VerifyPortClosed(ctx context.Context, m *lab.Node, what, url string) error {
	return lab.Until(ctx, fmt.Sprintf("the %s of %s to close", what, m.Name), func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, AgreeWithin)
		defer cancel()
		if open, err := lab.IsListening(ctx, m.Host, address.HostPort(url)); !open {
			return err
		}
		return &lab.Failure{What: what + " of " + m.Name, Want: "closed", Got: "a process listening on " + address.HostPort(url)}
	})
}

// CheckFreeSpace refuses a host with fewer free bytes for a path.
func CheckFreeSpace(ctx context.Context, m *lab.Node, at string, need int64) error {
	have, _, err := etcd.FreeSpace(ctx, m.Host, at)
	if err == nil && have < need {
		err = &lab.Failure{What: "free space on " + m.Name + " for " + at, Want: fmt.Sprintf("%d MiB", need>>20), Got: fmt.Sprintf("%d MiB", have>>20)}
	}
	return err
}

// KeepConfig copies the configuration of a member to kept. It never replaces a copy,
// because the member may already have its new configuration.
func KeepConfig(ctx context.Context, e *lab.Env, m *lab.Node, kept string) error {
	_, err := e.Run(ctx, m.Host, hostfs.ReadAndChange(`exists "$2" || copy "$(readlink -f -- "$1")" "$2"`, m.Etcd.Config, kept))
	return err
}

// MoveIfThere is the command that puts a kept file back, unless that was done before. It copies, because the
// file may be on another filesystem.
func MoveIfThere(from, to string) lab.Cmd {
	const script = `rm -f -- "$1.part" "${1%/*}/.${1##*/}.part"; [ -e "$1" ] || exit 0
if [ -L "$2" ] && [ -e "$2" ]; then rewrite "$1" "$2"; else copy "$1" "$2"; fi && rm -f -- "$1"`
	return hostfs.Script(script, from, to)
}

// RunAll runs commands with one call, until one fails.
func RunAll(ctx context.Context, e *lab.Env, m *lab.Node, argvs [][]string) error {
	var lines []string
	for _, argv := range argvs {
		lines = append(lines, lab.Quote(argv))
	}
	_, err := e.Run(ctx, m.Host, lab.Cmd{Argv: []string{"sh", "-c", strings.Join(lines, " && ")}})
	return err
}
