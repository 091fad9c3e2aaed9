package endpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// This file opens a cluster for commands that address each member, such as a defragmentation. Such a cluster has a node for every
// member of the list, so that one which is out of reach counts as down and is not forgotten.

// AddressMembers looks for each member at the URL at which it has answered, and behind the endpoints, which may be load balancers.
func (c *Cluster) AddressMembers(ctx context.Context) (*lab.Cluster, error) {
	const advice = "Give the client URL of each member to --endpoints"
	if c.Proxy != "" {
		return nil, fmt.Errorf("%s is a gRPC proxy, which hides the members behind it. %s", c.Proxy, advice)
	}
	if len(c.List.Members) == 0 {
		return nil, errors.New("no endpoint has told the member list, which learners don't do. " + advice)
	}

	all, err := addressMembers(ctx, c.Cluster, c.List, c.listWays)
	if errors.As(err, new(*outOfReachError)) {
		err = fmt.Errorf("%w\n%s", err, advice)
	}
	return all, err
}

// ways are the nodes that may lead to a member.
type ways struct {
	name  string
	nodes []*lab.Node
	why   string // explains the member if none does; if it is empty, the last error does
}

func (c *Cluster) listWays(l etcd.Listed) ways {
	own := c.Members[slices.IndexFunc(c.Members, func(m *survey.Record) bool { return m.Member == l.HexID() })].Answer
	w := ways{name: own.Status.Name}
	urls := []string{own.URL}
	if !own.Status.Up {
		urls = c.Spec.Adopt.Direct.Endpoints
		w.why = fmt.Sprintf("no endpoint leads to it, nor does the URL that it advertises (%s)", own.Why)
	}
	for _, url := range urls {
		w.nodes = append(w.nodes, newNode(c.Cluster, w.name, url))
	}
	return w
}

// AddressMembers is that of Cluster for replicas. The nodes have the settings of their containers.
func (c *Replicas) AddressMembers(ctx context.Context) (*lab.Cluster, error) {
	if len(c.Split.Sides) > 0 {
		return nil, lab.Failf("%s. `%s` says what helps", c.Split, lab.Etcdrill("doctor"))
	}
	answering, err := c.Open(ctx, "")
	if err != nil {
		return nil, err
	}
	list, err := etcd.Members(ctx, answering, true)
	if err != nil {
		return nil, err
	}

	return addressMembers(ctx, answering, list, func(l etcd.Listed) ways {
		at := slices.IndexFunc(c.All, func(r *Replica) bool { return r.is(l) })
		if at < 0 {
			return ways{name: cmp.Or(l.Name, l.HexID()), why: "it has no replica"}
		}
		r := c.All[at]
		if !r.Up {
			return ways{name: r.Name, why: r.Error}
		}
		node := *r.node
		node.Etcd.Started = r.Settings
		return ways{name: r.Name, nodes: []*lab.Node{&node}}
	})
}

// addressMembers returns a copy of c with a node for each member.
func addressMembers(ctx context.Context, c *lab.Cluster, list etcd.Membership, listWays func(etcd.Listed) ways) (*lab.Cluster, error) {
	all := *c
	all.Spec.Election = time.Second // It only scales time limits, and a client can't read it.
	all.Nodes = make([]*lab.Node, len(list.Members))
	statuses := make([]lab.Status, len(list.Members))
	_ = lab.Each(list.Members, func(i int, l etcd.Listed) error {
		all.Nodes[i], statuses[i] = findWay(ctx, c, list, l, listWays(l))
		return nil
	})
	slices.SortFunc(all.Nodes, func(a, b *lab.Node) int { return strings.Compare(a.Name, b.Name) })
	if !slices.ContainsFunc(all.Nodes, func(m *lab.Node) bool { return strings.HasPrefix(m.Etcd.ClientURL, "https:") }) {
		all.TLS = nil
	}
	return &all, cmp.Or(ctx.Err(), refuseOutOfReach(list, statuses))
}

// findWay returns the first way that leads to a member, or else a node that fails at once.
func findWay(ctx context.Context, c *lab.Cluster, list etcd.Membership, l etcd.Listed, w ways) (node *lab.Node, status lab.Status) {
	for _, way := range w.nodes {
		node = etcd.Pin(c, way, list, l.ID)
		record, _ := survey.AskClientPort(ctx, c, node, askLimit)
		if status = record.Answer.Status; status.Up {
			break
		}
	}
	if !status.Up {
		status = lab.Status{Name: w.name, Error: cmp.Or(w.why, status.Error)}
		node = newSilentNode(c, w.name, status.Error)
	}

	node.Etcd.PeerURL = cmp.Or(l.PeerURLs...)
	started := map[string]string{} // Even without settings, it marks a member that etcdrill has not set up.
	maps.Copy(started, node.Etcd.Started)
	node.Etcd.Started = started
	return node, status
}

// newSilentNode connects to nothing. Its URL is only a name.
func newSilentNode(c *lab.Cluster, name, why string) *lab.Node {
	node := newNode(c, name, "http://out-of-reach.invalid:2379")
	node.Host = tunnel{node.Host, func(context.Context) (net.Conn, error) { return nil, errors.New(why) }}
	return node
}

// outOfReachError says that the cluster may be healthy, but that too little of it can be reached from here.
type outOfReachError struct{ silent []string }

func (e *outOfReachError) Error() string {
	return "the leader and a majority of the members must be within reach, but these are not:\n  " + strings.Join(e.silent, "\n  ")
}

// refuseOutOfReach leaves a cluster without a leader to the planner, which knows what helps.
func refuseOutOfReach(list etcd.Membership, statuses []lab.Status) error {
	var silent []string
	voters := 0
	for _, s := range statuses {
		switch {
		case !s.Up:
			silent = append(silent, s.Name+": "+s.Error)
		case s.Role != "learner":
			voters++
		}
	}
	hasLeader := slices.ContainsFunc(statuses, func(s lab.Status) bool { return s.Leader != "" })
	reachesLeader := slices.ContainsFunc(statuses, func(s lab.Status) bool { return s.Role == "leader" })
	reachesEnough := reachesLeader && voters >= lab.Quorum(list.Voters())
	if voters == 0 || hasLeader && !reachesEnough && len(silent) > 0 {
		slices.Sort(silent)
		return &outOfReachError{silent: silent}
	}
	return nil
}
