package state

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// A leader may answer a client, and die before any follower learns that the write is committed.
func TestShorterLogGivesUpWrites(t *testing.T) {
	s := Survey{
		Nodes:   []*lab.Node{{Name: "m1"}, {Name: "m2"}},
		Members: make([]DownMember, 2),
		has:     [][]datadir.OnlyCopy{{{}, {}}, {{}, {}}},
		Logs: []datadir.Log{
			{End: datadir.Position{Term: 2, Index: 40}, Commit: 40},
			{End: datadir.Position{Term: 2, Index: 41}, Commit: 40, Tail: []datadir.Entry{{Index: 41, What: "put order", Keys: []string{"order"}}}},
		},
	}
	if lost := s.FindLost(0); len(lost) != 1 || !strings.Contains(lost[0].Unknown, "put order") {
		t.Errorf("m1 lacks %v, want the last write of m2", lost)
	}
	if lost := s.FindLost(1); len(lost) > 0 {
		t.Errorf("m2 lacks %v", lost)
	}
	if ofBoth, ofFirst := s.FindSurvivors(s.Nodes), s.FindSurvivors(s.Nodes[:1]); !slices.Equal(ofBoth, []int{1}) || !slices.Equal(ofFirst, []int{0}) {
		t.Errorf("the survivors are %v of both, and %v of m1; want [1] and [0]", ofBoth, ofFirst)
	}
}
