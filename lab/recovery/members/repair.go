package members

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Repair rebuilds members whose data is damaged. The right data is that of more than
// half of the voting members, found by comparing hashes. The CORRUPT alarm is no help,
// because it may name another member or none (FE35).
//
// A member that has changes which the others never had is not damaged: it may have the only copy
// of a write, as after the disks of the others were replaced by older ones. It must be named.
//
// A member with wrong data still answers reads. So it is stopped first, if the others
// are a quorum without it. Then it is removed, the alarm is disarmed, and it joins
// again with an empty data directory.
type Repair struct {
	Member   lab.Selector  `doc:"member to rebuild; required if no hash has a majority, or if the member has changes that the others never had"`
	Force    bool          `doc:"rebuild the member even if its data matches the majority"`
	CatchUp  time.Duration `yaml:"catch-up" default:"5m" doc:"time limit for each new member to catch up; a large database adds 1s per 5MiB"`
	StayAway time.Duration `yaml:"stay-away" default:"3s" doc:"how long the CORRUPT alarm must stay cleared at the end"`

	Decided plan.Repair `yaml:"-"`
}

// Decide implements operation.Operation.
func (r *Repair) Decide(ctx context.Context, e *lab.Env, reader *survey.Reader) (err error) {
	r.Decided, err = decide.ForMembers(ctx, reader, r.Member, func(p *plan.Planner, named []string) (plan.Repair, error) {
		return p.Repair(named, r.Force)
	})
	if lab.VerdictOf(err) == lab.Error && reader.Unlisted == nil {
		return explainEnded(ctx, e, err)
	}
	if err != nil {
		return err
	}
	if err := checkRejoins(ctx, reader, r.Decided.Was, r.Decided.Wrong); err != nil {
		return err
	}
	return decide.CheckLeaving(ctx, reader, r.Decided.Wrong, r.Decided.Only)
}

// explainEnded adds to an error which members have ended meanwhile, and why. A member that finds other
// entries in its log than the leader ends at once, and the leader may end too.
func explainEnded(ctx context.Context, e *lab.Env, err error) error {
	now := survey.Glance(e.Cluster, e.Look(ctx))
	_ = now.Read(ctx, survey.Files, now.Records...) // only an ended context fails
	var ended []string
	for _, r := range now.Records.Where(func(r *survey.Record) bool { return r.Exit != "" }) {
		ended = append(ended, plan.DescribeEnd(r))
	}
	if len(ended) == 0 {
		return err
	}
	return lab.Errorf("%s. Start it. If it exits again, `%s` compares the data of all members (%w)",
		strings.Join(ended, ". "), lab.StepCommand("recover-quorum"), err)
}

func readCorruptAlarms(ctx context.Context, e *lab.Env, m *lab.Node) ([]string, error) {
	alarms, err := etcd.Alarms(ctx, e, m)
	if err != nil {
		return nil, fmt.Errorf("alarms: %w", err)
	}
	return slices.DeleteFunc(alarms, func(a string) bool { return !strings.HasPrefix(a, "CORRUPT") }), nil
}

func verifyNotCorrupt(ctx context.Context, e *lab.Env, m *lab.Node) error {
	alarms, err := readCorruptAlarms(ctx, e, m)
	if err == nil && len(alarms) > 0 {
		err = &lab.Failure{What: "alarms without the wrong data", Want: "no CORRUPT", Got: strings.Join(alarms, ", ")}
	}
	return err
}

func (r *Repair) Steps(e *lab.Env) ([]operation.Step, error) {
	d := r.Decided
	c := NewStepBuilder(e, d.Was, r.CatchUp)
	c.Only = d.Only
	if len(d.Wrong) == 0 && !d.Alarm {
		return c.Finish()
	}
	without := d.Was.Members
	for _, name := range d.Wrong {
		x, _ := without.Find(name)
		x.Down = true
		without = without.WithMember(x)
	}
	// If the cluster has no quorum without a wrong member, the member is removed first and
	// fenced then.
	ahead := func(name string) bool {
		x, _ := d.Was.Members.Find(name)
		return x.Down || without.Forecast().Quorate()
	}
	for _, name := range d.Wrong {
		if ahead(name) {
			c.fenceMember(name)
		}
	}
	for _, name := range d.Wrong {
		c.removeMember(name, d.Heir)
		c.EndWayBack("remove "+name, "the data of "+name+" is replaced")
		if !ahead(name) {
			c.fenceMember(name)
		}
	}
	c.disarmCorrupt()
	for _, name := range d.Wrong {
		c.JoinMember(name)
	}
	c.AddStep(operation.Step{
		Name:  "verify that the alarm does not return",
		Limit: time.Minute + r.StayAway,
		Verify: func(ctx context.Context, e *lab.Env) error {
			for end := time.Now().Add(r.StayAway); ; {
				if err := withLeader(verifyNotCorrupt)(ctx, e); err != nil || time.Now().After(end) {
					return err
				}
				if err := lab.Sleep(ctx, 100*time.Millisecond); err != nil {
					return err
				}
			}
		},
	})
	return c.Finish()
}

// disarmCorrupt disarms the CORRUPT alarm, once all members have the same data. The alarm
// may be raised after the operation was planned. etcdctl disarms NOSPACE too, which
// returns with the next write if there is no space.
func (c *StepBuilder) disarmCorrupt() {
	now := c.Members
	c.AddStep(operation.Step{
		Name:    "disarm the alarms",
		Acts:    []lab.Act{{Verb: lab.VerbDisarm, Object: lab.ObjectEqualData}},
		Lasting: "the alarms are not raised again",
		Before:  func(ctx context.Context, e *lab.Env) error { return state.VerifyEqualData(ctx, e, now) },
		Do: withLeader(func(ctx context.Context, e *lab.Env, m *lab.Node) error {
			if alarms, err := readCorruptAlarms(ctx, e, m); err != nil || len(alarms) == 0 {
				return err
			}
			return etcd.Disarm(ctx, e, m)
		}),
		Verify: withLeader(verifyNotCorrupt),
	})
}
