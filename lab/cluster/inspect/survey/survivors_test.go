package survey

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

func withLog(name string, term, index uint64) *Record {
	return &Record{Name: name, Log: datadir.Log{End: datadir.Position{Term: term, Index: index}}}
}

// A leader may answer a client, and die before any follower learns that the write is committed.
func TestShorterLogGivesUpWrites(t *testing.T) {
	all := Records{withLog("m1", 2, 40), withLog("m2", 2, 41)}
	all[1].Log.Tail = []datadir.Entry{{Index: 41, What: "put order", Keys: []string{"order"}}}

	if lost := all.FindLost(all[0]); len(lost) != 1 || !strings.Contains(lost[0].Unknown, "put order") {
		t.Errorf("m1 lacks %v, want the last write of m2", lost)
	}
	if lost := all.FindLost(all[1]); len(lost) > 0 {
		t.Errorf("m2 lacks %v", lost)
	}
	if got := all.FindSurvivors(); got.String() != "m2" {
		t.Errorf("the survivors are %s, want m2", got)
	}
}

// The longest log may lack writes: older disks that were started get higher terms.
func TestWritesCountMoreThanTerms(t *testing.T) {
	some := datadir.OnlyCopy{Count: 1}
	unknown := datadir.OnlyCopy{Unknown: "?"}
	for name, c := range map[string]struct {
		first, second   datadir.OnlyCopy // what each has, and the other lacks
		rank, survivors string
	}{
		"the same writes":               {rank: "m2, m1", survivors: "m2, m1"},
		"a higher term without a write": {first: some, rank: "m1, m2", survivors: "m1"},
		"each has something":            {first: some, second: some, rank: "m2, m1"},
		"not known":                     {first: unknown, second: unknown, rank: "m2, m1"},
	} {
		all := Records{withLog("m1", 2, 9), withLog("m2", 4, 7)}
		all[0].Overlaps = map[string]Overlap{"m2": {Only: c.first}}
		all[1].Overlaps = map[string]Overlap{"m1": {Only: c.second}}
		if all.Rank().String() != c.rank || all.FindSurvivors().String() != c.survivors {
			t.Errorf("%s: %s, of which %s lose nothing", name, all.Rank(), all.FindSurvivors())
		}
	}
}
