package plan_test

import (
	"cmp"
	"errors"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/readdress"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/split"
)

// This file turns requests into the steps of the real operations, without a host.

// script is a decided request.
type script struct {
	steps   []operation.Step
	source  disk // of a restore
	losses  []string
	preview plan.Preview
	// side is set if the members rejoin afterwards, by an operation that is decided then.
	side      *plan.Side
	rejoining []operation.Step
}

func (w *world) decide(s *survey.Cluster, request plan.Request) *script {
	out := &script{}
	op, err := out.newOperation(w, &plan.Planner{Cluster: s}, request)
	if err == nil {
		out.steps, err = op.Steps(newEnv(s))
	}
	for _, step := range out.steps {
		err = cmp.Or(err, w.checkStep(step))
		if step.GivesUp != "" {
			out.losses = append(out.losses, step.GivesUp)
		}
	}
	out.preview.Refusal = cmp.Or(err, operation.Foresee(s, out.steps, false))
	out.preview.Idle = len(out.steps) == 0 && out.side == nil
	out.preview.GivesUp = len(out.losses) > 0
	return out
}

func newEnv(s *survey.Cluster) *lab.Env {
	c := &lab.Cluster{}
	for _, r := range s.Records {
		c.Nodes = append(c.Nodes, &lab.Node{Name: r.Name, Etcd: lab.Etcd{DataDir: "/data", PeerURL: r.PeerURLs[0]}})
	}
	return &lab.Env{Cluster: c}
}

// checkStep refuses what package operation refuses before the first step.
func (w *world) checkStep(step operation.Step) error {
	for _, m := range slices.Concat(step.Stops, step.Restarts) {
		if w.hosts[indexOf(m.Name)].volatile {
			return lab.Failf("a stop of %s would destroy its data", m.Name)
		}
	}
	for _, m := range step.Restarts {
		if w.hosts[indexOf(m.Name)].dispute == forcesNewCluster {
			return lab.Failf("the next start of %s would throw the others out", m.Name)
		}
	}
	return nil
}

func (s *script) newOperation(w *world, p *plan.Planner, request plan.Request) (operation.Operation, error) {
	switch named := request.Members; request.Action {
	case plan.StartMembers:
		d, err := p.Unsuspend(named)
		return &members.Unsuspend{Decided: d}, err
	case plan.ReplaceMember:
		d, err := p.Replace(named[0], named[0], request.Force)
		return &members.Replace{Decided: d}, err
	case plan.StopRemoved:
		return &split.Isolate{Stop: named}, p.CheckRemoved(named)
	case plan.AddMembers:
		p.IsChosen = request.Force
		d, err := p.Grow(request.Size, named)
		isCut := func(name string) bool { return w.hosts[indexOf(name)].cut }
		if slices.ContainsFunc(slices.Concat(named, d.Was.Members.Names()), isCut) { // the operation connects to all peers first
			err = cmp.Or(err, lab.Failf("it can't reach the members"))
		}
		return &members.Grow{Decided: d}, err
	case plan.UpdatePeerURLs:
		op := &readdress.PeerURLs{Through: request.Relisting.Through}
		for _, l := range request.Relisting.Links {
			op.Changes = append(op.Changes, readdress.PeerChange{Node: l.To, Old: l.URL, New: l.Instead})
			op.Members = append(op.Members, uint64(w.hosts[indexOf(l.To)].member))
		}
		return op, nil
	case plan.RepairMembers:
		d, err := p.Repair(named, request.Force)
		return &members.Repair{Decided: d}, err
	case plan.KeepSide:
		d, err := p.KeepSide(named)
		s.side = &d
		s.losses = d.ListLosses()
		return &split.Isolate{Stop: d.Stop, Start: d.Start}, err
	case plan.RecoverQuorum:
		return s.newQuorum(w, p, named)
	}
	return s.newRestore(w, p, request)
}

func (s *script) newQuorum(w *world, p *plan.Planner, named []string) (operation.Operation, error) {
	d, err := p.RecoverQuorum(named)
	if err != nil {
		return nil, err
	}
	if d.Salvage != nil {
		return s.newRestore(w, p, plan.Request{Action: plan.SalvageAll, Members: d.Salvage.Sources, Hosts: d.Salvage.Hosts})
	}
	op := &quorum.RecoverQuorum{}
	op.Follow(d)
	return op, nil
}

func (s *script) newRestore(w *world, p *plan.Planner, request plan.Request) (operation.Operation, error) {
	op := (&restore.Restore{From: "m1"}).For(request)
	s.source = w.snapshot
	isExact := true
	switch request.Action {
	case plan.SalvageAll:
		s.source, isExact = w.salvage(request.Members, w.snapshot)
		op.Decided.Exact = isExact
	case plan.SalvagePart:
		s.source, isExact = w.salvage(request.Members, disk{})
	}
	if !isExact {
		op.Decided.Doubts = "a WAL is torn"
	}

	snapshot := plan.Snapshot{Revision: revisionOf(s.source), Index: uint64(len(s.source.log)), Members: listMembers(s.source)}
	d, err := p.Restore(plan.RestoreRequest{Snapshot: snapshot, Hosts: op.Hosts, Force: op.Force})
	op.Follow(d)
	s.preview = plan.Preview{NeedsForce: d.Refusal != nil, Revision: snapshot.Revision, Keys: int64(len(s.source.writes()))}
	s.preview.Exact = op.Decided.Exact
	return op, cmp.Or(err, d.Refusal)
}

// rejoin decides the second part of a plan that keeps one side, as split.KeepSide does.
func (w *world) rejoin(side *plan.Side) ([]operation.Step, error) {
	s := w.survey()
	request := plan.Request{Action: plan.ReplaceMember, Members: side.Others, Force: true}
	if side.Grow {
		request = plan.Request{Action: plan.AddMembers, Members: side.Others, Size: side.Size(), Force: true}
	}
	if len(side.Rejoin) > 1 {
		request = plan.Request{Action: plan.RepairMembers, Members: side.Rejoin, Force: true}
	}
	if side.Rebuild {
		request = plan.Request{Action: plan.RecoverQuorum, Members: side.Keep}
		d, err := (&plan.Planner{Cluster: s}).RecoverQuorum(side.Keep)
		if more := side.FindUnconfirmed(d); more != "" {
			return nil, cmp.Or(err, errors.New("it would also give up "+more))
		}
	}
	second := w.decide(s, request)
	return second.steps, second.preview.Refusal
}

// assessment is what `recover` shows.
type assessment struct {
	diagnosis.Diagnosis
	plan.Advice
	scripts  map[string]*script
	hasSides bool
}

func (w *world) assess(s *survey.Cluster) assessment {
	a := assessment{scripts: map[string]*script{}}
	in := plan.Incident{Previews: map[string]plan.Preview{}}
	in.Hosts, a.Diagnosis = w.diagnose(s)
	in.Findings = a.Findings
	if w.snapshot.exists() {
		in.Snapshot = "night.db"
	}
	for a.Verdict != lab.Pass {
		a.Advice = (&plan.Planner{Cluster: s}).Recover(in)
		a.hasSides = len(s.Histories.Sides) > 0
		if a.Untried == nil {
			break
		}
		key := a.Untried.Key()
		a.scripts[key] = w.decide(s, *a.Untried)
		in.Previews[key] = a.scripts[key].preview
	}
	return a
}
