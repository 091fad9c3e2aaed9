// Package move has the operation `switch`, which moves a cluster to other hosts.
package move

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Switch moves a cluster to other hosts. There are two methods.
//
// With stretch, one host joins, one member leaves, and so on. Writes pause only while the leader moves,
// watches continue, and it stays the same cluster.
//
// With snapshot, all clients are disconnected, a snapshot is saved, and the other
// hosts continue from it as a new cluster. It is for hosts that don't trust or reach
// each other. See freeze.go.
//
// To move back, switch again. The data on the old hosts is never used again.
//
// API servers of Kubernetes that use the member of their own node go on without a restart:
// a gateway takes over its port. So a switch moves etcd out of a control plane, and back.
type Switch struct {
	To      []string      `need:"yes" doc:"nodes to move the cluster to"`
	Method  string        `default:"stretch" oneof:"stretch snapshot" doc:"stretch (member by member, writes go on) or snapshot (writes stop, then the new members start from a snapshot)"`
	CatchUp time.Duration `yaml:"catch-up" default:"5m" doc:"method stretch: time limit for each new member to catch up; a large database adds 1s per 5MiB"`
	Still   time.Duration `default:"1s" doc:"method snapshot: how long revisions must stay unchanged before the snapshot"`
	Force   bool          `doc:"method stretch: continue even if a departing member has key changes that no other member has"`
	Bump    bool          `doc:"method snapshot: bump the revision and cancel old watches"`
	Direct  bool          `doc:"restart the Kubernetes API servers one by one, so that they list the new members (default: a gateway on their nodes forwards to them, without a restart; not for existing clusters)"`

	Decided SwitchPlan `yaml:"-"`
}

// SwitchPlan is the plan of a Switch.
type SwitchPlan struct {
	Was         state.Cluster
	Join, Leave []string         // nodes, in order; the leader leaves last
	Only        []state.OnlyCopy `json:",omitempty"` // method stretch: what only members have that leave
	Servers     []ServerPlan     `json:",omitempty"` // API servers that are restarted
	Source      string           `json:",omitempty"` // method snapshot: the node that the snapshot is saved from
	Restore     restore.Plan     `json:",omitzero"`  // method snapshot: without Content, which is read later
}

// bySnapshot is the method of a Switch that doesn't stretch the cluster.
const bySnapshot = "snapshot"

func (s *Switch) Valid() error {
	for i, name := range s.To {
		if slices.Contains(s.To[:i], name) {
			return lab.KeyErrorf("{to}: %s is given twice", name)
		}
	}
	if s.Bump && s.Method != bySnapshot {
		return lab.KeyErrorf("{bump}: requires method snapshot, because method stretch never changes revisions")
	}
	return nil
}

func (s *Switch) Decide(ctx context.Context, e *lab.Env, reader *survey.Reader) error {
	was, err := decide.Membership(ctx, reader, plan.ToMoveData)
	if err != nil {
		return err
	}
	for _, x := range was.Members {
		if x.Down {
			return lab.Failf("%s does not answer, but a switch needs all members. Start, replace or remove it first", x.Name)
		}
	}
	var join, leave []string
	for _, name := range s.To {
		if _, err := e.Node(name); err != nil {
			return err
		}
		if _, in := was.Members.Find(name); !in {
			join = append(join, name)
		}
	}
	for _, x := range was.Members {
		if !slices.Contains(s.To, x.Name) {
			leave = append(leave, x.Name)
		}
	}
	if len(join)+len(leave) == 0 {
		e.Note("", "the cluster is already on %s: nothing to do", strings.Join(was.Members.Names(), ", "))
		return nil
	}
	if len(join) == 0 {
		return lab.Failf("%s are already members. Use `%s` to remove the others", strings.Join(s.To, ", "), lab.StepCommand("member", "shrink"))
	}
	if err := checkJoining(ctx, reader, was, join); err != nil {
		return err
	}
	was.SortForChange(leave)
	d := SwitchPlan{Was: was, Join: join, Leave: leave}
	if d.Servers, err = s.decideServers(ctx, e); err != nil {
		return err
	}
	if s.Method == bySnapshot {
		if len(d.Servers) > 0 {
			return lab.Failf("the API servers list the members directly, and would have to be restarted. Use method stretch")
		}
		err = s.decideFreeze(ctx, e, reader, &d)
	} else if err = was.CheckPeers(ctx, e, join); err == nil {
		// The new members get the data of the leader, also if it leaves.
		others := slices.DeleteFunc(slices.Clone(leave), func(name string) bool { return name == was.Leader })
		d.Only, err = s.checkLeaving(ctx, reader, was, others)
	}
	if err == nil {
		s.Decided = d
	}
	return err
}

func checkJoining(ctx context.Context, reader *survey.Reader, was state.Cluster, join []string) error {
	if err := decide.Check(ctx, reader, func(p *plan.Planner) error { return p.CheckJoining(was, join) }); err != nil {
		return err
	}
	demands := members.DemandNewHosts(reader, was, join)
	for r, demand := range demands {
		demand.Peers = nil // Only one of the methods needs their trust, and CheckPeers says that.
		demands[r] = demand
	}
	return decide.CheckNeeds(ctx, reader, demands)
}

func (s *Switch) checkLeaving(ctx context.Context, reader *survey.Reader, was state.Cluster, leave []string) ([]state.OnlyCopy, error) {
	only, err := decide.With(ctx, reader, func(p *plan.Planner) ([]state.OnlyCopy, error) {
		return p.CheckOnlyCopies(was, leave, was.Leader, s.Force)
	})
	if err != nil {
		return nil, err
	}
	return only, decide.CheckLeaving(ctx, reader, leave, only)
}

func (s *Switch) Steps(e *lab.Env) ([]operation.Step, error) {
	if s.Method == bySnapshot {
		return s.freezeSteps(e)
	}
	d := s.Decided
	c := members.NewStepBuilder(e, d.Was, s.CatchUp)
	c.Only = d.Only
	c.Leaving = d.Leave
	if e.Spec.Kube.ControlPlanes > 0 {
		return s.moveServersAlong(c)
	}
	heir := ""
	for i := range max(len(d.Join), len(d.Leave)) {
		if i < len(d.Join) {
			c.JoinMember(d.Join[i])
			heir = d.Join[i]
		}
		if i < len(d.Leave) {
			if d.Leave[i] == d.Was.Leader {
				c.HandOverLeadership(d.Leave[i], heir)
			}
			c.RetireMember(d.Leave[i], heir)
		}
	}
	return c.Finish()
}

// moveServersAlong are the steps for a cluster with API servers. All new members join
// first, so that each API server changes its member only once.
func (s *Switch) moveServersAlong(c *members.StepBuilder) ([]operation.Step, error) {
	d := s.Decided
	for _, name := range d.Join {
		c.JoinMember(name)
	}
	heir := d.Join[0]
	if slices.Contains(d.Leave, d.Was.Leader) {
		c.HandOverLeadership(d.Was.Leader, heir)
	}
	changeServers(c, d.Servers)
	for _, name := range d.Leave {
		c.RetireMember(name, heir)
	}
	return c.Finish()
}
