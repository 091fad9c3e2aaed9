package recovery

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/operation"
)

// findMajority finds the nodes that can start with the data of more than half of the voting members
// of one cluster; of is the number of voting members. That number comes from the longest
// log, because a configuration only lists the members of the time when its member joined.
//
// It returns a *lab.Failure if these could elect a leader that lacks writes which another
// member knows to be committed. Their disks must be from an earlier time then.
func findMajority(ctx context.Context, e *lab.Env, places []NodeState) (have []string, of int, all survey, err error) {
	if all, err = surveyData(ctx, e, places); err != nil {
		return nil, 0, all, err
	}
	logs, starts := all.byNode(e), make([]bool, len(places))
	for i, m := range all.nodes {
		starts[indexOfNode(e, m.Name)] = all.canStart(i)
	}
	groups, last := map[string][]string{}, map[string]datadir.Log{}
	for i, p := range places {
		if _, cluster, ok := datadir.ParseIdentity(p.Old); ok && (last[cluster].End == datadir.Position{} || last[cluster].End.Behind(logs[i].End)) {
			last[cluster] = logs[i]
		}
	}
	for i, p := range places {
		member, cluster, _ := datadir.ParseIdentity(p.Old)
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
	return have, of, all, verifyCommitted(places, logs, have, of)
}

// startMajority is the name of StartMajority in journals.
const startMajority = "start-majority"

// StartMajority starts the members that still have their data, if they are a majority.
// Then nothing is lost (FE18).
type StartMajority struct {
	Decided MajorityPlan `yaml:"-" json:",omitzero"`
}

// MajorityPlan is the plan of a StartMajority.
type MajorityPlan struct {
	Nodes []NodeState // the members to start
	First []string    `json:",omitempty"` // a quorum of those with the longest logs, see startBest
	Found []string    `json:",omitempty"` // what each has
}

func (s *StartMajority) Decide(ctx context.Context, e *lab.Env) error {
	if etcd.ServesNow(ctx, e.Cluster) == nil {
		return servesError{}
	}
	places, silent, err := inspectNodes(ctx, e)
	if err != nil {
		return err
	}
	have, of, all, err := findMajority(ctx, e, places)
	if err != nil {
		return err
	}
	if len(have) == 0 {
		return lab.Failf("too few of the %d members can start with their data", of)
	}
	for _, p := range places {
		if _, cluster, ok := datadir.ParseIdentity(p.Old); ok && !slices.Contains(have, p.Name) && cluster != clusterOf(places, have[0]) {
			return lab.Failf("%s has data of another cluster than %s, and either may be newer", p.Name, strings.Join(have, ", "))
		}
	}
	loss := "so nothing is lost"
	if len(silent) > 0 {
		loss = "so nothing is lost unless their disks are older than that of " + strings.Join(silent, ", ")
	}
	e.Note("", "%s still have their data. They are a majority of the %d members, %s", strings.Join(have, ", "), of, loss)
	for _, p := range places {
		if slices.Contains(have, p.Name) {
			s.Decided.Nodes = append(s.Decided.Nodes, p)
		}
	}
	s.Decided.First = sortByLog(places, all.byNode(e), have)[:lab.Quorum(of)]
	if err := all.compare(ctx); err != nil {
		return err
	}
	s.Decided.Found = all.describe()
	return nil
}

// clusterOf is the id of the cluster whose data a node has.
func clusterOf(places []NodeState, name string) string {
	i := slices.IndexFunc(places, func(p NodeState) bool { return p.Name == name })
	_, cluster, _ := datadir.ParseIdentity(places[i].Old)
	return cluster
}

func (s *StartMajority) Steps(e *lab.Env) ([]operation.Step, error) {
	var all, down []string
	for _, p := range s.Decided.Nodes {
		if all = append(all, p.Name); !p.Ran {
			down = append(down, p.Name)
		}
	}
	have, err := findNodes(e.Cluster, all)
	if err != nil {
		return nil, err
	}
	asleep, err := findNodes(e.Cluster, down)
	if err != nil {
		return nil, err
	}
	same := func(ctx context.Context, e *lab.Env) error {
		return lab.Each(have, func(_ int, m *lab.Node) error {
			is, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
			if err != nil {
				return err
			}
			for _, p := range s.Decided.Nodes {
				if p.Name == m.Name && p.Old != is[0] {
					return &lab.Failure{What: "data directory of " + m.Name, Want: p.Old, Got: describeIdentity(is[0])}
				}
			}
			return nil
		})
	}
	return []operation.Step{{
		Name:     "start " + joinNames(asleep),
		Details:  s.Decided.Found,
		Forecast: &operation.Forecast{Voters: len(have), Up: len(have)},
		Limit:    serverLimit,
		Before:   same,
		Do:       func(ctx context.Context, e *lab.Env) error { return startBest(ctx, e, asleep, have, s.Decided.First) },
		Verify: func(ctx context.Context, e *lab.Env) error {
			// If one member doesn't start, the others may still be enough.
			limited, cancel := e.WithTimeout(ctx, 30*time.Second)
			defer cancel()
			err := lab.Until(limited, "a majority of the members to serve", func(ctx context.Context) error {
				return etcd.ServesNow(ctx, e.Cluster, have...)
			})
			if err != nil && ctx.Err() == nil {
				err = explainNoQuorum(ctx, e, have, err)
			}
			return err
		},
		Undo: func(ctx context.Context, e *lab.Env) error {
			ran := slices.DeleteFunc(slices.Clone(have), func(m *lab.Node) bool { return slices.Contains(asleep, m) })
			return errors.Join(stopNodes(ctx, e, asleep), startNodes(ctx, e, ran))
		},
	}}, nil
}

// sortByLog sorts members by the end of their logs, the longest first.
func sortByLog(places []NodeState, logs []datadir.Log, members []string) []string {
	end := func(name string) datadir.Position {
		return logs[slices.IndexFunc(places, func(p NodeState) bool { return p.Name == name })].End
	}
	out := slices.Clone(members)
	slices.SortStableFunc(out, func(a, b string) int { return compareEnds(end(a), end(b)) })
	return out
}

// compareEnds orders logs by their ends, the longest first.
func compareEnds(a, b datadir.Position) int {
	return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index))
}

// hashLimit is how long a member that starts waits for the hash of each other one, if it has the initial check for
// corruption, as with kubeadm. Members that start together don't answer each other.
const hashLimit = 7 * time.Second

// startBest starts a quorum of the members with the longest logs, and the others once it serves. So the
// longest log wins the election. The last acknowledged write may be only there, and not yet known to be
// committed. A member whose disk was replaced by an older one could vote for another leader.
func startBest(ctx context.Context, e *lab.Env, asleep, all []*lab.Node, first []string) error {
	datadir.ExpectStored(ctx, e.Cluster, all...)
	if len(first) == 0 || len(first) == len(all) { // none: as journals of older versions say
		return startNodes(ctx, e, asleep)
	}
	best, err := findNodes(e.Cluster, first)
	if err != nil {
		return err
	}
	rest := slices.DeleteFunc(slices.Clone(all), func(m *lab.Node) bool { return slices.Contains(best, m) })
	if err := stopNodes(ctx, e, rest); err != nil {
		return err
	}
	if err := startNodes(ctx, e, best); err != nil {
		return errors.Join(err, startNodes(ctx, e, rest))
	}
	limited, cancel := e.WithTimeout(ctx, 15*time.Second+time.Duration(len(all)-1)*hashLimit)
	defer cancel()
	err = lab.Until(limited, "the members with the longest logs to serve", func(ctx context.Context) error {
		return etcd.ServesNow(ctx, e.Cluster, best...)
	})
	if err != nil {
		e.Note("", "%s. So the others are started too", err)
	}
	return startNodes(ctx, e, rest)
}
