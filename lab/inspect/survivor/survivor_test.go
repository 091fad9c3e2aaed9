package survivor

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// A leader may answer a client, and die before any follower learns that the write is committed.
func TestShorterLogGivesUpWrites(t *testing.T) {
	s := Set{
		Nodes:   []*lab.Node{{Name: "m1"}, {Name: "m2"}},
		Members: make([]Member, 2),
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
	if ofBoth, ofFirst := s.FindSurvivors(s.Nodes), s.FindSurvivors(s.Nodes[:1]); !slices.Equal(ofBoth, []int{1}) ||
		!slices.Equal(ofFirst, []int{0}) {
		t.Errorf("the survivors are %v of both, and %v of m1; want [1] and [0]", ofBoth, ofFirst)
	}
}

// The longest log may lack writes: older disks that were started get higher terms.
func TestWritesCountMoreThanTerms(t *testing.T) {
	none, some := datadir.OnlyCopy{}, datadir.OnlyCopy{Count: 1}
	for name, c := range map[string]struct {
		has       [][]datadir.OnlyCopy // [i][j]: what i has and j lacks
		best      int
		survivors int
	}{
		"the same writes":               {[][]datadir.OnlyCopy{{none, none}, {none, none}}, 1, 2},
		"a higher term without a write": {[][]datadir.OnlyCopy{{none, some}, {none, none}}, 0, 1},
		"each has something":            {[][]datadir.OnlyCopy{{none, some}, {some, none}}, 1, 0},
		"not known":                     {[][]datadir.OnlyCopy{{none, {Unknown: "?"}}, {{Unknown: "?"}, none}}, 1, 0},
	} {
		s := Set{Nodes: []*lab.Node{{Name: "m1"}, {Name: "m2"}}, Members: make([]Member, 2), has: c.has,
			Logs: []datadir.Log{{End: datadir.Position{Term: 2, Index: 9}}, {End: datadir.Position{Term: 4, Index: 7}}}}
		if rank := s.Rank(); len(rank) != 2 || rank[0] != c.best || len(s.FindSurvivors(s.Nodes)) != c.survivors {
			t.Errorf("%s: %v, of which %v lose nothing", name, rank, s.FindSurvivors(s.Nodes))
		}
	}
}
