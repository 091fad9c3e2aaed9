// Package recovery has the operations that change or recover a cluster, one file per
// operation. They survive the death of etcdrill, see lab/operation.
//
// All operations keep the same rules:
//
//   - Decisions are made once, written into the journal, and are the same on all hosts.
//   - Hosts need only etcd's own tools and those of any Unix.
//   - An exit code proves nothing. The result is read from the cluster and its files.
//   - Nothing is deleted. Replaced files are kept under a name with the operation's token,
//     and an undo puts them back.
//   - Each step first compares the cluster with the plan. So an interrupted operation does
//     not continue on a cluster that was changed meanwhile.
package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// findNodes finds nodes by name, in the order of the lab.
func findNodes(c *lab.Cluster, names []string) ([]*lab.Node, error) {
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
		return nil, fmt.Errorf("hosts: %s: expected each name once", strings.Join(names, ", "))
	}
	return out, nil
}

// namesMember tells whether the argument `member` was given.
func namesMember(s lab.Selector) bool { return s.Text != "" || len(s.Names) > 0 }

// stopNodes stops the members, the leader after all others. A leader that stops hands
// over leadership first, and that takes six seconds or more if the other member stops
// too.
func stopNodes(ctx context.Context, e *lab.Env, nodes []*lab.Node) error {
	var leader lab.Status
	if len(nodes) > 1 {
		leader, _ = lab.FindLeader(e.Look(ctx))
	}
	var errs []error
	for _, last := range []bool{false, true} {
		errs = append(errs, lab.Each(nodes, func(_ int, m *lab.Node) error {
			if (m.Name == leader.Name) != last {
				return nil
			}
			st, err := m.Etcd.State(ctx)
			if err != nil {
				return fmt.Errorf("process of %s: %w", m.Name, err)
			}
			if st.Running || st.Restarts != "" { // the kubelet may be about to start it again
				err = etcd.Stop(ctx, e, m)
			}
			return errors.Join(err, kube.CloseGateway(ctx, m)) // nothing may answer in its place
		}))
	}
	return errors.Join(errs...)
}

// startNodes starts all members at once. One alone would wait for the others (FE43).
func startNodes(ctx context.Context, e *lab.Env, nodes []*lab.Node) error {
	return lab.Each(nodes, func(_ int, m *lab.Node) error {
		e.Note(m.Name, "start etcd")
		if err := m.Etcd.Start(ctx); err != nil {
			return fmt.Errorf("start of %s: %w", m.Name, err)
		}
		return nil
	})
}

// waitReady waits until all nodes serve. It returns a *lab.Failure if a process has
// ended.
func waitReady(ctx context.Context, e *lab.Env, nodes []*lab.Node) error {
	err := etcd.WaitReady(ctx, e.Cluster, nodes...)
	if err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), agreeWithin)
	defer cancel()
	for _, m := range nodes {
		if st, serr := m.Etcd.State(ctx); serr == nil && !st.Running {
			return lab.Failf("etcd on %s has ended: %s", m.Name, err)
		}
	}
	return err
}

// verifyStopped verifies that no node has a process or an open port of etcd. A member
// that still runs on the old data would be a second cluster beside the new one.
func verifyStopped(ctx context.Context, nodes []*lab.Node) error {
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
			if err := verifyPortClosed(ctx, m, p.what, p.url); err != nil {
				return err
			}
		}
		return nil
	})
}

// verifyPortClosed waits until the host of a node says that no process listens at a URL.
func verifyPortClosed(ctx context.Context, m *lab.Node, what, url string) error {
	return lab.Until(ctx, fmt.Sprintf("the %s of %s to close", what, m.Name), func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, agreeWithin)
		defer cancel()
		if open, err := lab.IsListening(ctx, m.Host, address.HostPort(url)); !open {
			return err
		}
		return &lab.Failure{What: what + " of " + m.Name, Want: "closed", Got: "a process that listens at " + address.HostPort(url)}
	})
}

// requireOwnMembers refuses members whose programs and certificates were there before the lab.
func requireOwnMembers(e *lab.Env) error {
	for _, m := range e.Nodes {
		if m.Etcd.Started != nil {
			return lab.Failf("etcd on %s was not set up by etcdrill. Use the tool that did it, such as kubeadm", m.Name)
		}
	}
	return nil
}
