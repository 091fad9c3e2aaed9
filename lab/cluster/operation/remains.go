package operation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// An undo that returns no error doesn't prove that the cluster is as it was. So the journal has the members as they
// were before the first step, and a rollback ends by comparing them.

// MemberState is what was seen of a node.
type MemberState struct {
	Name    string `json:"name"`
	Unread  bool   `json:"unread,omitempty"` // neither its etcd nor its host answered
	Running bool   `json:"running,omitempty"`
	Serving bool   `json:"serving,omitempty"` // it has a leader
	Absent  bool   `json:"absent,omitempty"`  // it is no member
	Cluster string `json:"cluster,omitempty"`
	Version string `json:"version,omitempty"`
}

const (
	hostLimit   = 3 * time.Second  // for a host to say whether its etcd runs; it may be gone
	settleLimit = 15 * time.Second // for members that were just started to find their leader
)

// observe returns nothing for hosts that were opened without their members.
func (r *runner) observe(ctx context.Context) []MemberState {
	if !hasMembers(r.e) {
		return nil
	}
	members := make([]MemberState, len(r.e.Nodes))
	_ = r.wrap(ctx, "look at the members", func(ctx context.Context) error {
		members = observe(ctx, r.e)
		return nil
	})
	return members
}

func hasMembers(e *lab.Env) bool { return len(e.Nodes) > 0 && e.Nodes[0].Etcd.Service != nil }

func observe(ctx context.Context, e *lab.Env) []MemberState {
	members := make([]MemberState, len(e.Nodes))
	_ = lab.Each(e.Look(ctx), func(i int, s lab.Status) error {
		members[i] = observeMember(ctx, e, e.Nodes[i], s)
		return nil
	})
	return members
}

func observeMember(ctx context.Context, e *lab.Env, m *lab.Node, s lab.Status) MemberState {
	if s.Up {
		return MemberState{Name: m.Name, Running: true, Serving: s.Leader != "", Absent: s.Absent, Cluster: s.Cluster, Version: s.Version}
	}
	ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(hostLimit))
	defer cancel()
	process, err := m.Etcd.State(ctx)
	return MemberState{Name: m.Name, Unread: err != nil, Running: process.Running, Absent: s.Absent}
}

// findRemains lists what is still changed after all undos.
func (r *runner) findRemains(ctx context.Context) []string {
	var remains []string
	for _, s := range r.steps {
		if s.Lasting != "" && slices.Contains(r.j.state.undone, s.Name) {
			remains = append(remains, s.Lasting)
		}
	}

	before := r.j.state.before
	now := r.observe(ctx)
	if len(before) != len(now) {
		return append(remains, "the members were not compared, because the journal of an older etcdrill lacks their earlier state")
	}

	settling, cancel := r.e.WithTimeout(ctx, settleLimit)
	defer cancel()
	for isSettling(before, now) && lab.Sleep(settling, 200*time.Millisecond) == nil {
		now = r.observe(ctx)
	}

	for i, was := range before {
		if change := describeChange(was, now[i]); change != "" {
			remains = append(remains, was.Name+" "+change)
		}
	}
	return remains
}

// isSettling tells that a member which served before runs again, but has no leader yet.
func isSettling(before, now []MemberState) bool {
	for i, was := range before {
		if was.Serving && now[i].Running && !now[i].Serving {
			return true
		}
	}
	return false
}

// describeChange continues a sentence that begins with the member's name. It is empty if the member is as it was.
func describeChange(was, now MemberState) string {
	switch {
	case !was.Absent && now.Absent:
		return "is no longer a member"
	case was.Unread:
		return ""
	case now.Unread:
		return "can't be checked, because its host doesn't answer"
	case was.Running && !now.Running:
		return "was running, and is stopped"
	case !was.Running && now.Running:
		return "was stopped, and is running"
	case !was.Serving:
		return ""
	case !now.Serving:
		return "had a leader, and has none"
	case was.Cluster != now.Cluster:
		return fmt.Sprintf("was in cluster %s, and is in cluster %s", was.Cluster, now.Cluster)
	case was.Version != now.Version:
		return fmt.Sprintf("ran etcd %s, and runs %s", was.Version, now.Version)
	}
	return ""
}
