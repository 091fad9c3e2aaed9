package lab_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestPick(t *testing.T) {
	look := []lab.Status{
		{Name: "m1", Up: true, Role: "follower", Term: 3},
		{Name: "m2", Up: true, Role: "leader", Term: 2}, // deposed, does not know it
		{Name: "m3", Up: true, Role: "leader", Term: 3},
		{Name: "m4", Up: false},
		{Name: "m5", Up: true, Role: "follower", Term: 3},
		{Name: "m6", Up: true, Role: "learner", Term: 3},
		{Name: "m7", Absent: true},
	}
	for role, want := range map[string]string{
		"leader": "m3", "followers": "m1 m2 m4 m5", "learner": "m6", "voters": "m1 m2 m3 m4 m5", "all": "m1 m2 m3 m4 m5 m6",
		"spare": "m7", "down": "m4", "up": "m1 m2 m3 m5 m6", "m2, m4": "m2 m4", "m1": "m1",
	} {
		got, err := lab.ResolveSelector(role, look, rand.New(rand.NewPCG(1, 2)))
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s: got %v, %v; want %s", role, got, err, want)
		}
	}
	for role, n := range map[string]int{"minority": 2, "majority": 3, "follower": 1, "random": 1} {
		for seed := range uint64(10) {
			got, err := lab.ResolveSelector(role, look, rand.New(rand.NewPCG(seed, 0)))
			if err != nil || len(got) != n {
				t.Errorf("%s: got %v, %v; want %d names", role, got, err, n)
			}
			if (role == "minority" || role == "majority") && !slices.Contains(got, "m3") {
				t.Errorf("%s without the leader: %v", role, got)
			}
			if role == "follower" && slices.Contains(got, "m4") {
				t.Errorf("follower: m4 is down, nobody knows whether it follows")
			}
		}
	}
	for _, role := range []string{"leader", "followers", "follower", "learner", "spare", "m9", "minority"} {
		if got, err := lab.ResolveSelector(role, []lab.Status{{Name: "m1", Up: true, Role: "none"}}, rand.New(rand.NewPCG(1, 2))); err == nil {
			t.Errorf("%s: picked %v where nobody is", role, got)
		}
	}
}

func TestQuorumIsMoreThanHalf(t *testing.T) {
	for n, want := range map[int][2]int{1: {1, 0}, 2: {2, 0}, 3: {2, 1}, 4: {3, 1}, 5: {3, 2}} {
		if lab.Quorum(n) != want[0] || lab.Tolerates(n) != want[1] {
			t.Errorf("%d members: quorum %d, may lose %d; want %v", n, lab.Quorum(n), lab.Tolerates(n), want)
		}
	}
}

func TestWorst(t *testing.T) {
	for _, c := range []struct {
		in   []lab.Verdict
		want lab.Verdict
	}{
		{[]lab.Verdict{lab.Pass, lab.Inconclusive, lab.Error, lab.Fail}, lab.Fail},
		{[]lab.Verdict{lab.Pass, lab.Inconclusive, lab.Error}, lab.Error},
		{[]lab.Verdict{lab.Pass, lab.Inconclusive}, lab.Inconclusive},
		{[]lab.Verdict{lab.Skipped, lab.Pass}, lab.Pass},
		{[]lab.Verdict{lab.Skipped}, lab.Skipped},
	} {
		if got := lab.Worst(c.in...); got != c.want {
			t.Errorf("%v: got %q, want %q", c.in, got, c.want)
		}
	}
}

func TestQuote(t *testing.T) {
	if got, want := lab.Quote([]string{"etcdctl", "put", "a b", "it's", "", "x=1"}), `etcdctl put 'a b' 'it'\''s' '' x=1`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSizesForPeopleAreRounded(t *testing.T) {
	for size, want := range map[lab.Bytes]string{0: "0B", 1023: "1023B", 8000000: "7.6MiB", 2 << 30: "2GiB", 1 << 41: "2048GiB"} {
		if got := size.Rounded(); got != want {
			t.Errorf("want %s, got %s", want, got)
		}
	}
}
