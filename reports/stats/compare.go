package stats

import (
	"math"
	"slices"

	"golang.org/x/perf/benchmath"
)

const (
	// falseAlarms is the chance that noise shows as a difference in any of the comparisons that are made together.
	falseAlarms = 0.05
	// power is the chance that a difference of the detectable size shows.
	power = 0.8
)

// Direction says how a sample differs from its reference.
type Direction string

// NotShown doesn't mean that the samples are equal.
const (
	Higher   Direction = "higher"
	Lower    Direction = "lower"
	NotShown Direction = "not shown"
)

// Difference is the outcome of one comparison.
type Difference struct {
	Direction Direction `json:"direction"`
	// Change is the sample's median less that of its reference.
	Change Range `json:"change"`
	// P is the p-value of the Mann-Whitney U test, multiplied by the number of comparisons.
	P float64 `json:"adjusted_p"`
	// Detectable estimates the difference that such runs show four times in five. It is nil if they could show none.
	Detectable *float64 `json:"detectable"`
	// RunsNeeded is set if there were too few runs to show any difference.
	RunsNeeded int `json:"runs_needed,omitempty"`
	// Pooled says that the rounds of a repeat were compared as if each were a run, because there were few runs.
	Pooled bool `json:"pooled,omitempty"`
}

// Compare tests whether a sample differs from its reference. comparisons counts all that are made together with this one.
func Compare(reference, sample Sample, comparisons int) Difference {
	level := falseAlarms / float64(comparisons) // This is Bonferroni's correction.
	a := sortBounds(reference.pool())
	b := sortBounds(sample.pool())
	d := Difference{Direction: NotShown}
	d.Change.Low = b.median().Low - a.median().High
	d.Change.High = b.median().High - a.median().Low

	if canShow(len(reference), len(sample), level) {
		a = sortBounds(reference.listRunMedians())
		b = sortBounds(sample.listRunMedians())
	}
	d.Pooled = len(a.lows)+len(b.lows) > len(reference)+len(sample)

	// Each direction is tested with the bounds that speak most against it.
	pHigher := testOrder(a.highs, b.lows)
	pLower := testOrder(b.highs, a.lows)
	d.P = min(1, min(pHigher, pLower)*float64(comparisons))
	switch {
	case !canShow(len(a.lows), len(b.lows), level):
		d.RunsNeeded = countRunsNeeded(level)
		return d
	case pHigher <= level:
		d.Direction = Higher
	case pLower <= level:
		d.Direction = Lower
	}
	d.Detectable = estimateDetectable(a, b, level)
	return d
}

// HasScatter tells whether any value of two samples is known to be above another one. Otherwise Compare can't find a difference.
func HasScatter(a, b Sample) bool {
	values := append(a.pool(), b.pool()...)
	return Highest(values).Low > Lowest(values).High
}

// IsAtMost tells whether a sample is shown to be no higher than another, by a one-sided test of the medians of their runs.
// It needs no correction for several comparisons, if the caller's claim is that all of them hold.
func IsAtMost(sample, limit Sample) bool {
	highs := sortBounds(sample.listRunMedians()).highs
	lows := sortBounds(limit.listRunMedians()).lows
	for i, v := range lows {
		lows[i] = math.Nextafter(v, math.Inf(1)) // An equal value keeps within the limit.
	}
	return canShow(len(highs), len(lows), falseAlarms) && testOrder(highs, lows)/2 <= falseAlarms
}

// testOrder returns the two-sided p-value if the first values tend to be below the second ones, and 1 otherwise.
// With ties, benchmath's exact test is only right in that order.
func testOrder(lower, higher []float64) float64 {
	if countPairsAbove(higher, lower, 0) <= countPairsAbove(lower, higher, 0) {
		return 1
	}
	return benchmath.AssumeNothing.Compare(newSample(lower), newSample(higher)).P
}

// countPairsAbove counts the pairs in which x is above y+shift. Both lists are sorted.
func countPairsAbove(xs, ys []float64, shift float64) int {
	pairs, below := 0, 0
	for _, x := range xs {
		for below < len(ys) && ys[below]+shift < x {
			below++
		}
		pairs += below
	}
	return pairs
}

// canShow tells whether samples of these sizes pass the test when they don't overlap at all.
func canShow(n, m int, level float64) bool {
	apart := make([]float64, n+m)
	for i := range apart {
		apart[i] = float64(i)
	}
	return testOrder(apart[:n], apart[n:]) <= level
}

func countRunsNeeded(level float64) int {
	runs := 2
	for !canShow(runs, runs, level) {
		runs++
	}
	return runs
}

// estimateDetectable starts from the confidence interval of the shift between the samples (Hodges and Lehmann).
// A shift of half its width shows every second time, so that is scaled up to the wanted power.
func estimateDetectable(a, b bounds, level float64) *float64 {
	n := float64(len(a.lows))
	m := float64(len(b.lows))
	z := normalQuantile(1 - level/2)
	deviation := math.Sqrt(n * m * (n + m + 1) / 12)
	outliers := int(max(0, n*m/2-z*deviation))

	width := findShift(b.highs, a.lows, outliers) + findShift(a.highs, b.lows, outliers)
	if math.IsInf(width, 0) {
		return nil
	}
	size := width / 2 * (z + normalQuantile(power)) / z
	return new(math.Round(max(0, size)*1e6) / 1e6)
}

// findShift returns how far lows must move up until highs are above them in no more than so many pairs.
func findShift(highs, lows []float64, pairs int) float64 {
	tooSmall := -slices.Max(lows) - 1
	enough := 0.0
	for _, v := range highs {
		if !math.IsInf(v, 1) {
			enough = v
		}
	}
	if countPairsAbove(highs, lows, enough) > pairs {
		return math.Inf(1)
	}

	for range 60 {
		middle := (tooSmall + enough) / 2
		if countPairsAbove(highs, lows, middle) > pairs {
			tooSmall = middle
		} else {
			enough = middle
		}
	}
	return enough
}

func normalQuantile(p float64) float64 { return math.Sqrt2 * math.Erfinv(2*p-1) }
