package operation

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func TestACopyDoesNotUseUpTheTimeOfItsStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &dataGuard{e: &lab.Env{Cluster: &lab.Cluster{}}}
		step, cancel := g.withTimeout(t.Context(), stepLimit)
		defer cancel()
		copying, end := g.beginCopy(step, &lab.Node{Name: "m1"}, "copy")
		<-copying.Done()
		end()
		if step.Err() != nil {
			t.Error("the step has ended with the copy")
		}
		<-step.Done()
	})
}

func TestOnlyAQuorumThatServesSparesTheCopy(t *testing.T) {
	serving := func(name, cluster string) MemberState {
		return MemberState{Name: name, Running: true, Serving: true, Cluster: cluster}
	}
	m1, m2, m3 := serving("m1", "a"), serving("m2", "a"), serving("m3", "a")
	for name, c := range map[string]struct {
		seen     []MemberState
		learners []string
		unread   int // voters that are on none of the hosts
		stopping []string
		want     bool
	}{
		"one of three":        {seen: []MemberState{m1, m2, m3}, want: true},
		"beside a spare host": {seen: []MemberState{m1, m2, m3, {Name: "m4", Absent: true}}, want: true},
		"two at once":         {seen: []MemberState{m1, m2, m3}, stopping: []string{"m2"}},
		"another is silent":   {seen: []MemberState{m1, m2, {Name: "m3", Unread: true}}},
		"another cluster":     {seen: []MemberState{m1, serving("m2", "b"), serving("m3", "b")}},
		"the only member":     {seen: []MemberState{m1}},
		"the only voter":      {seen: []MemberState{m1, m2, m3}, learners: []string{"m2", "m3"}},
		"three of five":       {seen: []MemberState{m1, m2, m3}, unread: 2},
	} {
		view := quorumView{seen: c.seen, list: make([]etcd.Listed, c.unread)}
		for _, s := range c.seen {
			if !s.Absent {
				view.list = append(view.list, etcd.Listed{Node: &lab.Node{Name: s.Name}, Learner: slices.Contains(c.learners, s.Name)})
			}
		}
		if got := view.keepsQuorum(&lab.Node{Name: "m1"}, append(c.stopping, "m1")); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
