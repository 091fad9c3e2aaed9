// Package members has the operations that change one member at a time, while the cluster serves.
package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// StepBuilder builds the steps of a change. It knows the member list after each step,
// with which the next one begins.
type StepBuilder struct {
	Env     *lab.Env
	Was     state.Cluster
	Members state.MemberList
	Leaving []string         // members that leave sooner or later
	Named   []string         // nodes whose API server names the new members, so it needs no gateway
	Only    []state.OnlyCopy // what the plan shows at the removal of a member
	catchUp time.Duration    // limit for a learner to catch up
	steps   []operation.Step
	err     error
}

func NewStepBuilder(e *lab.Env, was state.Cluster, catchUp time.Duration) *StepBuilder {
	if catchUp == 0 {
		catchUp = control.LargeDataLimit
	}
	return &StepBuilder{Env: e, Was: was, Members: was.Members, catchUp: catchUp}
}

// Finish returns the steps, with a last one that verifies the cluster.
func (c *StepBuilder) Finish() ([]operation.Step, error) {
	if c.err != nil || len(c.steps) == 0 {
		return nil, c.err
	}
	now := c.Members
	c.AddStep(operation.Step{
		Name:  verifyCluster,
		Limit: kube.RestartLimit,
		Do:    func(ctx context.Context, e *lab.Env) error { return connectServers(ctx, e, now) },
		Undo:  func(ctx context.Context, e *lab.Env) error { return connectServers(ctx, e, c.Was.Members) },
		Verify: func(ctx context.Context, e *lab.Env) error {
			if err := c.Was.CheckMembers(ctx, e, now); err != nil {
				return err
			}
			booting, cancel := e.WithTimeout(ctx, control.BootLimit)
			defer cancel()
			if err := state.WaitForMembers(booting, e, now); err != nil {
				return err
			}
			return state.VerifyEqualData(ctx, e, now)
		},
	})
	return c.steps, c.err
}

// verifyCluster is the step that finish adds.
const verifyCluster = "verify the cluster"

// FinishAndClean is finish with one more step, which deletes what only a rollback needs.
// noReturn says why there is no rollback then.
func (c *StepBuilder) FinishAndClean(noReturn string, clean func(context.Context, *lab.Env) error) ([]operation.Step, error) {
	steps, err := c.Finish()
	if err != nil {
		return nil, err
	}
	err = operation.Extend(steps, verifyCluster, operation.Step{NoReturn: noReturn})
	return append(steps, operation.Step{Name: control.CleanUp, Do: clean}), err
}

// EndWayBack forbids a rollback once a step is done.
func (c *StepBuilder) EndWayBack(step, why string) {
	c.err = errors.Join(c.err, operation.Extend(c.steps, step, operation.Step{NoReturn: why}))
}

func (c *StepBuilder) FindNode(name string) *lab.Node {
	m, err := c.Env.Node(name)
	if err != nil {
		c.err = errors.Join(c.err, err)
		return &lab.Node{Name: name}
	}
	return m
}

// AddStep appends a step.
func (c *StepBuilder) AddStep(s operation.Step) { c.steps = append(c.steps, s) }

// on returns acts on one member.
func on(name string, verbs ...lab.Verb) (acts []lab.Act) {
	for _, verb := range verbs {
		acts = append(acts, lab.NewAct(verb, name))
	}
	return acts
}

// JoinMember makes a node a voting member. It keeps old files of the node, adds it as
// a learner, starts it with an empty directory, and promotes it once it is close to
// the leader. A learner doesn't count for the quorum.
//
// A voting member can't become a learner again. So the undo of the promotion removes
// it, and the undos of the steps before find nothing to do.
func (c *StepBuilder) JoinMember(name string) {
	m := c.FindNode(name)
	if why := explainRefusal(c.Env.Cluster, c.Members); why != "" {
		c.err = errors.Join(c.err, lab.Failf("%s can't join: %s. Start the members that are down. "+
			"If they are lost, `%s` to %d members removes them, and then `%s` adds new ones",
			name, why, lab.StepCommand("member", "shrink"), c.Members.Forecast().Up, lab.StepCommand("member", "grow")))
	}
	c.listPeerURLs()
	was := c.Members
	c.AddStep(operation.Step{
		Name: "clear " + name,
		Acts: on(name, lab.VerbSetAside),
		Before: func(ctx context.Context, e *lab.Env) error {
			if err := c.Was.CheckMembers(ctx, e, was); err != nil {
				return err
			}
			st, err := m.Etcd.State(ctx)
			if err == nil && st.Running {
				err = lab.Failf("%s is already running etcd (pid %d)", name, st.PID)
			}
			return err
		},
		Do:     func(ctx context.Context, e *lab.Env) error { return c.clear(ctx, e, m) },
		Verify: func(ctx context.Context, e *lab.Env) error { return verifyCleared(ctx, m) },
		Undo:   func(ctx context.Context, e *lab.Env) error { return c.moveBack(ctx, e, m, control.Before) },
	})
	c.Members = c.Members.WithMember(state.Member{Name: name, Learner: true})
	learner := c.Members
	c.AddStep(operation.Step{
		Name:   "add " + name + " as a learner",
		Acts:   on(name, lab.VerbAddLearner),
		Before: func(ctx context.Context, e *lab.Env) error { return c.Was.CheckMembers(ctx, e, was, learner) },
		Do: func(ctx context.Context, e *lab.Env) error {
			return etcd.AddMember(ctx, e, m, settings.OuterPeerURL(m), true)
		},
		Verify: func(ctx context.Context, e *lab.Env) error { return c.Was.CheckMembers(ctx, e, learner) },
		Undo:   func(ctx context.Context, e *lab.Env) error { return c.removeJoined(ctx, e, m) },
	})
	c.AddStep(operation.Step{
		Name:   "start " + name,
		Acts:   on(name, lab.VerbStart),
		Before: func(ctx context.Context, e *lab.Env) error { return c.Was.CheckMembers(ctx, e, learner) },
		Edits:  func(ctx context.Context, _ *lab.Env) ([]string, error) { return etcd.PreviewJoin(ctx, m) },
		Do:     func(ctx context.Context, e *lab.Env) error { return etcd.JoinMember(ctx, e, m) },
		Undo: func(ctx context.Context, e *lab.Env) error {
			if err := etcd.Stop(ctx, e, m); err != nil {
				return err
			}
			if err := c.moveAside(ctx, e, m, control.Undone); err != nil {
				return err
			}
			return errors.Join(verifyCleared(ctx, m), connectServers(ctx, e, c.Was.Members))
		},
	})
	c.Members = c.Members.WithMember(state.Member{Name: name})
	voter := c.Members
	c.AddStep(operation.Step{
		Name:   "promote " + name,
		Acts:   on(name, lab.VerbPromote),
		Limit:  c.catchUp,
		Before: func(ctx context.Context, e *lab.Env) error { return c.Was.CheckMembers(ctx, e, learner, voter) },
		Do: func(ctx context.Context, e *lab.Env) error {
			if err := promote(ctx, e, m); err != nil {
				return err
			}
			return endOwnAlarm(ctx, e, m)
		},
		Verify: func(ctx context.Context, e *lab.Env) error { return c.Was.CheckMembers(ctx, e, voter) },
		Undo: func(ctx context.Context, e *lab.Env) error {
			_, l, err := survey.ReadMembership(ctx, e)
			if err != nil {
				return err
			}
			if x, ok := l.Of(m); !ok || x.Learner {
				return nil // it was not promoted, so the undos of the steps before remove it
			}
			return c.removeJoined(ctx, e, m)
		},
	})
}

// endOwnAlarm ends a NOSPACE alarm that a new member alone has raised. If the cluster was full some
// time ago, the new member applies the writes of that time too, and reaches its quota (FE63).
func endOwnAlarm(ctx context.Context, e *lab.Env, m *lab.Node) error {
	_, l, err := survey.ReadMembership(ctx, e)
	if err != nil {
		return err
	}
	x, _ := l.Of(m)
	// That request also makes it apply its whole log.
	alarms, err := etcd.Alarms(ctx, e, m)
	own := []string{"NOSPACE of " + x.HexID()}
	// The alarm may also come with the next write. And a defragmentation frees nothing while it still compacts.
	const most = 5
	for n := 0; err == nil && n < most && (n == 0 && slices.Equal(alarms, own) || isBloated(e.Look(ctx), m.Name)); n++ {
		e.Note(m.Name, "applied writes from before space was freed. Defragmenting it")
		if err = etcd.Defrag(ctx, e, m); err == nil {
			alarms, err = etcd.Alarms(ctx, e, m)
		}
	}
	if err != nil || !slices.Equal(alarms, own) {
		return err
	}
	e.Note(m.Name, "raised a NOSPACE alarm because of these writes. Disarming it")
	return etcd.Disarm(ctx, e, m)
}

// isBloated tells whether a member's database is clearly larger than the leader's.
func isBloated(look []lab.Status, name string) bool {
	own, _ := lab.FindStatus(look, name)
	leader, found := lab.FindLeader(look)
	return found && own.DBSize > leader.DBSize*5/4+1<<20
}

// removeJoined removes a member that the operation has added. It never removes an older
// member.
func (c *StepBuilder) removeJoined(ctx context.Context, e *lab.Env, m *lab.Node) error {
	up, l, err := survey.ReadMembership(ctx, e)
	if err != nil {
		return err
	}
	x, ok := l.Of(m)
	if !ok || slices.ContainsFunc(c.Was.Members, func(o state.Member) bool { return o.ID == x.HexID() }) {
		return nil
	}
	if !x.Learner {
		to, err := c.findSuccessor(up, l, m)
		if err != nil {
			return err
		}
		if err := moveLeadership(ctx, e, m, to); err != nil {
			return err
		}
	}
	return etcd.RemoveMember(ctx, e, m, x.ID)
}

// findSuccessor finds a voting member that can lead in the place of another. It
// prefers one that is older than the operation.
func (c *StepBuilder) findSuccessor(up []*lab.Node, l etcd.Membership, not *lab.Node) (*lab.Node, error) {
	var others []*lab.Node
	for _, m := range up {
		if x, ok := l.Of(m); !ok || x.Learner || m == not {
			continue
		}
		if _, old := c.Was.Members.Find(m.Name); old {
			return m, nil
		}
		others = append(others, m)
	}
	if len(others) == 0 {
		return nil, lab.Failf("no voting member other than %s answers, so none can take over as leader", not.Name)
	}
	return others[0], nil
}

// withLeader makes a function of a step from one that works through one member.
func withLeader(do func(ctx context.Context, e *lab.Env, m *lab.Node) error) func(ctx context.Context, e *lab.Env) error {
	return func(ctx context.Context, e *lab.Env) error {
		m, _, err := etcd.WaitForLeader(ctx, e, e.Spec.Long(control.AgreeWithin))
		if err != nil {
			return err
		}
		return do(ctx, e, m)
	}
}

// moveLeadership moves leadership from m to another member, if m leads.
func moveLeadership(ctx context.Context, e *lab.Env, m, to *lab.Node) error {
	now, _, err := etcd.WaitForLeader(ctx, e, e.Spec.Long(control.AgreeWithin))
	if err != nil || now != m {
		return err
	}
	return etcd.MoveLeader(ctx, e, to)
}

// HandOverLeadership moves leadership away from a member that is stopped or removed next.
// There is no undo, because any voting member may lead.
func (c *StepBuilder) HandOverLeadership(from, to string) {
	m, heir, now := c.FindNode(from), c.FindNode(to), c.Members
	c.AddStep(operation.Step{
		Name:   fmt.Sprintf("move leadership from %s to %s", from, to),
		Before: func(ctx context.Context, e *lab.Env) error { return c.Was.CheckMembers(ctx, e, now) },
		Do:     func(ctx context.Context, e *lab.Env) error { return moveLeadership(ctx, e, m, heir) },
		Verify: func(ctx context.Context, e *lab.Env) error {
			now, _, err := etcd.WaitForLeader(ctx, e, e.Spec.Long(control.AgreeWithin))
			if err == nil && now == m {
				err = &lab.Failure{What: "leader", Want: "not " + from, Got: from}
			}
			return err
		},
	})
}

// HandOverIfLeader is HandOverLeadership to any member that answers, if this one has led when the operation was planned.
func (c *StepBuilder) HandOverIfLeader(name string) {
	if heir := c.Was.FindHeir(name); heir != "" && name == c.Was.Leader {
		c.HandOverLeadership(name, heir)
	}
}

// removeMember removes a member by its id in the plan. heir gets leadership if the member
// leads. The undo lets the member join again with an empty directory, unless it was down.
func (c *StepBuilder) removeMember(name, heir string) {
	m, to, was := c.FindNode(name), c.FindNode(heir), c.Members
	x, _ := was.Find(name)
	id, err := strconv.ParseUint(x.ID, 16, 64)
	if err != nil {
		c.err = errors.Join(c.err, fmt.Errorf("id of %s: %w", name, err))
		return
	}
	if x.Stays {
		c.err = errors.Join(c.err, lab.Failf("%s joined as a learner. If such a member is removed, etcd before 3.6.4 may fail to start. Upgrade to the newest 3.6 first", name))
	}
	c.Members = c.Members.WithoutMember(name)
	now := c.Members
	s := operation.Step{
		Name:   "remove " + name,
		Acts:   on(name, lab.VerbRemoveMember),
		Limit:  c.catchUp, // of the undo
		Before: func(ctx context.Context, e *lab.Env) error { return c.Was.CheckMembers(ctx, e, was, now) },
		Do: func(ctx context.Context, e *lab.Env) error {
			if err := moveLeadership(ctx, e, m, to); err != nil {
				return err
			}
			if err := etcd.RemoveMember(ctx, e, m, id); err != nil {
				return err
			}
			return persistRemoval(ctx, e, to)
		},
		Verify: func(ctx context.Context, e *lab.Env) error { return c.Was.CheckMembers(ctx, e, now) },
		Undo:   func(ctx context.Context, e *lab.Env) error { return c.rejoinMember(ctx, e, m, id) },
	}
	for _, only := range c.Only {
		if only.Member != name {
			continue
		}
		s.Details = append(s.Details, only.String())
		if only.Any() {
			s.GivesUp = "the changes that only " + name + " has"
			s.NoUndo = only.NoUndo
		}
	}
	if old, _ := c.Was.Members.Find(name); old.Down {
		s.Undo = func(ctx context.Context, e *lab.Env) error {
			if _, l, err := survey.ReadMembership(ctx, e); err == nil {
				if _, listed := l.ByID(id); !listed {
					e.Note(name, "is not added back, because it was down. The cluster now has %s", lab.Counted(l.Voters(), "voting member"))
				}
			}
			return nil
		}
	}
	c.AddStep(s)
}

// persistRemoval makes all members store the removal. They store it only with the next
// log entry. A member that crashes before that would still count the removed one, and
// the cluster could lose its quorum. A short lease is a log entry that changes no key,
// even if an alarm makes etcd refuse it.
func persistRemoval(ctx context.Context, e *lab.Env, through *lab.Node) error {
	_, err := etcd.Tool(ctx, e, through, "etcdctl", "lease", "grant", "5")
	var exit *lab.ExitError
	alarm := func(text string) bool { return strings.Contains(exit.Text(), text) }
	if errors.As(err, &exit) && slices.ContainsFunc([]string{"etcdserver: corrupt cluster", "etcdserver: mvcc: database space exceeded"}, alarm) {
		return nil
	}
	return err
}

// rejoinMember undoes a removal. The node joins as a new member, because etcd never
// accepts the data of a removed one.
func (c *StepBuilder) rejoinMember(ctx context.Context, e *lab.Env, m *lab.Node, id uint64) error {
	_, l, err := survey.ReadMembership(ctx, e)
	if err != nil {
		return err
	}
	if _, never := l.ByID(id); never {
		return nil
	}
	x, listed := l.Of(m)
	if listed && !x.Learner {
		return nil // it joined again before
	}
	there, err := etcd.Exists(ctx, m, c.Was.DataAside(m, control.Back))
	if err != nil {
		return err
	}
	if !there { // the data is still that of the removed member
		if err := etcd.Stop(ctx, e, m); err != nil {
			return err
		}
		if err := c.moveDataAside(ctx, e, m, control.Back); err != nil {
			return err
		}
	}
	if err := etcd.AddMember(ctx, e, m, settings.OuterPeerURL(m), true); err != nil {
		return err
	}
	if err := etcd.JoinMember(ctx, e, m); err != nil {
		return err
	}
	return promote(ctx, e, m)
}
