package state

import (
	"context"
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/survivor"
)

// ReadData reads the logs and the databases of all nodes that can be reached.
func ReadData(ctx context.Context, e *lab.Env, places []Node) (survivor.Set, error) {
	var reached []*lab.Node
	for i, p := range places {
		if !p.Away {
			reached = append(reached, e.Nodes[i])
		}
	}
	return survivor.Read(ctx, e, reached)
}

// FindMajority finds the nodes that can start with the data of more than half of the voting members
// of one cluster; of is the number of voting members. That number comes from the longest
// log, because a configuration only lists the members of the time when its member joined.
//
// It returns a *lab.Failure if these could elect a leader that lacks writes which another
// member knows to be committed. Their disks must be from an earlier time then.
func FindMajority(e *lab.Env, places []Node, all survivor.Set) (have []string, of int, err error) {
	logs, starts := all.ByNode(e), make([]bool, len(places))
	for i, m := range all.Nodes {
		starts[IndexOfNode(e, m.Name)] = all.CanStart(i)
	}
	groups, last := map[string][]string{}, map[string]datadir.Log{}
	for i, p := range places {
		if cluster := p.Old.Cluster; p.Old.IsKnown() && (last[cluster].End == datadir.Position{} || last[cluster].End.Behind(logs[i].End)) {
			last[cluster] = logs[i]
		}
	}
	for i, p := range places {
		member, cluster := p.Old.Member, p.Old.Cluster
		for _, id := range last[cluster].Voters {
			if etcd.HexID(id) == member && len(logs[i].Voters) > 0 && starts[i] {
				groups[cluster] = append(groups[cluster], p.Name)
			}
		}
	}
	for cluster, names := range groups {
		voters := len(last[cluster].Voters)
		if of = max(of, voters); len(names) >= lab.Quorum(voters) && len(names) > len(have) {
			have, of = names, voters
		}
	}
	return have, of, verifyCommitted(places, logs, have, of)
}

// DescribeMajority says what FindMajority has found.
func DescribeMajority(have []string, of int) string {
	if of == 1 {
		return have[0] + ", the only member, still has its data"
	}
	return fmt.Sprintf("%s still have their data. They are a majority of the %d members", strings.Join(have, ", "), of)
}
