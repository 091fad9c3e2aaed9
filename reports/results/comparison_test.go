package results

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// spread returns runs whose expected figure rises from a value in steps of 1%.
func spread(count int, term string, from float64) (runs []*Run) {
	for i := range count {
		runs = append(runs, newMeasuredRun(expected(term, from*(1+float64(i)/100))))
	}
	return runs
}

func alike(count int, m lab.Measurement) (runs []*Run) {
	for range count {
		runs = append(runs, newMeasuredRun(m))
	}
	return runs
}

func TestRegressionLimitNeedsAProofForEitherVerdict(t *testing.T) {
	unseen := lab.Measurement{Term: "outage", AtMost: new(0.02), Resolution: 0.03, IsExpected: true}
	open := lab.Measurement{Term: "rto", AtLeast: 0.5, IsExpected: true}
	unexpected := func(value float64) lab.Measurement { return measured(lab.Quantity{Term: "rto"}, 0, value) }
	for _, c := range []struct {
		name          string
		baseline, now []*Run
		want          lab.Verdict
	}{
		{name: "the same", baseline: spread(6, "rto", 1), now: spread(6, "rto", 1), want: lab.Pass},
		{name: "worse within the share", baseline: spread(6, "rto", 1), now: spread(6, "rto", 1.1), want: lab.Pass},
		{name: "near the limit", baseline: spread(6, "rto", 1), now: spread(6, "rto", 1.19), want: lab.Inconclusive},
		{name: "beyond the share", baseline: spread(6, "rto", 1), now: spread(6, "rto", 1.3), want: lab.Fail},
		{name: "better", baseline: spread(6, "rto", 1), now: spread(6, "rto", 0.1), want: lab.Pass},
		{name: "few runs, much worse", baseline: spread(3, "rto", 1), now: spread(3, "rto", 9), want: lab.Inconclusive},
		{name: "few runs, the same", baseline: spread(3, "rto", 1), now: spread(3, "rto", 1), want: lab.Inconclusive},
		{name: "less throughput", baseline: spread(6, "throughput", 100), now: spread(6, "throughput", 70), want: lab.Fail},
		{name: "more throughput", baseline: spread(6, "throughput", 100), now: spread(6, "throughput", 200), want: lab.Pass},
		{name: "no elections", baseline: spread(4, "elections", 0), now: spread(4, "elections", 0), want: lab.Pass},
		{name: "no outage seen", baseline: alike(4, unseen), now: alike(4, unseen), want: lab.Pass},
		{name: "no upper bound", baseline: spread(6, "rto", 1), now: alike(6, open), want: lab.Inconclusive},
		{name: "not in the baseline", baseline: spread(6, "outage", 1), now: spread(6, "rto", 1), want: lab.Inconclusive},
		{name: "nothing expected", baseline: spread(6, "rto", 1), now: alike(6, unexpected(1)), want: lab.Inconclusive},
		{name: "one loss", baseline: spread(9, "lost", 0), now: append(spread(9, "lost", 0), spread(1, "lost", 1)...), want: lab.Fail},
		{
			name: "one large loss", baseline: spread(20, "lost", 5), now: append(spread(20, "lost", 1), spread(1, "lost", 900)...),
			want: lab.Inconclusive,
		},
	} {
		if r := New(Input{Runs: c.now, Baseline: c.baseline, MaxRegression: new(0.2)}); r.Verdict != c.want {
			t.Errorf("%s: got %s, want %s", c.name, r.Verdict, c.want)
		}
	}
}

func TestOneRunWithLostWritesIsTheFirstFinding(t *testing.T) {
	newLossRuns := func(rto float64, lost ...float64) (runs []*Run) {
		for _, n := range lost {
			runs = append(runs, newMeasuredRun(expected("rto", rto), measured(lab.Quantity{Term: "lost"}, 0, n)))
		}
		return runs
	}
	r := New(Input{Baseline: newLossRuns(2, 0, 0, 0, 0, 0), Runs: newLossRuns(1, 0, 0, 3, 0, 0)})
	var got []string
	for _, c := range r.ListFindings() {
		got = append(got, fmt.Sprint(c.Name, " ", c.Finding()))
	}
	if want := []string{"lost worse", "rto better"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// newNoisyRuns have 30 figures of pure noise, each of them twice, and an expected one.
func newNoisyRuns(random *rand.Rand, count int, rto float64) (runs []*Run) {
	for range count {
		all := []lab.Measurement{expected("rto", rto+random.Float64())}
		for i := range 30 {
			value := random.Float64()
			for _, term := range []string{"outage", "total-outage"} {
				all = append(all, measured(lab.Quantity{Term: term, Period: fmt.Sprint("fault", i)}, 0, value))
			}
		}
		runs = append(runs, newMeasuredRun(all...))
	}
	return runs
}

func TestOtherFiguresDoNotDrownAnExpectedOne(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	r := New(Input{Baseline: newNoisyRuns(random, 4, 1), Runs: newNoisyRuns(random, 4, 4)})
	if findings := r.ListFindings(); len(findings) != 1 || findings[0].Name != "rto" {
		t.Errorf("got %d findings", len(findings))
	}
	if tests := countTests(r.ListCompared()); tests != 31 {
		t.Errorf("got %d tests, want one for each distinct figure", tests)
	}
}
