package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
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

	Decided RepairPlan `yaml:"-"`
}

// RepairPlan is the plan of a Repair. Without a wrong member and an alarm there is
// nothing to do.
type RepairPlan struct {
	Was   state.Cluster
	Wrong []string // nodes with wrong data: those that are down first, the leader last
	Heir  string   // a node with right data, if possible the leader
	Alarm bool     // there is a CORRUPT alarm
	// Only is what wrong members have that the others never had. All of these were named.
	Only []state.OnlyCopy `json:",omitempty"`
}

func (r *Repair) Decide(ctx context.Context, e *lab.Env) error {
	was, err := state.InspectCluster(ctx, e)
	if err != nil {
		return err
	}
	leader, err := e.Node(was.Leader)
	if err != nil {
		return err
	}
	alarms, err := readCorruptAlarms(ctx, e, leader)
	if err != nil {
		return state.ExplainEnded(ctx, e, err)
	}
	named, err := r.resolveNamed(ctx, e, was)
	if err != nil {
		return err
	}
	right, hashes, err := r.findRight(ctx, e, was, named)
	if err != nil {
		return err
	}
	d := RepairPlan{Was: was, Heir: right[0], Alarm: len(alarms) > 0}
	if slices.Contains(right, was.Leader) {
		d.Heir = was.Leader
	}
	for _, x := range was.Members {
		if slices.Contains(right, x.Name) {
			continue
		}
		m, err := e.Node(x.Name)
		if err != nil {
			return err
		}
		if _, err := m.Etcd.State(ctx); err != nil {
			return fmt.Errorf("host of %s: %w. Use `replace` to move the member to another host", x.Name, err)
		}
		d.Wrong = append(d.Wrong, x.Name)
	}
	if d.Only, err = state.FindOnlyCopies(ctx, e, d.Wrong, d.Heir, hashes); err != nil {
		return err
	}
	for _, only := range d.Only {
		if !slices.Contains(named, only.Member) {
			return &HistoriesError{only}
		}
	}
	for _, name := range d.Wrong {
		why := "because its data is damaged"
		if slices.Contains(named, name) {
			why = "because `member` names it"
		}
		e.Note(name, "will be rebuilt, %s: %s", why, etcd.Describe(hashes))
	}
	was.SortForChange(d.Wrong)
	switch {
	case len(d.Wrong) > 0:
		if d.Alarm {
			e.Note("", "alarms: %s", strings.Join(alarms, ", "))
		}
	case d.Alarm:
		e.Note("", "all members have the same data (%s). Only the alarm needs to be disarmed: %s", etcd.Describe(hashes), strings.Join(alarms, ", "))
	default:
		e.Note("", "all members have the same data (%s), and there is no CORRUPT alarm: nothing to do", etcd.Describe(hashes))
	}
	r.Decided = d
	return nil
}

// HistoriesError refuses to rebuild a member that has changes which the majority never had.
type HistoriesError struct{ only state.OnlyCopy }

func (e *HistoriesError) Error() string {
	return fmt.Sprintf("the members have different histories. %s. etcdrill won't choose for you. If you can do without what only %s has, "+
		"name it with `member`: it is rebuilt, and its old data stays on its host. %s", e.only, e.only.Member, state.KeepInstead(e.only.Member))
}

// Unwrap makes it a refusal.
func (e *HistoriesError) Unwrap() error { return lab.Failf("%s", e.Error()) }

// resolveNamed finds the members that the argument `member` names.
func (r *Repair) resolveNamed(ctx context.Context, e *lab.Env, was state.Cluster) ([]string, error) {
	if !control.NamesMember(r.Member) {
		return nil, nil
	}
	return state.ResolveMembers(ctx, e, was, r.Member)
}

// findRight finds the members with the data that is kept, and returns the hashes of all. It
// leaves out the named members and compares all others. If they differ, it is the data of more
// than half of the voting members. Whether the others have anything alone is not looked at.
func (r *Repair) findRight(ctx context.Context, e *lab.Env, was state.Cluster, named []string) ([]string, []etcd.Hash, error) {
	var up, rest state.MemberList
	for _, x := range was.Members {
		called := slices.Contains(named, x.Name)
		if x.Down && !called {
			return nil, nil, refuseDown(ctx, e, was, x.Name)
		}
		if !x.Down {
			up = append(up, x)
		}
		if !called {
			rest = append(rest, x)
		}
	}
	if len(rest) == 0 {
		return nil, nil, lab.Failf("`member` names all members. If all data is wrong, `restore` a snapshot")
	}
	hashes, err := state.CompareData(ctx, e, up)
	if err != nil && len(rest) < len(up) {
		e.Note("", "the named members are not compared: %s", err)
		hashes, err = state.CompareData(ctx, e, rest)
	}
	if err != nil {
		return nil, nil, err
	}
	most := findMajorityHash(hashes, len(was.Members))
	for _, name := range named {
		if slices.Contains(most, name) && !r.Force {
			return nil, nil, lab.Failf("%s has the same data as the majority: %s. `force` rebuilds it anyway", name, etcd.Describe(hashes))
		}
	}
	others := slices.DeleteFunc(slices.Clone(hashes), func(h etcd.Hash) bool { return slices.Contains(named, h.Node.Name) })
	if etcd.Equal(others) {
		return rest.Names(), hashes, nil
	}
	if right := findMajorityHash(others, len(was.Members)); right != nil {
		return right, hashes, nil
	}
	histories := ""
	only, err := state.FindOnlyCopies(ctx, e, rest.Names()[1:], rest.Names()[0], hashes)
	for _, o := range only {
		histories += fmt.Sprintf(" Compared with %s: %s.", rest.Names()[0], o)
	}
	return nil, nil, errors.Join(err, lab.Failf("no majority of the %d members has the same data, so the hashes don't show which data is right: %s.%s Name all members to rebuild with `member`, or `restore` a snapshot",
		len(was.Members), etcd.Describe(hashes), histories))
}

// refuseDown refuses a member that does not answer, and says why it doesn't and what its files have
// that the others never had.
func refuseDown(ctx context.Context, e *lab.Env, was state.Cluster, name string) error {
	m, err := e.Node(name)
	if err != nil {
		return err
	}
	only, err := state.FindOnlyCopies(ctx, e, []string{name}, was.Leader, nil)
	if err != nil {
		return err
	}
	end := state.DescribeEnd(ctx, m)
	if len(only) == 0 {
		return lab.Failf("%s. Start it, or name it with `member` if it is damaged: it has no known changes that the others lack", end)
	}
	return lab.Failf("%s. %s. If you can do without that, name it with `member`: it is rebuilt, and its old data stays on its host. %s",
		end, only[0], state.KeepInstead(name))
}

// findMajorityHash finds the members with the data that more than half of the voting
// members have. It returns nil if there is no such data.
func findMajorityHash(hashes []etcd.Hash, voters int) []string {
	for _, one := range hashes {
		var names []string
		for _, h := range hashes {
			if etcd.Equal([]etcd.Hash{one, h}) {
				names = append(names, h.Node.Name)
			}
		}
		if len(names) >= lab.Quorum(voters) {
			return names
		}
	}
	return nil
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
		c.ShowOnlyCopy("remove "+name, name, d.Only)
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
