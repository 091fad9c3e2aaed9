// Package state has what journals keep of a cluster and its hosts, and the checks with which steps compare the cluster with that.
package state

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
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

// NewToken makes a random token, which is part of the names of an operation's files.
func NewToken() string {
	var b [4]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// CheckMembers verifies that the member list is one of those in the plan: the list
// before a step, or the one after it.
func (s Cluster) CheckMembers(ctx context.Context, e *lab.Env, rosters ...MemberList) error {
	_, l, err := survey.ReadMembership(ctx, e)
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

// VerifyEqualData verifies that all members have the same data. It ignores members that were
// down when the operation was planned.
func VerifyEqualData(ctx context.Context, e *lab.Env, r MemberList) error {
	up, err := control.FindNodes(e.Cluster, r.Voters().Up()) // Learners tell no hash.
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, etcd.CompareTimeout(e.Cluster, survey.CompareLimit, len(up)))
	defer cancel()
	hashes, err := etcd.Hashes(ctx, e.Cluster, up...)
	if err != nil {
		return err
	}
	if err := etcd.VerifyEqual(hashes); err != nil {
		return err
	}
	e.Note("", "all members have the same data: %s", etcd.Describe(hashes))
	return nil
}
