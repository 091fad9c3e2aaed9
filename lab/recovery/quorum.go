package recovery

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/operation"
)

// RecoverQuorum recovers a cluster that lost its quorum, and loses as little data as
// possible. If a majority of the members still have their data, it starts them, and
// nothing is lost. Otherwise it saves the data of the best member and restores that as a new
// cluster.
//
// Each part is an operation of its own. If etcdrill is killed between two of them, run
// RecoverQuorum again.
type RecoverQuorum struct {
	Member lab.Selector `doc:"member whose data to keep; needed only if members have different histories"`

	next operation.Operation // the first part, for the plan
}

func (q *RecoverQuorum) Perform(ctx context.Context, e *lab.Env, o operation.Options) error {
	if err := refuseMoved(ctx, e.Cluster); err != nil {
		return err
	}
	if !namesMember(q.Member) {
		err := operation.Run(ctx, e, "start-majority", &StartMajority{}, o)
		if err == nil || ctx.Err() != nil || operation.WasCut(err) {
			return err
		}
		if open, oerr := operation.Unfinished(e.Cluster); oerr != nil || open != nil {
			return errors.Join(err, oerr)
		}
		if serves(err) {
			return err
		}
		e.Note("", "no majority of the members can be started (%s). So etcdrill restores the data of one member", err)
	}
	s := &SaveSurvivor{Member: q.Member}
	if err := operation.Run(ctx, e, saveSurvivor, s, o); err != nil {
		return err
	}
	// LoseSecrets: this is the cluster's own data, so its Secrets are as readable as before.
	return operation.Run(ctx, e, "restore", &Restore{From: s.Decided.Survivor, File: s.Decided.File, Force: true, LoseSecrets: true}, o)
}

// Decide finds out which part would be the first one.
func (q *RecoverQuorum) Decide(ctx context.Context, e *lab.Env) error {
	if err := refuseMoved(ctx, e.Cluster); err != nil {
		return err
	}
	if !namesMember(q.Member) {
		q.next = &StartMajority{}
		err := q.next.Decide(ctx, e)
		if err == nil || lab.VerdictOf(err) != lab.Fail || serves(err) {
			return err
		}
		e.Note("", "no majority of the members can be started: %s", err)
	}
	q.next = &SaveSurvivor{Member: q.Member}
	return q.next.Decide(ctx, e)
}

func (q *RecoverQuorum) Steps(e *lab.Env) ([]operation.Step, error) {
	steps, err := q.next.Steps(e)
	if s, ok := q.next.(*SaveSurvivor); ok && err == nil {
		steps = append(steps, operation.Step{Name: "restore the data of " + s.Decided.Survivor + " on all members, as a new cluster"})
	}
	return steps, err
}

// serves tells whether an operation was refused because the cluster has a quorum.
func serves(err error) bool {
	var f *lab.Failure
	return errors.As(err, &f) && f.What == alreadyServes
}

const alreadyServes = "the cluster serves, so it has a quorum"

// inspectNodes reads the state of all nodes. It skips hosts that can't be reached.
func inspectNodes(ctx context.Context, e *lab.Env) ([]NodeState, error) {
	places := make([]NodeState, len(e.Nodes))
	err := lab.Each(e.Nodes, func(i int, m *lab.Node) error {
		p, err := inspectNode(ctx, m)
		if lab.VerdictOf(err) == lab.Fail {
			return err
		}
		if err != nil {
			e.Note(p.Name, "can't be reached: %s", err)
			p.Away = true
		}
		places[i] = p
		return nil
	})
	return places, errors.Join(err, ctx.Err())
}

// findMajority finds the nodes that have the data of more than half of the voting members
// of one cluster; of is the number of voting members. That number comes from the longest
// log, because a configuration only lists the members of the time when its member joined.
//
// It returns a *lab.Failure if these could elect a leader that lacks writes which another
// member knows to be committed. Their disks must be from an earlier time then.
func findMajority(ctx context.Context, e *lab.Env, places []NodeState) (have []string, of int, logs []etcd.Log, err error) {
	logs = make([]etcd.Log, len(places))
	lab.Each(e.Nodes, func(i int, m *lab.Node) (err error) {
		if places[i].Old == "" {
			return nil
		}
		if logs[i], err = etcd.ReadStoredLog(ctx, m); err != nil {
			e.Note(m.Name, "can't read its log: %s", err)
		}
		return nil
	})
	groups, last := map[string][]string{}, map[string]etcd.Log{}
	for i, p := range places {
		if _, cluster, ok := etcd.ParseIdentity(p.Old); ok && (last[cluster].End == etcd.Position{} || last[cluster].End.Behind(logs[i].End)) {
			last[cluster] = logs[i]
		}
	}
	for i, p := range places {
		member, cluster, _ := etcd.ParseIdentity(p.Old)
		for _, id := range last[cluster].Voters {
			if etcd.HexID(id) == member && len(logs[i].Voters) > 0 {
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
	if err := ctx.Err(); err != nil {
		return nil, of, nil, err
	}
	return have, of, logs, verifyCommitted(places, logs, have, of)
}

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
	quick, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if etcd.Serves(quick, e.Cluster) == nil {
		return lab.Failf(alreadyServes)
	}
	places, err := inspectNodes(ctx, e)
	if err != nil {
		return err
	}
	have, of, logs, err := findMajority(ctx, e, places)
	if err != nil {
		return err
	}
	if len(have) == 0 {
		return lab.Failf("less than half of the %d members have their data", of)
	}
	for _, p := range places {
		if _, cluster, ok := etcd.ParseIdentity(p.Old); ok && !slices.Contains(have, p.Name) && cluster != clusterOf(places, have[0]) {
			return lab.Failf("%s has data of another cluster than %s, and either may be newer", p.Name, strings.Join(have, ", "))
		}
	}
	e.Note("", "%s still have their data. They are a majority of the %d members, so nothing is lost", strings.Join(have, ", "), of)
	for _, p := range places {
		if slices.Contains(have, p.Name) {
			s.Decided.Nodes = append(s.Decided.Nodes, p)
		}
	}
	s.Decided.First = sortByLog(places, logs, have)[:lab.Quorum(of)]
	var all survey
	for i, p := range places {
		if p.Old != "" {
			all.nodes, all.logs = append(all.nodes, e.Nodes[i]), append(all.logs, logs[i])
		}
	}
	if all.has, err = etcd.CompareLogs(ctx, all.nodes, all.logs); err != nil {
		return err
	}
	s.Decided.Found = all.describe(ctx)
	return nil
}

// clusterOf is the id of the cluster whose data a node has.
func clusterOf(places []NodeState, name string) string {
	i := slices.IndexFunc(places, func(p NodeState) bool { return p.Name == name })
	_, cluster, _ := etcd.ParseIdentity(places[i].Old)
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
			is, err := etcd.StoredIdentities(ctx, m, m.Etcd.DataDir)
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
			ctx, cancel := e.WithTimeout(ctx, 30*time.Second)
			defer cancel()
			return lab.Until(ctx, "a majority of the members to serve", func(ctx context.Context) error {
				quick, cancel := context.WithTimeout(ctx, 2*time.Second)
				defer cancel()
				return etcd.Serves(quick, e.Cluster, have...)
			})
		},
		Undo: func(ctx context.Context, e *lab.Env) error {
			ran := slices.DeleteFunc(slices.Clone(have), func(m *lab.Node) bool { return slices.Contains(asleep, m) })
			return errors.Join(stopNodes(ctx, e, asleep), startNodes(ctx, e, ran))
		},
	}}, nil
}

// sortByLog sorts members by the end of their logs, the longest first.
func sortByLog(places []NodeState, logs []etcd.Log, members []string) []string {
	end := func(name string) etcd.Position {
		return logs[slices.IndexFunc(places, func(p NodeState) bool { return p.Name == name })].End
	}
	out := slices.Clone(members)
	slices.SortStableFunc(out, func(a, b string) int {
		switch {
		case end(b).Behind(end(a)):
			return -1
		case end(a).Behind(end(b)):
			return 1
		}
		return 0
	})
	return out
}

// hashLimit is how long a member that starts waits for the hash of each other one, if it has the initial check for
// corruption, as with kubeadm. Members that start together don't answer each other.
const hashLimit = 7 * time.Second

// startBest starts a quorum of the members with the longest logs, and the others once it serves. So the
// longest log wins the election. The last acknowledged write may be only there, and not yet known to be
// committed. A member whose disk was replaced by an older one could vote for another leader.
func startBest(ctx context.Context, e *lab.Env, asleep, all []*lab.Node, first []string) error {
	etcd.ExpectStored(ctx, e.Cluster, all...)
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
		quick, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		return etcd.Serves(quick, e.Cluster, best...)
	})
	if err != nil {
		e.Note("", "%s. So the others are started too", err)
	}
	return startNodes(ctx, e, rest)
}

// saveSurvivor is the name of SaveSurvivor in journals.
const saveSurvivor = "save-survivor"

// SaveSurvivor saves a snapshot of the member whose data loses nothing that another one has
// committed, for a cluster without quorum.
//
// The member is stopped meanwhile: a snapshot of a running one (FE31) lacks what it doesn't
// know to be committed. Its data is copied, and an etcd is started on the copy as a cluster of
// its own. It listens only on sockets in its directory, because other members must not reach
// it (FE18).
type SaveSurvivor struct {
	Member lab.Selector // the survivor (default: the best one, see etcd.FindSurvivor)

	Decided SurvivorPlan `yaml:"-" json:",omitzero"`
}

// SurvivorPlan is the plan of a SaveSurvivor.
type SurvivorPlan struct {
	Survivor string // name of the node
	Old      string // the identity in its data
	Live     bool   // it runs meanwhile, as journals of older versions say
	Stop     bool   // it runs, and is stopped meanwhile
	End      etcd.Position
	Tail     []string // entries of its log that may not have been committed
	// Found says what each member has, and Only what is lost with the others.
	Found []string   `json:",omitempty"`
	Only  []OnlyCopy `json:",omitempty"`
	Token string
	File  string // the snapshot, in the lab's directory on that node
}

func (s *SaveSurvivor) Decide(ctx context.Context, e *lab.Env) error {
	quick, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if etcd.Serves(quick, e.Cluster) == nil {
		return lab.Failf("the cluster serves. Save a snapshot of it instead")
	}
	places, err := inspectNodes(ctx, e)
	if err != nil {
		return err
	}
	var have []*lab.Node
	var away []string
	for i, p := range places {
		if p.Old != "" {
			have = append(have, e.Nodes[i])
		}
		if p.Away {
			away = append(away, p.Name)
		}
	}
	if len(have) == 0 && len(away) > 0 {
		return fmt.Errorf("it is not known whether a member has its data, because %s can't be reached", strings.Join(away, ", "))
	}
	all, err := surveyData(ctx, e, have)
	if err != nil {
		return err
	}
	best, complete := etcd.FindSurvivor(all.logs, all.has)
	if best < 0 {
		return lab.Failf("no member has its data any more. `restore` a snapshot or a backup")
	}
	found := all.describe(ctx)
	if namesMember(s.Member) {
		m, err := resolveNode(ctx, e, s.Member)
		if err != nil {
			return err
		}
		if best = slices.Index(have, m); best < 0 {
			return lab.Failf("%s has no data", m.Name)
		}
	} else if !complete {
		return lab.Failf("the members have different histories. %s. Name the member whose data to keep (`member`). The data of the others stays on their hosts", strings.Join(found, ". "))
	}
	survivor := have[best]
	why := "It has all committed changes that the others have"
	switch {
	case namesMember(s.Member):
		why = "`member` names it"
	case len(have) == 1:
		why = "No other member has data"
		if len(away) > 0 {
			why = fmt.Sprintf("It is the only one with data that can be reached. %s may have more", strings.Join(away, ", "))
		}
	}
	found = append(found, fmt.Sprintf("The cluster continues with the data of %s. %s", survivor.Name, why))
	e.Note("", "%s", found[len(found)-1])
	for _, p := range places {
		if p.Name == survivor.Name {
			s.Decided = SurvivorPlan{Survivor: p.Name, Old: p.Old, Stop: p.Ran, End: all.logs[best].End, Found: found, Only: all.findLost(best)}
		}
	}
	for _, entry := range all.logs[best].Tail {
		s.Decided.Tail = append(s.Decided.Tail, fmt.Sprintf("keep entry %d, which may not have been promised to a client: %s", entry.Index, entry.What))
	}
	s.Decided.Token = etcd.NewToken()
	s.Decided.File = "survivor-" + s.Decided.Token + ".snapshot"
	return nil
}

func (s *SaveSurvivor) Steps(e *lab.Env) ([]operation.Step, error) {
	d := s.Decided
	m, err := e.Node(d.Survivor)
	if err != nil {
		return nil, err
	}
	file := path.Join(m.Host.Dir(), d.File)
	limit := 10 * time.Minute
	save := operation.Step{
		Name:    "save the data of " + m.Name,
		Details: slices.Concat(d.Found, d.Tail),
		Limit:   limit,
		Before: func(ctx context.Context, e *lab.Env) error {
			is, err := etcd.StoredIdentities(ctx, m, m.Etcd.DataDir)
			if err == nil && is[0] != d.Old {
				err = &lab.Failure{What: "data directory of " + m.Name, Want: d.Old, Got: describeIdentity(is[0])}
			}
			return err
		},
		Do: func(ctx context.Context, e *lab.Env) error {
			return etcd.SaveSurvivor(ctx, e, m, file, limit)
		},
		Verify: func(ctx context.Context, e *lab.Env) error {
			c, err := readRemoteContent(ctx, m.Host, file, d.File)
			if err == nil {
				e.Note(m.Name, "saved %s at revision %d in %s", lab.Counted(int(c.Keys), "key"), c.Revision, d.File)
			}
			return err
		},
		Undo: func(ctx context.Context, e *lab.Env) error {
			return etcd.RemoveSurvivor(ctx, e, m, file)
		},
	}
	if !d.Stop {
		return []operation.Step{save}, nil
	}
	node := []*lab.Node{m}
	stop := func(ctx context.Context, e *lab.Env) error { return stopNodes(ctx, e, node) }
	start := func(ctx context.Context, e *lab.Env) error { return startNodes(ctx, e, node) }
	return []operation.Step{
		{Name: "stop " + m.Name, Do: stop, Undo: start, Verify: func(ctx context.Context, _ *lab.Env) error { return verifyStopped(ctx, node) }},
		save,
		{Name: "start " + m.Name + " again", Do: start, Undo: stop},
	}, nil
}
