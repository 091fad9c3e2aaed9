package members

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// FreeSpace ends a NOSPACE alarm in the order that works: compact the history,
// defragment the members, and only then disarm the alarm (FE36). If no space was freed,
// the alarm returns with the next write. So FreeSpace writes a key at the end.
//
// If live keys fill the quota, that gains little. FreeSpace then still does what it can and
// ends, but fails, see checkHeadroom. It also works without an alarm if a member is close to its
// quota, so that it can be repeated after keys were deleted.
//
// A compaction can't be undone.
type FreeSpace struct {
	// OnlyOnAlarm is for runs that nobody watches.
	OnlyOnAlarm bool           `yaml:"-" json:",omitempty"`
	Decided     plan.FreeSpace `yaml:"-"`
}

// Decide implements operation.Operation.
func (f *FreeSpace) Decide(ctx context.Context, e *lab.Env, reader *survey.Reader) (err error) {
	f.Decided, err = decide.With(ctx, reader, func(p *plan.Planner) (plan.FreeSpace, error) { return p.FreeSpace(f.OnlyOnAlarm) })
	if err == nil && f.OnlyOnAlarm && f.Decided.Revision > 0 {
		return f.refuseFutile(ctx, e)
	}
	return err
}

// refuseFutile keeps a cron job from saving a snapshot and pausing the members again and again, once it has done all that it can.
func (f *FreeSpace) refuseFutile(ctx context.Context, e *lab.Env) error {
	u, unknown := findFullest(ctx, e, f.Decided.Was)
	canShrink := !u.isLearner && u.Size-u.Used > u.Size/20
	if unknown != nil || u.Percent() < 100 || canShrink {
		return nil
	}
	return withLeader(func(ctx context.Context, e *lab.Env, m *lab.Node) error {
		if isCompacted, err := etcd.Compacted(ctx, e, m, f.Decided.Revision); err != nil || !isCompacted {
			return err
		}
		return checkHeadroom(ctx, e, f.Decided.Was)
	})(ctx, e)
}

// Omitted implements operation.Routine.
func (f *FreeSpace) Omitted() error {
	if err := f.Decided.Omissions.Err(); err != nil {
		return lab.Errorf("the cluster accepts writes, but the alarm may return.\n%w", err)
	}
	return nil
}

// probe is the key of the test write.
const probe = "etcdrill/free-space"

func (f *FreeSpace) Steps(e *lab.Env) ([]operation.Step, error) {
	d := f.Decided
	c := NewStepBuilder(e, d.Was, 0)
	if d.Revision == 0 {
		return c.Finish()
	}
	revision := strconv.FormatInt(d.Revision, 10)
	c.AddStep(operation.Step{
		Name:     "compact the history below revision " + revision,
		Acts:     []lab.Act{{Verb: lab.VerbCompact, Args: []string{revision}}},
		Identity: "compact the history",
		Details:  []string{"no command brings the older revisions back"},
		Lasting:  "a compaction can't be undone",
		Limit:    control.LargeDataLimit,
		Do:       withLeader(f.compact),
		Verify: withLeader(func(ctx context.Context, e *lab.Env, m *lab.Node) error {
			gone, err := etcd.Compacted(ctx, e, m, d.Revision)
			if err == nil && !gone {
				err = lab.Failf("the history below revision %s was not compacted", revision)
			}
			return err
		}),
		Undo: func(_ context.Context, e *lab.Env) error {
			e.Note("", "the compaction at revision %s can't be undone", revision)
			return nil
		},
	})
	c.defragMembers(d.Order)
	c.AddStep(operation.Step{
		Name:   "disarm the alarms",
		Acts:   []lab.Act{lab.NewAct(lab.VerbDisarm)},
		Before: withLeader(refuseOtherAlarms),
		Do: f.unlessFull(func(ctx context.Context, e *lab.Env, m *lab.Node) error {
			if u, err := findFullest(ctx, e, d.Was); err == nil && u.Percent() >= 100 {
				e.Note("", "the alarm stays active, because %s", u)
				return nil
			}
			return etcd.Disarm(ctx, e, m)
		}),
		Verify: f.unlessFull(verifyNoAlarm),
	})
	c.AddStep(operation.Step{
		Name:  "write a key and verify that no alarm returns",
		Limit: control.LargeDataLimit,
		Do: f.unlessFull(func(ctx context.Context, e *lab.Env, m *lab.Node) error {
			err := etcd.PutKey(ctx, e, m, probe, d.Was.Token)
			return errors.Join(err, deleteProbe(ctx, e, m))
		}),
		Verify:  f.unlessFull(verifyNoAlarm),
		Undo:    withLeader(deleteProbe),
		Outcome: func(ctx context.Context, e *lab.Env) error { return checkHeadroom(ctx, e, d.Was) },
	})
	return c.Finish()
}

// compact returns when each member that is defragmented next has freed its pages.
func (f *FreeSpace) compact(ctx context.Context, e *lab.Env, leader *lab.Node) error {
	revision := f.Decided.Revision
	gone, err := etcd.Compacted(ctx, e, leader, revision)
	if err == nil && !gone {
		err = etcd.Compact(ctx, e, leader, revision, true)
	}
	if err != nil {
		return err
	}
	members, err := control.FindNodes(e.Cluster, f.Decided.Order)
	if err != nil {
		return err
	}
	return lab.Each(members, func(_ int, m *lab.Node) error { return etcd.WaitForCompaction(ctx, e.Cluster, m, revision) })
}

// refuseOtherAlarms keeps a CORRUPT alarm that has come since the plan from being disarmed with the others.
func refuseOtherAlarms(ctx context.Context, e *lab.Env, m *lab.Node) error {
	alarms, err := etcd.Alarms(ctx, e, m)
	for _, alarm := range alarms {
		if !strings.HasPrefix(alarm, "NOSPACE") {
			return lab.Failf("the cluster now has the alarm %s, which must stay", alarm)
		}
	}
	return err
}

// unlessFull is withLeader for what can't work while the database is still full. That is no reason
// to roll back: the operation goes on to its end, and checkHeadroom reports it.
func (f *FreeSpace) unlessFull(do func(context.Context, *lab.Env, *lab.Node) error) func(context.Context, *lab.Env) error {
	return withLeader(func(ctx context.Context, e *lab.Env, m *lab.Node) error {
		err := do(ctx, e, m)
		if err == nil || !errors.As(verifyNoAlarm(ctx, e, m), new(*lab.Failure)) {
			return err
		}
		if u, unknown := findFullest(ctx, e, f.Decided.Was); unknown == nil && u.IsCrowded() {
			return nil
		}
		return err
	})
}

func verifyNoAlarm(ctx context.Context, e *lab.Env, m *lab.Node) error {
	alarms, err := etcd.Alarms(ctx, e, m)
	if err == nil && len(alarms) > 0 {
		err = &lab.Failure{What: "alarms after the space was freed", Want: "none", Got: strings.Join(alarms, ", ")}
	}
	return err
}

func deleteProbe(ctx context.Context, e *lab.Env, m *lab.Node) error {
	return etcd.DeleteKey(ctx, e, m, probe)
}
