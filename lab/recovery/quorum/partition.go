package quorum

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// brokenLink says that a host gets no answer from the peer port of a member, although the member's own host does.
type brokenLink struct{ from, to, url string }

// findBrokenLinks connects from each node to all others, as their members do. It leaves out members that
// don't answer on their own host, because no network is to blame for that.
func findBrokenLinks(ctx context.Context, e *lab.Env, nodes []*lab.Node) []brokenLink {
	answers := func(from, to *lab.Node) bool {
		ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(control.DeadAfter))
		defer cancel()
		// A refused certificate is an answer too.
		_, err := state.CallMember(ctx, to, etcd.PeerPort, etcd.Caller{Plain: strings.HasPrefix(to.Etcd.PeerURL, "http:"), From: from, Limit: e.Spec.Long(time.Second)})
		return err == nil
	}
	broken := make([]brokenLink, len(nodes)*len(nodes))
	_ = lab.Each(nodes, func(i int, to *lab.Node) error {
		if st, err := to.Etcd.State(ctx); err != nil || !st.Running || !answers(to, to) {
			return nil
		}
		return lab.Each(nodes, func(j int, from *lab.Node) error {
			if from == to || answers(from, to) {
				return nil
			}
			// Only if the host answers etcdrill, the silence is that of the link.
			if _, err := from.Etcd.State(ctx); err == nil {
				broken[j*len(nodes)+i] = brokenLink{from.Name, to.Name, to.Etcd.PeerURL}
			}
			return nil
		})
	})
	return slices.DeleteFunc(broken, func(l brokenLink) bool { return l.from == "" })
}

// canElect tells whether one of the members is connected to enough others for a quorum.
func canElect(members []*lab.Node, broken []brokenLink, quorum int) bool {
	return slices.ContainsFunc(members, func(m *lab.Node) bool {
		reached := slices.DeleteFunc(slices.Clone(members), func(other *lab.Node) bool {
			return slices.ContainsFunc(broken, func(l brokenLink) bool {
				return l.from == m.Name && l.to == other.Name || l.from == other.Name && l.to == m.Name
			})
		})
		return len(reached) >= quorum
	})
}

func describePartition(broken []brokenLink) error {
	var lines []string
	for _, l := range broken {
		lines = append(lines, fmt.Sprintf("%s can't reach %s at %s", l.from, l.to, l.url))
	}
	return lab.Failf("the members have their data, but the network is partitioned:\n  %s\nFix the network or the firewall. The members then elect a leader on their own, and nothing is lost", strings.Join(lines, "\n  "))
}

// refusePartition refuses to start members if the network would keep them from electing a leader.
func (s *StartMajority) refusePartition(ctx context.Context, e *lab.Env) error {
	var members []*lab.Node
	for _, p := range s.Decided.Nodes {
		members = append(members, e.Nodes[state.IndexOfNode(e, p.Name)])
	}
	broken := findBrokenLinks(ctx, e, members)
	if ctx.Err() != nil || canElect(members, broken, len(s.Decided.First)) {
		return ctx.Err()
	}
	return describePartition(broken)
}

// explainNoQuorum says what was found when members that were started don't serve.
func explainNoQuorum(ctx context.Context, e *lab.Env, members []*lab.Node, cause error) error {
	if broken := findBrokenLinks(ctx, e, members); len(broken) > 0 {
		return describePartition(broken)
	}
	var found []string
	for i, s := range e.Look(ctx) {
		if !s.Up && slices.Contains(members, e.Nodes[i]) {
			found = append(found, state.DescribeEnd(ctx, e.Nodes[i]))
		}
	}
	if len(found) == 0 {
		found = []string{"all members are running and can reach each other, so check their certificates and logs"}
	}
	return fmt.Errorf("%w: %s. If these members can't be fixed, `recover-quorum` with `member` continues with the data of one member", cause, strings.Join(found, "; "))
}
