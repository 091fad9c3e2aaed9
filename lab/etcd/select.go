package etcd

import (
	"context"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// SelectNodes finds the nodes a target was resolved to. An empty target is an error.
func SelectNodes(c *lab.Cluster, t lab.Selector) ([]*lab.Node, error) {
	if len(t.Names) == 0 {
		return nil, fmt.Errorf("%q was not resolved to members", t.Text)
	}
	var out []*lab.Node
	for _, name := range t.Names {
		m, err := c.Node(name)
		if err != nil {
			return nil, err
		}
		out = append(out, m)
	}
	return out, nil
}

// SelectProcesses finds the processes of a program on the nodes of a selector. No
// program means etcd.
func SelectProcesses(c *lab.Cluster, t lab.Selector, program string) ([]*lab.Process, error) {
	nodes, err := SelectNodes(c, t)
	if err != nil {
		return nil, err
	}
	var out []*lab.Process
	for _, m := range nodes {
		p, err := m.Process(program)
		if err != nil {
			return nil, err
		}
		out = append(out, p)
	}
	return out, nil
}

// SelectNode is SelectNodes for selectors that must match one node.
func SelectNode(c *lab.Cluster, t lab.Selector) (*lab.Node, error) {
	nodes, err := SelectNodes(c, t)
	if err != nil {
		return nil, err
	}
	if len(nodes) != 1 {
		return nil, fmt.Errorf("%s: expected one member, got %d", t, len(nodes))
	}
	return nodes[0], nil
}

// FindAnswering lists the voting members that answer: the leader first, then
// its followers, then members without a leader. It is an error if none
// answers.
func FindAnswering(ctx context.Context, e *lab.Env) ([]*lab.Node, error) {
	return ListAnswering(e.Cluster, e.Look(ctx))
}

// ListAnswering is FindAnswering for a status that was read before.
func ListAnswering(c *lab.Cluster, look []lab.Status) ([]*lab.Node, error) {
	var up []*lab.Node
	for _, role := range []string{"leader", "follower", "none"} {
		for i, s := range look {
			if s.Up && !s.Absent && s.Role == role {
				up = append(up, c.Nodes[i])
			}
		}
	}
	if len(up) == 0 {
		return nil, fmt.Errorf("no voting member answers: %s", firstError(look))
	}
	return up, nil
}

// PutLeaderLast orders nodes for work that stops each of them for a moment.
func PutLeaderLast(nodes []*lab.Node, look []lab.Status) []*lab.Node {
	leader, _ := lab.FindLeader(look)
	return putLast(nodes, func(n *lab.Node) bool { return n.Name == leader.Name })
}

func putLast(nodes []*lab.Node, isLast func(*lab.Node) bool) []*lab.Node {
	out := slices.DeleteFunc(slices.Clone(nodes), isLast)
	if at := slices.IndexFunc(nodes, isLast); at >= 0 {
		out = append(out, nodes[at])
	}
	return out
}
