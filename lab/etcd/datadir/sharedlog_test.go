package datadir

import "testing"

func TestShared(t *testing.T) {
	log := func(end uint64, sums ...uint64) Log { return Log{End: Position{Term: 2, Index: end}, sums: sums} }
	for name, c := range map[string]struct {
		one, other Log
		index      uint64
		known      bool
	}{
		"equal":                            {log(5, 3, 4, 5), log(5, 3, 4, 5), 5, true},
		"one is behind":                    {log(5, 3, 4, 5), log(4, 4), 4, true},
		"they part":                        {log(7, 3, 4, 5, 6, 7), log(6, 2, 3, 4, 50, 60), 4, true},
		"they part before the files":       {log(5, 3, 4, 5), log(5, 40, 50), 3, true},
		"no entry is in the files of both": {log(9, 8, 9), log(4, 3, 4), 0, false},
		"no entries at all":                {log(9), log(9), 0, false},
	} {
		for _, pair := range [][2]Log{{c.one, c.other}, {c.other, c.one}} {
			index, known := pair[0].Shared(pair[1])
			if known != c.known || known && index != c.index {
				t.Errorf("%s: %d, %v, want %d, %v", name, index, known, c.index, c.known)
			}
		}
	}
}

func TestALongerLogWithOtherEntriesLacksThoseOfTheShorterOne(t *testing.T) {
	log := func(end uint64, sums ...uint64) Log { return Log{End: Position{Term: 2, Index: end}, sums: sums} }
	written := log(8, 6, 7, 8)
	for want, l := range map[uint64]Log{6: log(9, 6, 70, 80, 90), 7: log(7, 6, 7), 9: log(9, 6, 7, 8, 9), 20: log(20, 19, 20)} {
		if got := l.FollowsUpTo(written); got != want {
			t.Errorf("%v follows up to %d, want %d", l.sums, got, want)
		}
	}
}
