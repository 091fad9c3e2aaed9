package stats

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func exact(values ...float64) Sample {
	var s Sample
	for _, v := range values {
		s = append(s, []Range{Exactly(v)})
	}
	return s
}

func repeated(value Range, runs int) Sample { return slices.Repeat(Sample{{value}}, runs) }

// drawFailovers models two followers, each with a timeout between 1 and 2.
func drawFailovers(random *rand.Rand, runs int, shift float64) Sample {
	var s Sample
	for range runs {
		s = append(s, exact(shift+1+min(random.Float64(), random.Float64()))...)
	}
	return s
}

func TestSummaryHasMedianIntervalAndWorst(t *testing.T) {
	got := Summarize(exact(10, 1, 2, 3, 4, 5, 6, 7, 8, 9))
	if got.Median != Exactly(5.5) || *got.Interval != (Range{Low: 2, High: 9}) || got.Worst != Exactly(10) {
		t.Errorf("got %+v with interval %v", got, got.Interval)
	}
	for runs := 1; runs < 100; runs++ {
		if interval := Summarize(repeated(Exactly(1), runs)).Interval; (interval != nil) != (runs >= 6) {
			t.Errorf("%d runs have the interval %v", runs, interval)
		}
	}
}

func TestUnknownValuesWidenTheSummary(t *testing.T) {
	got := Summarize(slices.Concat(exact(1, 2, 3, 4, 5), repeated(AtLeast(0), 2)))
	if got.Count != 7 || got.Median != (Range{Low: 2, High: 4}) || got.Worst != AtLeast(5) || !got.Interval.IsOpen() {
		t.Errorf("got %+v with interval %v", got, got.Interval)
	}
}

func TestDifferenceMustHoldForAnyValueInTheRanges(t *testing.T) {
	reference := exact(11, 12, 13, 14, 15, 16)
	for _, c := range []struct {
		name   string
		sample Sample
		want   Direction
	}{
		{name: "all above", sample: exact(21, 22, 23, 24, 25, 26), want: Higher},
		{name: "all below", sample: exact(1, 2, 3, 4, 5, 6), want: Lower},
		{name: "equal", sample: reference, want: NotShown},
		{name: "open above", sample: repeated(AtLeast(20), 6), want: Higher},
		{name: "open from below", sample: repeated(AtLeast(1), 6), want: NotShown},
		{name: "too short to see", sample: repeated(Range{High: 1}, 6), want: Lower},
		{name: "only the survivors are below", sample: slices.Concat(exact(1, 2, 3, 4, 5, 6), repeated(AtLeast(0), 4)), want: NotShown},
	} {
		if got := Compare(reference, c.sample, 1); got.Direction != c.want {
			t.Errorf("%s: got %+v, want %s", c.name, got, c.want)
		}
	}
}

func TestMoreComparisonsNeedMoreRuns(t *testing.T) {
	low, high := exact(1, 2, 3, 4), exact(5, 6, 7, 8)
	if got := Compare(low, high, 1); got.Direction != Higher {
		t.Errorf("alone: %+v", got)
	}
	if got := Compare(low, high, 10); got.Direction != NotShown || got.RunsNeeded != 6 || got.Detectable != nil {
		t.Errorf("among ten: %+v", got)
	}
}

func TestTiesGiveOneAnswerInBothOrders(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var counts []float64
		for range 20 {
			counts = append(counts, float64(random.IntN(7)/3))
		}
		a, b := exact(counts[:6]...), exact(counts[6:]...)
		if forward, back := Compare(a, b, 1), Compare(b, a, 1); forward.P != back.P || forward.P == 0 {
			t.Fatalf("%v: p is %v and %v", counts, forward.P, back.P)
		}
	}
}

func TestNoiseRarelyShowsAndTheDetectableSizeUsuallyDoes(t *testing.T) {
	const trials, runs, comparisons = 1000, 12, 10
	random := rand.New(rand.NewPCG(3, 4))
	alarms, detections := 0, 0
	for range trials {
		same := Compare(drawFailovers(random, runs, 0), drawFailovers(random, runs, 0), comparisons)
		if same.Direction != NotShown {
			alarms++
		}
		if Compare(drawFailovers(random, runs, 0), drawFailovers(random, runs, *same.Detectable), comparisons).Direction == Higher {
			detections++
		}
	}
	if alarms > 10 || detections < 700 || detections > 900 {
		t.Errorf("%d false alarms and %d detections, want about 5 and 800", alarms, detections)
	}
}

func TestRoundsOfOneRunAreNoIndependentEvidence(t *testing.T) {
	var a, b Sample
	for run := range 6 {
		a = append(a, slices.Repeat([]Range{Exactly(float64(run))}, 25))
		b = append(b, slices.Repeat([]Range{Exactly(float64(run) + 1.5)}, 25))
	}
	if got := Compare(a, b, 1); got.Direction != NotShown || got.Pooled {
		t.Errorf("six runs: %+v", got)
	}
	if got := Compare(a[:1], b[:1], 1); !got.Pooled {
		t.Errorf("one run is not marked: %+v", got)
	}
	if got := Summarize(a); *got.Interval != (Range{Low: 0, High: 5}) {
		t.Errorf("the interval %v is narrower than that of six runs", got.Interval)
	}
}

func TestLimitIsRarelyProvenUnlessItHolds(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	countProofs := func(runs int, factor float64) (proofs int) {
		for range 200 {
			if IsAtMost(drawFailovers(random, runs, 0).Scale(factor), drawFailovers(random, runs, 0).Scale(1.2)) {
				proofs++
			}
		}
		return proofs
	}
	if proofs := countProofs(6, 1.25); proofs > 10 {
		t.Errorf("a limit that is broken was proven %d times in 200", proofs)
	}
	if proofs := countProofs(20, 1); proofs < 180 {
		t.Errorf("20 unchanged failovers kept within 20%% only %d times in 200", proofs)
	}
}
