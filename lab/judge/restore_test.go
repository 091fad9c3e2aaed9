package judge

import (
	"fmt"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// Five writes get the revisions 101 to 105. After an outage the cluster has some of them.
func TestRestoresOfOthersNeedEvidence(t *testing.T) {
	leader := func(cluster string, term, index uint64, revision int64) lab.Status {
		return lab.Status{Name: "m1", Up: true, Role: "leader", Cluster: cluster, Term: term, Index: index, Revision: revision}
	}
	for name, c := range map[string]struct {
		after         lab.Status
		kept          []int64
		lost, undone  int
		revisionsFail bool
	}{
		"a new ID and a bump":             {leader("b", 2, 8, 1e9), nil, 0, 5, false},
		"a bump alone":                    {leader("a", 2, 8, 1e9), []int64{101, 102}, 0, 3, false},
		"a new log without a bump":        {leader("a", 2, 8, 50), nil, 0, 5, true},
		"nothing is missing":              {leader("b", 2, 8, 105), []int64{101, 102, 103, 104, 105}, 0, 0, false},
		"a hole in the restored data":     {leader("b", 2, 8, 1e9), []int64{101, 103}, 1, 2, false},
		"the end of the log is forgotten": {leader("a", 4, 124, 102), []int64{101, 102}, 3, 0, true},
		"an empty cluster":                {leader("b", 2, 8, 1), nil, 5, 0, true},
	} {
		d := &lab.Drill{Cluster: lab.Spec{Adopt: &lab.Adopt{}}, Load: &lab.LoadSpec{}}
		events := []lab.Event{
			{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: d}},
			{Kind: lab.EventStatus, Status: new(leader("a", 3, 120, 100))},
			{Kind: lab.EventStatus, T: 5, Status: new(leader("a", 3, 126, 105))},
			{Kind: lab.EventStatus, T: 21, Status: &c.after},
			{Kind: lab.EventEnd, T: 30, Verdict: lab.Pass},
		}
		var ops []lab.Op
		add := func(second int64, kind, key string, revision, mod int64) {
			ops = append(ops, lab.Op{Client: lab.ClientWriteProbe, Kind: kind, Key: key, Value: key,
				Call: second * 1e9, Return: second*1e9 + 1, Outcome: lab.OK, Revision: revision, Mod: mod})
		}
		for revision := int64(101); revision <= 105; revision++ {
			add(revision-100, lab.OpPut, fmt.Sprint("p", revision), revision, 0)
		}
		end := c.after.Revision + 1
		add(20, lab.OpMarker, "end", end, 0)
		for _, revision := range c.kept {
			add(22, lab.OpFinal, fmt.Sprint("p", revision), end, revision)
		}
		add(22, lab.OpFinal, "end", end, end)
		add(22, lab.OpFinal, "", end, 0)

		r := Report(t.Context(), events, ops)
		revisionsFail := slices.ContainsFunc(r.Expect, func(e lab.ExpectReport) bool { return e.Text == "revisions" && e.Verdict == lab.Fail })
		if *r.LostWrites != c.lost || r.UndoneWrites != c.undone || revisionsFail != c.revisionsFail {
			t.Errorf("%s: %d lost, %d undone, restores %q: %s", name, *r.LostWrites, r.UndoneWrites, r.Restores, r.Reason)
		}
		if passed := r.Verdict == lab.Pass; passed != (c.lost+c.undone == 0) {
			t.Errorf("%s: %s, although the drill allows no undone writes: %s", name, r.Verdict, r.Reason)
		}
	}
}
