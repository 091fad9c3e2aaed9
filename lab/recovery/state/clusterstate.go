// Package state reads the state of a cluster and its hosts, so that operations can decide and verify, and `status` can advise.
package state

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	random "math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/versions"
)

// Cluster is the state of the cluster when an operation was planned. Each step
// compares the cluster with it first.
type Cluster struct {
	Cluster string // id, hexadecimal
	Leader  string // name
	Version string // of the leader, such as 3.7.3
	Members MemberList
	Token   string // part of the names of all files that the operation keeps
}

// ReadMembership reads the member list that a quorum agrees on. It returns a
// *lab.Failure if the members that answer know no leader: then there is no quorum, and
// the membership can't be changed.
func ReadMembership(ctx context.Context, e *lab.Env) (up []*lab.Node, l etcd.Membership, err error) {
	ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(control.AgreeWithin))
	defer cancel()
	leaderless := false
	err = lab.Until(ctx, "a member list that a quorum agrees on", func(ctx context.Context) (err error) {
		if up, err = etcd.FindAnswering(ctx, e); err != nil {
			return err
		}
		if l, err = etcd.Members(ctx, e.Cluster, false, up...); err != nil {
			look := e.Look(context.WithoutCancel(ctx))
			knows := func(leader bool) bool {
				return slices.ContainsFunc(look, func(s lab.Status) bool { return s.Up && (s.Leader != "") == leader })
			}
			leaderless = knows(false) && !knows(true)
		}
		return err
	})
	if err != nil && leaderless {
		err = lab.Failf("the cluster has no quorum, so its members can't be changed. Start members, or use `recover-quorum`")
	}
	return up, l, err
}

// CallMember is etcd.Call, and asks a busy member again.
func CallMember(ctx context.Context, m *lab.Node, port string, who etcd.Caller) (r etcd.Reception, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(control.AgreeWithin, who.Limit))
	defer cancel()
	err = lab.Until(ctx, m.Name+" to answer", func(ctx context.Context) (err error) {
		r, err = etcd.Call(ctx, m, port, who)
		return err
	})
	return r, err
}

// InspectCluster reads the state of a cluster. It refuses a cluster without quorum, and
// one with a learner, a member that never started or a member outside of this lab. A node that is
// leaving need not have started.
func InspectCluster(ctx context.Context, e *lab.Env, leaving ...*lab.Node) (Cluster, error) {
	if err := refuseRunningSplit(ctx, e); err != nil {
		return Cluster{}, err
	}
	up, l, err := ReadMembership(ctx, e)
	if err != nil {
		return Cluster{}, err
	}
	s := Cluster{Cluster: etcd.HexID(l.Cluster), Token: NewToken()}
	for _, m := range l.Members {
		switch {
		case m.Node == nil:
			return s, lab.Failf("member %s (%s) is not on any of these hosts: %s", m.Name, m.HexID(), strings.Join(m.PeerURLs, ", "))
		case !m.Started() && slices.Contains(leaving, m.Node):
		case !m.Started():
			return s, lab.Failf("%s was added as member %s but never started. Remove it first (`member-remove`)", m.Node.Name, m.HexID())
		case m.Learner:
			return s, lab.Failf("%s is a learner, and etcd allows only one at a time. Promote or remove it first (`member-promote`, `member-remove`)", m.Node.Name)
		}
		if other, twice := s.Members.Find(m.Node.Name); twice {
			return s, lab.Failf("%s is in the member list twice, as %s and %s", m.Node.Name, other.ID, m.HexID())
		}
		s.Members = append(s.Members, Member{Name: m.Node.Name, ID: m.HexID(), Learner: m.Learner, Down: true})
	}
	slices.SortFunc(s.Members, func(a, b Member) int { return IndexOfNode(e, a.Name) - IndexOfNode(e, b.Name) })
	patient, cancel := context.WithTimeout(ctx, e.Spec.Long(control.DeadAfter))
	defer cancel()
	_ = lab.Until(patient, "all members to answer", func(context.Context) error {
		var silent error
		look := e.Look(ctx) // with the outer context, so that the last look is complete
		for i, st := range look {
			at := slices.IndexFunc(s.Members, func(x Member) bool { return x.Name == e.Nodes[i].Name })
			if at < 0 {
				continue
			}
			x := &s.Members[at]
			if x.Down = x.Down && !st.Up; x.Down {
				silent = fmt.Errorf("%s: %s", st.Name, st.Error)
			}
			x.Version = cmp.Or(st.Version, x.Version)
		}
		if leader, ok := lab.FindLeader(look); ok {
			s.Leader, s.Version = leader.Name, leader.Version
		}
		if silent == nil && s.Leader == "" {
			silent = errors.New("the cluster has no leader")
		}
		return silent
	})
	if s.Leader == "" {
		return s, fmt.Errorf("the cluster has a quorum but no leader was found (%s answered)", up[0].Name)
	}
	return s, s.markStaying(ctx, e)
}

// keepsLearners tells whether a release may fail to start after a member that joined as a learner is removed (FE64).
func keepsLearners(version string) bool {
	n, err := versions.Parse(version)
	return err == nil && n[0] == 3 && n[1] == 6 && n[2] < 4
}

// markStaying marks the members that can't be removed for that reason.
func (s Cluster) markStaying(ctx context.Context, e *lab.Env) error {
	if !slices.ContainsFunc(s.Members, func(x Member) bool { return keepsLearners(x.Version) }) {
		return nil
	}
	leader, err := e.Node(s.Leader)
	if err != nil {
		return err
	}
	joined, err := datadir.JoinedMembers(ctx, leader)
	for i := range s.Members {
		s.Members[i].Stays = slices.Contains(joined, s.Members[i].ID)
	}
	return err
}

// InspectWithoutAlarms is inspectCluster, and refuses a cluster with an alarm too.
func InspectWithoutAlarms(ctx context.Context, e *lab.Env, leaving ...*lab.Node) (Cluster, error) {
	s, err := InspectCluster(ctx, e, leaving...)
	if err != nil {
		return s, err
	}
	leader, err := e.Node(s.Leader)
	if err != nil {
		return s, err
	}
	alarms, err := etcd.Alarms(ctx, e, leader)
	if err != nil {
		return s, fmt.Errorf("alarms: %w", err)
	}
	if len(alarms) > 0 {
		return s, lab.Failf("the cluster has an alarm: %s. `free-space` clears NOSPACE, `repair` clears CORRUPT", strings.Join(alarms, ", "))
	}
	return s, nil
}

// InspectForChange is inspectWithoutAlarms for operations that move data directories. It
// refuses a member whose WAL can't be moved.
func InspectForChange(ctx context.Context, e *lab.Env, leaving ...*lab.Node) (Cluster, error) {
	s, err := InspectWithoutAlarms(ctx, e, leaving...)
	if err != nil {
		return s, err
	}
	return s, lab.Each(e.Nodes, func(_ int, m *lab.Node) error {
		if err := settings.VerifyWALDir(ctx, m); lab.VerdictOf(err) == lab.Fail {
			return err
		}
		return nil // a host that can't be reached is no reason to refuse: it may be the one to replace
	})
}

// ResolveNodes finds the nodes of a selector. If the engine has not resolved it,
// ResolveNodes looks at the cluster.
func ResolveNodes(ctx context.Context, e *lab.Env, t lab.Selector) ([]*lab.Node, error) {
	if len(t.Names) == 0 {
		draw := e.Rand
		if draw == nil {
			draw = random.New(random.NewPCG(random.Uint64(), random.Uint64()))
		}
		names, err := lab.ResolveSelector(t.Text, e.Look(ctx), draw)
		if err != nil {
			return nil, lab.Failf("%s", err)
		}
		t.Names = names
		e.Journal.Add(lab.Event{Kind: lab.EventResolved, Selector: &t})
	}
	return etcd.SelectNodes(e.Cluster, t)
}

// ResolveMembers finds the names of the members of a selector.
func ResolveMembers(ctx context.Context, e *lab.Env, was Cluster, t lab.Selector) ([]string, error) {
	nodes, err := ResolveNodes(ctx, e, t)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, m := range nodes {
		if _, in := was.Members.Find(m.Name); !in {
			return nil, lab.Failf("%s is not a member. Members: %s", m.Name, was.Members)
		}
		names = append(names, m.Name)
	}
	return names, nil
}

// ResolveNode finds the one node of a selector.
func ResolveNode(ctx context.Context, e *lab.Env, t lab.Selector) (*lab.Node, error) {
	nodes, err := ResolveNodes(ctx, e, t)
	if err == nil && len(nodes) != 1 {
		err = lab.Failf("%s matches %d nodes, expected one", t.Text, len(nodes))
	}
	if err != nil {
		return nil, err
	}
	return nodes[0], nil
}

// IndexOfNode is the index of a node among all.
func IndexOfNode(e *lab.Env, name string) int {
	return slices.IndexFunc(e.Nodes, func(m *lab.Node) bool { return m.Name == name })
}

// NewToken makes a random token, which is part of the names of an operation's files.
func NewToken() string {
	var b [4]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// removedLifetime is how long a removed member may run until its peers tell it so.
const removedLifetime = 5 * time.Second

// endsSoon tells an etcd in a restart loop, which happens to run at this moment, from one that serves somebody.
func endsSoon(ctx context.Context, m *lab.Node, pid int, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for lab.Sleep(ctx, 200*time.Millisecond) == nil {
		now, err := m.Etcd.State(ctx)
		if err == nil && (!now.Running || now.PID != pid) {
			return true
		}
	}
	return false
}

// CheckNewHosts refuses hosts that can't become members. They must be reachable, run no
// etcd, and have binaries of the cluster's minor release (FE6, FE50). It tells what happens to
// old data.
func CheckNewHosts(ctx context.Context, e *lab.Env, s Cluster, names []string) error {
	for i, name := range names {
		m, err := e.Node(name)
		if err != nil {
			return err
		}
		if slices.Contains(names[:i], name) {
			return lab.Failf("%s is given twice", name)
		}
		st, err := m.Etcd.State(ctx)
		if err != nil {
			return fmt.Errorf("host of %s: %w", name, err)
		}
		data, err := s.describeOldData(ctx, m)
		if err != nil {
			return err
		}
		if st.Running && !endsSoon(ctx, m, st.PID, e.Spec.Long(removedLifetime)) {
			got := fmt.Sprintf("%s runs an etcd that is not a member of this cluster (pid %d)", name, st.PID)
			for _, look := range e.Look(ctx) {
				if look.Name == name && look.Up {
					got += ". It serves cluster " + look.Cluster + " at revision " + strconv.FormatInt(look.Revision, 10)
				}
			}
			if data != "" {
				got += ". It has " + data
			}
			return lab.Failf("%s. Stop it first, if nothing needs it", got)
		}
		if data != "" {
			if split := FindSeparate(ctx, e, e.Look(ctx)); split.SideOf(name) == 0 && split.Sides[0].HasQuorum() && split.Sides[0].Listed > len(split.Sides[0].Hosts) {
				return RefuseSplit(split) // the cluster that would grow is the one that has left
			}
			e.Note(name, "has %s. The new member does not use it: it is kept in %s", data, s.DataAside(m, control.Before))
		}
		if m.Etcd.Bin == "" {
			continue // nothing is on the hosts of a cluster that was adopted read-only
		}
		if err := etcd.VerifyCommonFiles(ctx, e.Spec, m); err != nil {
			return err
		}
		if m.IsFound() && st.Exit == lab.ContainerEnded {
			continue // its image has the etcd
		}
		if m.Etcd.Runner != nil {
			if pod, err := m.Etcd.Runner.IsPod(ctx); err != nil {
				return err
			} else if pod {
				continue // its image has the etcd
			}
		}
		version, err := etcd.Release(ctx, e, m, m.Etcd.Bin)
		if err != nil {
			return err
		}
		if versions.Minor(version) != versions.Minor(s.Version) {
			return lab.Failf("%s has etcd %s, but the cluster runs %s", name, version, versions.Minor(s.Version))
		}
	}
	return nil
}

// describeOldData says whose data a new host has, or nothing if it has none.
func (s Cluster) describeOldData(ctx context.Context, m *lab.Node) (string, error) {
	ids, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
	if err != nil || !ids[0].HasData() {
		return "", err
	}
	switch id, cluster := ids[0].Member, ids[0].Cluster; {
	case !ids[0].IsKnown():
		return "unreadable etcd data", nil
	case cluster == s.Cluster:
		return "the data of member " + id + ", which was removed from this cluster", nil
	}
	return "the data of another cluster (" + ids[0].String() + ")", nil
}

// CheckMembers verifies that the member list is one of those in the plan: the list
// before a step, or the one after it.
func (s Cluster) CheckMembers(ctx context.Context, e *lab.Env, rosters ...MemberList) error {
	_, l, err := ReadMembership(ctx, e)
	if err != nil {
		return err
	}
	if got := etcd.HexID(l.Cluster); got != s.Cluster {
		return &lab.Failure{What: "cluster id", Want: s.Cluster, Got: got}
	}
	var want []string
	for _, r := range rosters {
		if r.Matches(l) {
			return nil
		}
		want = append(want, r.String())
	}
	return &lab.Failure{What: "members", Want: strings.Join(slices.Compact(want), ", or "), Got: DescribeMembership(l)}
}

// WaitForMembers waits until all members of a list answer and follow one leader. It
// ignores members that were down when the operation was planned.
func WaitForMembers(ctx context.Context, e *lab.Env, r MemberList) error {
	var seen error
	err := lab.Until(ctx, "the members to answer", func(ctx context.Context) error {
		look := slices.DeleteFunc(e.Look(ctx), func(s lab.Status) bool {
			x, in := r.Find(s.Name)
			return !in || x.Down
		})
		seen = lab.FollowOneLeader(look)
		return seen
	})
	if err != nil && seen != nil {
		return lab.Failf("the members don't all follow one leader: %s", seen)
	}
	return err
}

// compareWithin is how long etcdrill waits for data that can be compared. Members may be in the
// middle of a compaction, or behind.
const compareWithin = time.Minute

// CompareData compares the data of members, as etcd.Hashes does. It ignores members that were
// down when the operation was planned.
func CompareData(ctx context.Context, e *lab.Env, r MemberList) ([]etcd.Hash, error) {
	up, err := control.FindNodes(e.Cluster, slices.DeleteFunc(slices.Clone(r), func(x Member) bool { return x.Down }).Names())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, e.HashTimeout(compareWithin))
	defer cancel()
	return etcd.Hashes(ctx, e.Cluster, up...)
}

// VerifyEqualData verifies that all members have the same data.
func VerifyEqualData(ctx context.Context, e *lab.Env, r MemberList) error {
	hashes, err := CompareData(ctx, e, r)
	if err != nil {
		return err
	}
	if err := etcd.VerifyEqual(hashes); err != nil {
		return err
	}
	e.Note("", "all members have the same data: %s", etcd.Describe(hashes))
	return nil
}

// FindSuccessor finds a member that can lead while the leader is restarted.
func (s Cluster) FindSuccessor() (string, bool) {
	for _, x := range s.Members {
		if !x.Down && x.Name != s.Leader {
			return x.Name, true
		}
	}
	return "", false
}
