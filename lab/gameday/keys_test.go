package gameday

import "testing"

func TestOnlyAnEarlierStateOfTheSameClusterPasses(t *testing.T) {
	put := func(created, modified int64) version {
		return version{created: created, modified: modified, sum: uint64(modified)}
	}
	other := func(revision int64) version { return version{created: revision, modified: revision, sum: 99} }
	before := baseline{"a": put(2, 2), "b": put(3, 8), "queue/1": put(4, 4), "c": put(6, 6), "d": put(9, 9), "load/1": put(10, 10),
		"lock": {created: 5, modified: 5, leased: true}}
	rules := keyRules{loadPrefix: "load/", routine: findRoutine(baseline{"queue/0": {}}, nil)}
	again := func(key string) version { return version{created: 100, modified: 100, sum: before[key].sum} }

	for name, c := range map[string]struct {
		after   baseline
		mistake string
		lost    int
	}{
		"unchanged":              {before, "", 0},
		"last night":             {baseline{"a": put(2, 2), "b": put(3, 3), "c": put(6, 6)}, "", 2},
		"written since":          {baseline{"a": put(2, 20), "b": put(3, 8), "c": put(6, 6), "d": put(9, 9)}, "", 0},
		"a hole in the snapshot": {baseline{"b": put(3, 3), "c": put(6, 6)}, keysMissing, 3},
		"the newest key deleted": {baseline{"a": put(2, 2), "b": put(3, 8), "c": put(6, 6), "load/1": put(10, 10)}, keysMissing, 1},
		"empty":                  {baseline{"load/2": put(2, 2)}, emptyCluster, 4},
		"other keys":             {baseline{"x": put(2, 2)}, foreignData, 4},
		"one registers again":    {baseline{"x": put(2, 2), "d": again("d")}, foreignData, 3},
		"all were imported":      {baseline{"a": again("a"), "b": again("b"), "c": again("c"), "d": again("d")}, "", 0},
		"the same names anew":    {baseline{"a": put(2, 2), "b": other(4), "c": other(6)}, foreignData, 3},
	} {
		got := rules.compare(before, c.after)
		mistake := ""
		for _, m := range got.findMistakes() {
			mistake += m.Name
		}
		if mistake != c.mistake || got.Missing+got.Older != c.lost || got.explainDoubt() != "" {
			t.Errorf("%s: %q, %+v; want %q and %d lost", name, mistake, got, c.mistake, c.lost)
		}
	}

	if rules.compare(before, baseline{"a": again("a")}).explainDoubt() == "" {
		t.Error("the value of the oldest key decided whose data it is")
	}
	if rules.compare(baseline{"load/1": put(2, 2)}, baseline{}).explainDoubt() == "" {
		t.Error("a cluster without keys of its own was recognised")
	}
}
