package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Members asks about all members together.
type Members struct {
	lab.Zeros
	Healthy  int    `default:"-1" doc:"number of members that follow a leader and answer a read; one under a NOSPACE alarm counts"`
	Voters   int    `default:"-1" zero:"no" doc:"number of voting members in the list"`
	Learners int    `default:"-1" doc:"number of learners in the list"`
	Listed   int    `default:"-1" zero:"no" doc:"number of members in the list"`
	Equal    string `oneof:"hash" zero:"no" doc:"hash: all must have the same data (revision and HashKV at the same log position)"`
	Differ   string `oneof:"hash" zero:"no" doc:"hash: their data must differ (revision or HashKV at the same log position)"`
	Cluster  string `oneof:"same other" zero:"no" doc:"cluster ID compared with the one before the last fault: same or other"`
}

func (m *Members) Valid() error {
	switch {
	case min(m.Healthy, m.Voters, m.Learners, m.Listed) < -1:
		return errNegativeCount
	case m.Listed > 0 && max(m.Voters, 1)+max(m.Learners, 0) > m.Listed,
		min(m.Voters, m.Learners, m.Listed) >= 0 && m.Voters+m.Learners != m.Listed:
		return lab.KeyErrorf("{voters} and {learners} don't add up to {listed}, so the check can't hold")
	case m.Equal != "" && m.Differ != "":
		return lab.KeyErrorf("{equal}, {differ}: expected one of them")
	case m.Healthy < 0 && m.Voters < 0 && m.Learners < 0 && m.Listed < 0 && m.Equal == "" && m.Differ == "" && m.Cluster == "":
		return lab.KeyErrorf("expected {healthy}, {voters}, {learners}, {listed}, {equal}, {differ} or {cluster}")
	}
	return nil
}

func (*Members) Doc() string { return "Count members and compare their data" }

func (m *Members) Holds(ctx context.Context, e *lab.Env) error {
	now, err := lookAtCluster(ctx, e)
	if err != nil {
		return err
	}
	var up []*lab.Node
	var down []string
	for i, s := range now {
		switch {
		case s.Absent:
		case s.Up:
			up = append(up, e.Nodes[i])
		default:
			down = append(down, s.Name+" does not answer: "+s.Error)
		}
	}
	if m.Healthy >= 0 {
		n, sick, err := m.countHealthy(ctx, e, now)
		if err != nil {
			return err
		}
		if n != m.Healthy {
			got := fmt.Sprint(n)
			if why := append(sick, down...); len(why) > 0 {
				got += " (" + strings.Join(why, "; ") + ")"
			}
			return &lab.Failure{What: "healthy members", Want: fmt.Sprint(m.Healthy), Got: got}
		}
		remarkOnAlarms(e, now)
		if len(sick)+len(down) == 0 && m.Equal == "" && m.Differ == "" {
			e.Observation.MarkServed(0)
		}
	}
	if m.Voters >= 0 || m.Learners >= 0 || m.Listed >= 0 {
		list, err := etcd.Members(ctx, e.Cluster, false, up...)
		if err != nil {
			return fmt.Errorf("could not look: %w", err)
		}
		for _, c := range []struct {
			what      string
			want, got int
		}{
			{"voting members", m.Voters, list.Voters()},
			{"learners", m.Learners, list.Learners()},
			{"listed members", m.Listed, len(list.Members)},
		} {
			if c.want >= 0 {
				if err := compareValues(c.what, c.want, c.got); err != nil {
					return err
				}
			}
		}
	}
	if m.Cluster != "" {
		then, err := statusesBefore(e)
		if err != nil {
			return err
		}
		was := etcd.ClusterID(then)
		if was == "" {
			return fmt.Errorf("no member had reported its cluster id right before the last break")
		}
		for _, s := range now {
			switch {
			case !s.Up || s.Absent || (s.Cluster == was) == (m.Cluster == "same"):
			case m.Cluster == "same":
				return compareValues("cluster id of "+s.Name, was, s.Cluster)
			default:
				return &lab.Failure{What: "cluster id of " + s.Name, Want: "another one than before", Got: s.Cluster}
			}
		}
	}
	if m.Equal == "" && m.Differ == "" {
		return nil
	}
	if len(down) > 0 && m.Healthy < 0 {
		return fmt.Errorf("could not compare: %s; if that is expected, say how many members should be healthy", strings.Join(down, "; "))
	}
	bound, cancel := context.WithTimeout(ctx, etcd.CompareTimeout(e.Cluster, compareLimit, len(up))) // then look at all members again
	defer cancel()
	hashes, err := etcd.Hashes(bound, e.Cluster, up...)
	if err != nil {
		return fmt.Errorf("could not tell: %w", err)
	}
	if m.Equal != "" {
		return etcd.VerifyEqual(hashes)
	}
	if etcd.Equal(hashes) {
		return &lab.Failure{What: "data of the members", Want: "different", Got: etcd.Describe(hashes)}
	}
	return nil
}

// remarkOnAlarms names the alarms of members that count as healthy, because they may refuse every write.
func remarkOnAlarms(e *lab.Env, now []lab.Status) {
	var alarms []string
	for _, s := range now {
		alarms = append(alarms, s.Alarms...)
	}
	if len(alarms) > 0 {
		slices.Sort(alarms)
		e.Observation.Remarkf("alarm %s", strings.Join(slices.Compact(alarms), ", "))
	}
}

// compareLimit is the limit for one comparison of data.
const compareLimit = 10 * time.Second

// countHealthy counts the healthy members, and describes the others.
func (m *Members) countHealthy(ctx context.Context, e *lab.Env, now []lab.Status) (int, []string, error) {
	n := 0
	var voting []*lab.Node
	var sick []string
	for i, s := range now {
		switch {
		case s.Absent || !s.Up:
		case s.Leader == "":
			sick = append(sick, s.Name+" knows no leader")
		case s.Role == "learner":
			n++ // a learner never serves linearizable reads
		default:
			voting = append(voting, e.Nodes[i])
		}
	}
	free, stop := allowSilence(ctx, e, true) // a member counts as sick only after the full patience
	defer stop()
	end, limited := ctx.Deadline()
	for _, p := range askAll(free, e, inside, voting, readLinearizable) {
		switch p.answer {
		case accepted:
			if limited && p.ended.After(end) {
				return 0, nil, &lab.Failure{What: "healthy members", Want: fmt.Sprint(m.Healthy), Got: "that " + p.server + " answered too late"}
			}
			n++
		default:
			if p.answer == unclear || denied(p.err) {
				return 0, nil, fmt.Errorf("could not tell whether a member is healthy: %s", p)
			}
			sick = append(sick, p.String())
		}
	}
	return n, sick, nil
}

// Revision asks how far the members are.
type Revision struct {
	lab.Zeros
	Equal   bool  `doc:"all responding members must have the same revision; false: they must differ"`
	AtLeast int64 `yaml:"at-least" min:"1" zero:"no" doc:"all responding members must have reached this revision"`
}

func (r *Revision) Valid() error {
	if !r.Equal && !r.HasZero("equal") && r.AtLeast == 0 {
		return lab.KeyErrorf("expected {equal} or {at-least}")
	}
	return nil
}

func (*Revision) Doc() string { return "Compare the members' revisions" }

func (r *Revision) Holds(ctx context.Context, e *lab.Env) error {
	now, err := lookAtCluster(ctx, e)
	if err != nil {
		return err
	}
	var first *lab.Status
	differ := false
	for i, s := range now {
		if !s.Up || s.Absent {
			continue
		}
		if r.AtLeast > 0 && s.Revision < r.AtLeast {
			return &lab.Failure{What: "revision of " + s.Name, Want: fmt.Sprintf("at least %d", r.AtLeast), Got: fmt.Sprint(s.Revision)}
		}
		if first == nil {
			first = &now[i]
		}
		if r.Equal && s.Revision != first.Revision {
			return &lab.Failure{What: "revision of " + s.Name, Want: fmt.Sprintf("%d as %s", first.Revision, first.Name), Got: fmt.Sprint(s.Revision)}
		}
		differ = differ || s.Revision != first.Revision
	}
	switch {
	case first == nil:
		return fmt.Errorf("could not look: only removed members answer")
	case r.HasZero("equal") && !differ:
		return &lab.Failure{What: "revisions", Want: "different ones", Got: fmt.Sprintf("%d on all that answer", first.Revision)}
	}
	return nil
}

// Lag asks how far a member is behind the leader.
type Lag struct {
	lab.Zeros
	Member lab.Selector `need:"yes" zero:"no" doc:"member"`
	Max    int          `need:"yes" min:"0" doc:"maximum lag in raft entries"`
}

func (*Lag) Doc() string { return "Measure how many raft entries a member lags the leader" }

func (l *Lag) Holds(ctx context.Context, e *lab.Env) error {
	nodes, err := etcd.SelectNodes(e.Cluster, l.Member)
	if err != nil {
		return err
	}
	now := lookInTime(ctx, e)
	for _, m := range nodes {
		behind, err := etcd.Lag(now, m.Name)
		if err != nil {
			return fmt.Errorf("could not look: %w", err)
		}
		if behind > l.Max {
			return &lab.Failure{What: m.Name + " behind the leader", Want: fmt.Sprintf("at most %d entries", l.Max), Got: fmt.Sprint(behind)}
		}
	}
	return nil
}

// Alarms asks for alarms.
type Alarms struct {
	lab.Zeros
	None bool   `doc:"no alarm may be raised; false: some alarm must be"`
	Is   string `oneof:"nospace corrupt" zero:"no" doc:"alarm that must be raised"`
}

func (a *Alarms) Valid() error {
	if a.None == (a.Is != "" || a.HasZero("none")) {
		return lab.KeyErrorf("expected one of {none} and {is}")
	}
	return nil
}

func (*Alarms) Doc() string { return "Check whether an alarm is raised" }

// Alarms are read from the members' status, which also works without a quorum.
func (a *Alarms) Holds(ctx context.Context, e *lab.Env) error {
	now, err := lookAtCluster(ctx, e)
	if err != nil {
		return err
	}
	return a.judge(now)
}

func (a *Alarms) judge(now []lab.Status) error {
	var got []string
	found := false
	for _, s := range now {
		for _, alarm := range s.Alarms {
			got = append(got, alarm+" at "+s.Name)
			found = found || strings.EqualFold(alarm, a.Is)
		}
	}
	switch {
	case a.None && len(got) > 0:
		return &lab.Failure{What: "alarms", Want: "none", Got: strings.Join(got, ", ")}
	case a.Is != "" && !found:
		return &lab.Failure{What: "alarms", Want: strings.ToUpper(a.Is), Got: cmp.Or(strings.Join(got, ", "), "none")}
	case a.HasZero("none") && len(got) == 0:
		return &lab.Failure{What: "alarms", Want: "at least one", Got: "none"}
	case a.None:
		// A follower hears of an alarm after the leader.
		for _, s := range now {
			if !s.Up && s.ID != "" && slices.ContainsFunc(now, func(o lab.Status) bool { return o.Up && o.Leader == s.ID }) {
				return fmt.Errorf("could not tell whether there is an alarm: the leader %s does not answer: %s", s.Name, s.Error)
			}
		}
	}
	return nil
}

// Listing asks what the member list says of one node.
type Listing struct {
	lab.Zeros
	Member       lab.Selector `need:"yes" zero:"no" doc:"node"`
	Started      string       `oneof:"true false" zero:"no" doc:"whether it has started: true or false"`
	Learner      string       `oneof:"true false" zero:"no" doc:"whether it is a learner: true or false"`
	Absent       bool         `doc:"it must not be listed"`
	Serializable bool         `doc:"ask each member directly, without a quorum"`
	Refused      bool         `doc:"no member may return a list"`
	Same         bool         `doc:"it must have the same ID as before the last fault; false: another one"`
}

func (l *Listing) Valid() error {
	if (l.Absent || l.Refused) && (l.Started != "" || l.Learner != "" || l.Same) || l.Absent && l.Refused {
		return lab.KeyErrorf("{absent}, {refused}: expected alone")
	}
	return nil
}

func (*Listing) Doc() string { return "Compare a member with the member list" }

func (l *Listing) Holds(ctx context.Context, e *lab.Env) error {
	nodes, err := etcd.SelectNodes(e.Cluster, l.Member)
	if err != nil {
		return err
	}
	if l.Refused {
		return l.expectRefusal(ctx, e)
	}
	up, err := findAnswering(ctx, e)
	if err != nil {
		return fmt.Errorf("could not look: %w", err)
	}
	list, err := etcd.Members(ctx, e.Cluster, l.Serializable, up...)
	if err != nil {
		return fmt.Errorf("could not look: %w", err)
	}
	for _, m := range nodes {
		x, there := list.Of(m)
		if there == l.Absent {
			listed := map[bool]string{true: "listed", false: "not listed"}
			return &lab.Failure{What: m.Name + " in the member list", Want: listed[!l.Absent], Got: listed[there]}
		}
		if want, given := parseYesNo(l.Started); given {
			if err := compareValues(m.Name+" started", want, x.Started()); err != nil {
				return err
			}
		}
		if want, given := parseYesNo(l.Learner); given {
			if err := compareValues(m.Name+" is a learner", want, x.Learner); err != nil {
				return err
			}
		}
		if there && (l.Same || l.HasZero("same")) {
			if err := l.compareID(e, m.Name, x.HexID()); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l *Listing) compareID(e *lab.Env, name, id string) error {
	then, err := statusesBefore(e)
	if err != nil {
		return err
	}
	was, found := lab.FindStatus(then, name)
	switch {
	case !found, was.ID == "" && !was.Absent:
		return fmt.Errorf("the ID that %s had before the last fault is unknown", name)
	case l.Same:
		return compareValues("id of "+name, was.ID, id)
	case was.ID == id:
		return &lab.Failure{What: "id of " + name, Want: "another one than before", Got: id}
	}
	return nil
}

// expectRefusal verifies that no member returns a list. If they can elect a leader, they get the time for that.
func (l *Listing) expectRefusal(ctx context.Context, e *lab.Env) error {
	ctx, stop := allowSilence(ctx, e, true)
	defer stop()
	for began := time.Now(); ; {
		now := look(ctx, e)
		up, err := etcd.ListAnswering(e.Cluster, now)
		if err != nil {
			return fmt.Errorf("could not look: %w", err)
		}
		list, err := etcd.Members(ctx, e.Cluster, l.Serializable, up...)
		switch answer := classify(ctx, err); {
		case answer == accepted:
			return &lab.Failure{What: "member list", Want: "no answer", Got: fmt.Sprintf("%d members", len(list.Members))}
		case answer == unclear:
			return fmt.Errorf("could not look: %w", err)
		case answer == refused, !isQuorumUp(now), time.Since(began) >= 2*patience(e):
			e.Note("", "no %s", err)
			return nil
		}
		if err := lab.Sleep(ctx, resendInterval); err != nil {
			return err
		}
	}
}
