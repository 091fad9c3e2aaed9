package quorum

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/survivor"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// MajorityPart is the name of StartMajority in journals.
const MajorityPart = "start-majority"

// StartMajority starts the members that still have their data, if they are a majority.
// Then nothing is lost (FE18).
type StartMajority struct {
	Decided MajorityPlan `yaml:"-" json:",omitzero"`
}

// MajorityPlan is the plan of a StartMajority.
type MajorityPlan struct {
	Nodes []state.Node // the members to start
	First []string     `json:",omitempty"` // a quorum of those with the longest logs, see startBest
	Found []string     `json:",omitempty"` // what each has
}

func (s *StartMajority) Decide(ctx context.Context, e *lab.Env) error {
	if etcd.ServesNow(ctx, e.Cluster) == nil {
		return servesError{}
	}
	h, err := readHosts(ctx, e)
	if err != nil {
		return err
	}
	return s.decideDown(ctx, e, h)
}

// decideDown is Decide for a cluster that was just seen not to serve.
func (s *StartMajority) decideDown(ctx context.Context, e *lab.Env, h hosts) error {
	places := h.nodes
	silent := h.silent
	all := h.data
	have, of, err := state.FindMajority(e, places, all)
	if err != nil {
		return err
	}
	if len(have) == 0 {
		return lab.Failf("too few of the %d members can start with their data", of)
	}
	for _, p := range places {
		if p.Old.IsKnown() && !slices.Contains(have, p.Name) && p.Old.Cluster != clusterOf(places, have[0]) {
			return lab.Failf("%s has data from a different cluster than %s, and either may be newer", p.Name, strings.Join(have, ", "))
		}
	}
	loss := "so nothing is lost"
	if len(silent) > 0 {
		loss = "so nothing is lost unless their disks are older than that of " + strings.Join(silent, ", ")
	}
	e.Note("", "%s, %s", state.DescribeMajority(have, of), loss)
	for _, p := range places {
		if slices.Contains(have, p.Name) {
			s.Decided.Nodes = append(s.Decided.Nodes, p)
		}
	}
	s.Decided.First = sortByLog(places, all.ByNode(e), have)[:lab.Quorum(of)]
	if err := all.Compare(ctx); err != nil {
		return err
	}
	s.Decided.Found = all.Describe()
	return nil
}

// clusterOf is the id of the cluster whose data a node has.
func clusterOf(places []state.Node, name string) string {
	i := slices.IndexFunc(places, func(p state.Node) bool { return p.Name == name })
	return places[i].Old.Cluster
}

func (s *StartMajority) Steps(e *lab.Env) ([]operation.Step, error) {
	var all, down []string
	for _, p := range s.Decided.Nodes {
		if all = append(all, p.Name); !p.Ran {
			down = append(down, p.Name)
		}
	}
	have, err := control.FindNodes(e.Cluster, all)
	if err != nil {
		return nil, err
	}
	asleep, err := control.FindNodes(e.Cluster, down)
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
					return &lab.Failure{What: "data directory of " + m.Name, Want: p.Old.String(), Got: is[0].String()}
				}
			}
			return nil
		})
	}
	return []operation.Step{{
		Name:     "start " + control.JoinNames(asleep),
		Details:  s.Decided.Found,
		Restarts: have,
		Forecast: &operation.Forecast{Voters: len(have), Up: len(have)},
		Limit:    control.ServerLimit,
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
			return errors.Join(control.Stop(ctx, e, asleep), control.Start(ctx, e, ran))
		},
	}}, nil
}

// sortByLog sorts members by the end of their logs, the longest first.
func sortByLog(places []state.Node, logs []datadir.Log, members []string) []string {
	end := func(name string) datadir.Position {
		return logs[slices.IndexFunc(places, func(p state.Node) bool { return p.Name == name })].End
	}
	out := slices.Clone(members)
	slices.SortStableFunc(out, func(a, b string) int { return survivor.CompareEnds(end(a), end(b)) })
	return out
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
		return control.Start(ctx, e, asleep)
	}
	best, err := control.FindNodes(e.Cluster, first)
	if err != nil {
		return err
	}
	rest := slices.DeleteFunc(slices.Clone(all), func(m *lab.Node) bool { return slices.Contains(best, m) })
	if err := control.Stop(ctx, e, rest); err != nil {
		return err
	}
	if err := control.Start(ctx, e, best); err != nil {
		return errors.Join(err, control.Start(ctx, e, rest))
	}
	limited, cancel := e.WithTimeout(ctx, 15*time.Second+time.Duration(len(all)-1)*hashLimit)
	defer cancel()
	err = lab.Until(limited, "the members with the longest logs to serve", func(ctx context.Context) error {
		return etcd.ServesNow(ctx, e.Cluster, best...)
	})
	if err != nil {
		e.Note("", "%s. Starting the others too", err)
	}
	return control.Start(ctx, e, rest)
}
