package check

import (
	"cmp"
	"context"
	"errors"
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
	Healthy  int    `default:"-1" doc:"number of members that follow a leader and answer a linearizable read, for a learner that of /health; one under a NOSPACE alarm counts"`
	Voters   int    `default:"-1" zero:"no" doc:"number of voting members in the list"`
	Learners int    `default:"-1" doc:"number of learners in the list"`
	Listed   int    `default:"-1" zero:"no" doc:"number of members in the list"`
	Equal    string `oneof:"hash" zero:"no" doc:"hash: all must have the same data (revision and HashKV at the same log position; for a learner, its keys)"`
	Differ   string `oneof:"hash" zero:"no" doc:"hash: their data must differ (revision or HashKV at the same log position)"`
	Cluster  string `oneof:"same other" zero:"no" doc:"cluster ID of the responding members, compared with the one before the last fault: same or other"`

	counted []string // These members were healthy at the last call.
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
		case isRejection(s.Error):
			down = append(down, s.Name+" rejects etcdrill: "+s.Error)
		default:
			down = append(down, s.Name+" does not answer: "+s.Error)
		}
	}
	if m.Healthy >= 0 {
		var sick []string
		if m.counted, sick, err = m.findHealthy(ctx, e, now); err != nil {
			return err
		}
		if err := m.judgeCount(now, slices.Concat(sick, down)); err != nil {
			return err
		}
		remarkOnAlarms(e, now)
		remarkOnSplit(e, now)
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
		if err := requireNoRejection(now, "whether all have that cluster ID"); err != nil {
			return err
		}
		if m.Healthy < 0 {
			remarkOnSilent(e, now)
		}
	}
	if m.Equal == "" && m.Differ == "" {
		return nil
	}
	if err := requireNoRejection(now, "whether the members have the same data"); err != nil {
		return err
	}
	if len(down) > 0 && m.Healthy < 0 {
		return fmt.Errorf("could not compare: %s; if that is expected, say how many members should be healthy", strings.Join(down, "; "))
	}
	return m.compareData(ctx, e, up)
}

// judgeCount compares the number of healthy members. Each member that rejects etcdrill may be one more.
func (m *Members) judgeCount(now []lab.Status, reasons []string) error {
	least := len(m.counted)
	most := least + len(listRejecting(now))
	if least <= m.Healthy && m.Healthy <= most {
		return requireNoRejection(now, "how many members are healthy")
	}
	got := fmt.Sprint(least)
	if most > least {
		got += fmt.Sprint(" to ", most)
	}
	if len(reasons) > 0 {
		got += " (" + strings.Join(reasons, "; ") + ")"
	}
	return &lab.Failure{What: "healthy members", Want: fmt.Sprint(m.Healthy), Got: got}
}

// ListSteady returns the processes of the members that were healthy at the last call.
func (m *Members) ListSteady(c *lab.Cluster) ([]*lab.Process, error) {
	if len(m.counted) == 0 {
		return nil, nil
	}
	return etcd.SelectProcesses(c, lab.Selector{Names: m.counted}, lab.ProgramEtcd)
}

func (m *Members) compareData(ctx context.Context, e *lab.Env, up []*lab.Node) error {
	bound, cancel := context.WithTimeout(ctx, etcd.CompareTimeout(e.Cluster, compareLimit, len(up))) // then look at all members again
	defer cancel()
	hashes, err := etcd.Hashes(bound, e.Cluster, up...)
	learners := slices.DeleteFunc(slices.Clone(up), func(node *lab.Node) bool {
		return slices.ContainsFunc(hashes, func(h etcd.Hash) bool { return h.Node == node })
	})
	if err == nil && len(learners) > 0 && etcd.Equal(hashes) {
		hashes, err = hashLearners(bound, e, hashes[0], learners)
	}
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

// remarkOnSplit says so if the members that count as healthy are not one cluster.
func remarkOnSplit(e *lab.Env, now []lab.Status) {
	var leaders []string
	for _, s := range now {
		if s.Up && !s.Absent && s.Role == "leader" {
			leaders = append(leaders, s.Name)
		}
	}
	if len(leaders) > 1 {
		e.Observation.Remarkf("several leaders: %s", strings.Join(leaders, ", "))
	}
}

// compareLimit is the limit for one comparison of data.
const compareLimit = 10 * time.Second

// findHealthy names the healthy members, and describes the others that have a status.
func (m *Members) findHealthy(ctx context.Context, e *lab.Env, now []lab.Status) (healthy, sick []string, _ error) {
	var voting, learners []*lab.Node
	for i, s := range now {
		switch {
		case s.Absent || !s.Up:
		case s.Leader == "":
			sick = append(sick, s.Name+" knows no leader")
		case s.Role == "learner":
			learners = append(learners, e.Nodes[i])
		default:
			voting = append(voting, e.Nodes[i])
		}
	}
	free, stop := allowSilence(ctx, e, true) // a member counts as sick only after the full patience
	defer stop()
	end, limited := ctx.Deadline()
	answers := askAll(free, e, inside, voting, readLinearizable)
	for _, learner := range learners {
		answers = append(answers, askLearner(free, e, learner))
	}
	for _, p := range answers {
		switch p.answer {
		case accepted:
			if limited && p.ended.After(end) {
				return nil, nil, &lab.Failure{What: "healthy members", Want: fmt.Sprint(m.Healthy), Got: "that " + p.server + " answered too late"}
			}
			healthy = append(healthy, p.server)
		default:
			if p.answer == unclear || p.isRejected() {
				return nil, nil, fmt.Errorf("could not tell whether a member is healthy: %s", p)
			}
			sick = append(sick, p.String())
		}
	}
	return healthy, sick, nil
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
	lowest, _ := findRevisionRange(now)
	if lowest.Revision < r.AtLeast {
		return &lab.Failure{What: "revision of " + lowest.Name, Want: fmt.Sprintf("at least %d", r.AtLeast), Got: fmt.Sprint(lowest.Revision)}
	}
	if err := requireNoRejection(now, "how far the members are"); err != nil {
		return err
	}
	remarkOnSilent(e, now)
	if !r.Equal && !r.HasZero("equal") {
		return nil
	}
	return r.compare(ctx, e, now)
}

func (r *Revision) compare(ctx context.Context, e *lab.Env, now []lab.Status) error {
	silent := listSilent(now)
	if len(silent) > 0 && len(listMembers(e.Cluster, now)) == len(silent)+1 {
		return fmt.Errorf("could not compare the revisions: only one member answers, and not %s", strings.Join(silent, ", "))
	}
	lowest, highest := findRevisionRange(now)
	if lowest.Revision != highest.Revision {
		// Members don't answer at the same moment. One is only behind if it still lacks what another had earlier.
		earlier := highest.Revision
		if isOverdue(ctx) {
			return fmt.Errorf("%s is at revision %d and %s at %d, with no time left to look again",
				lowest.Name, lowest.Revision, highest.Name, highest.Revision)
		}
		again := look(ctx, e)
		if !slices.Equal(silent, listSilent(again)) {
			return errors.New("could not compare the revisions: a member has started or stopped answering")
		}
		lowest, highest = findRevisionRange(again)
		if lowest.Revision != highest.Revision && lowest.Revision >= earlier {
			return &lab.InconclusiveError{What: "the revisions can't be compared while clients write: use `check: members` with `equal: hash`"}
		}
	}
	switch isEqual := lowest.Revision == highest.Revision; {
	case isEqual == r.Equal:
		return nil
	case isEqual:
		return &lab.Failure{What: "revisions", Want: "different ones", Got: fmt.Sprintf("%d on all that answer", lowest.Revision)}
	}
	want := fmt.Sprintf("%d as %s", highest.Revision, highest.Name)
	return &lab.Failure{What: "revision of " + lowest.Name, Want: want, Got: fmt.Sprint(lowest.Revision)}
}

// findRevisionRange returns the responding members with the lowest and the highest revision.
func findRevisionRange(look []lab.Status) (lowest, highest lab.Status) {
	for _, s := range look {
		if !s.Up || s.Absent {
			continue
		}
		if !lowest.Up || s.Revision < lowest.Revision {
			lowest = s
		}
		if !highest.Up || s.Revision > highest.Revision {
			highest = s
		}
	}
	return lowest, highest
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
		if err := requireSameLog(now, m.Name); err != nil {
			return fmt.Errorf("could not tell how far %s is behind: %w", m.Name, err)
		}
	}
	return nil
}

// requireSameLog returns an error unless a member's index can be compared with that of the present leader.
func requireSameLog(now []lab.Status, name string) error {
	member, _ := lab.FindStatus(now, name)
	leader, isFollowed := findFollowedLeader(now)
	switch {
	case !isFollowed:
		return fmt.Errorf("no quorum confirms that %s still leads", leader.Name)
	case member.Absent, member.Cluster != leader.Cluster:
		return fmt.Errorf("it is not a member of the cluster that %s leads", leader.Name)
	case member.Leader != leader.ID && member.Applied > leader.Index:
		return fmt.Errorf("it is ahead of %s and does not follow it, so it has another log", leader.Name)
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
	_, isLed := findFollowedLeader(now)
	var got []string
	found := false
	for _, s := range now {
		if s.Absent {
			continue
		}
		// A member that is cut off keeps showing an alarm that the cluster has disarmed. A learner doesn't notice that it is.
		mayBeStale := isLed && (s.Leader == "" || s.Role == "learner")
		for _, alarm := range s.Alarms {
			text := alarm + " reported by " + s.Name // Each member reports the alarms of all.
			if mayBeStale {
				text += ", which may not have heard from the leader"
			}
			got = append(got, text)
			found = found || !mayBeStale && (a.Is == "" || strings.EqualFold(alarm, a.Is))
		}
	}
	switch {
	case a.None && len(got) > 0:
		return &lab.Failure{What: "alarms", Want: "none", Got: strings.Join(got, ", ")}
	case found:
		return nil
	}
	if err := requireAlarmWitness(now); err != nil || a.None {
		return err
	}
	return &lab.Failure{What: "alarms", Want: cmp.Or(strings.ToUpper(a.Is), "at least one"), Got: cmp.Or(strings.Join(got, ", "), "none")}
}

// requireAlarmWitness returns an error if only silent members may know of an alarm. A follower hears of one after the leader.
func requireAlarmWitness(now []lab.Status) error {
	for _, s := range now {
		isNamedLeader := func(o lab.Status) bool { return o.Up && o.Role != "learner" && o.Leader == s.ID }
		if !s.Up && s.ID != "" && slices.ContainsFunc(now, isNamedLeader) {
			return fmt.Errorf("could not tell whether there is an alarm: the leader %s does not answer: %s", s.Name, s.Error)
		}
	}
	return requireWitness(now, "whether there is an alarm")
}

// Listing asks what the member list says of one node.
type Listing struct {
	lab.Zeros
	Member       lab.Selector `need:"yes" zero:"no" doc:"node"`
	Started      string       `oneof:"true false" zero:"no" doc:"whether it has started: true or false"`
	Learner      string       `oneof:"true false" zero:"no" doc:"whether it is a learner: true or false"`
	Absent       bool         `doc:"it must not be listed"`
	Serializable bool         `doc:"ask each responding voter for its own list, without a quorum"`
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
	now := lookForVoters(ctx, e)
	up, err := etcd.ListAnswering(e.Cluster, now)
	if err != nil {
		return fmt.Errorf("could not look: %w", err)
	}
	if !l.Serializable {
		return l.judge(ctx, e, nodes, up...)
	}
	for _, voter := range up {
		if err := l.judge(ctx, e, nodes, voter); err != nil {
			return fmt.Errorf("according to %s: %w", voter.Name, err)
		}
	}
	return requireNoRejection(now, "what each member lists")
}

// judge compares nodes with the list of the first member that returns one.
func (l *Listing) judge(ctx context.Context, e *lab.Env, nodes []*lab.Node, through ...*lab.Node) error {
	list, err := etcd.Members(ctx, e.Cluster, l.Serializable, through...)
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
		_, isLed := findFollowedLeader(now)
		isOver := time.Since(began) >= 2*patience(e)
		switch answer := classify(ctx, err); {
		case answer == accepted:
			return &lab.Failure{What: "member list", Want: "no answer", Got: fmt.Sprintf("%d members", len(list.Members))}
		case answer == unclear, isRejection(err.Error()):
			return fmt.Errorf("could not look: %w", err)
		case len(listRejecting(now)) > 0:
			return requireNoRejection(now, "whether the list is refused")
		case answer == silent && isOver && (isLed || l.Serializable):
			return fmt.Errorf("could not tell whether the list is refused, or the members are only slow: %w", err)
		case answer == refused, !isQuorumUp(now) && !l.Serializable, isOver:
			e.Note("", "no %s", err)
			return nil
		}
		if err := lab.Sleep(ctx, resendInterval); err != nil {
			return err
		}
	}
}
