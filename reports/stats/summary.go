// Package stats summarizes and compares measurements, some of which are only known as a range.
//
// It assumes no distribution. Each statement holds wherever the true values lie in their ranges, so a value that is
// unknown weakens a statement instead of being dropped.
package stats

import (
	"encoding/json"
	"math"
	"slices"

	"golang.org/x/perf/benchmath"
)

// confidence is that of a median's interval. It takes six values.
const confidence = 0.95

// Range has the bounds of a value. They are equal if it is known exactly, and infinite where there is no bound.
type Range struct {
	Low  float64
	High float64
}

// Exactly returns the range of a known value.
func Exactly(v float64) Range { return Range{Low: v, High: v} }

// AtLeast returns a range without an upper bound. AtLeast(0) is a value that was not measured.
func AtLeast(v float64) Range { return Range{Low: v, High: math.Inf(1)} }

// IsOpen tells whether the range has no upper bound.
func (r Range) IsOpen() bool { return math.IsInf(r.High, 1) }

// MarshalJSON writes null for a bound that doesn't exist.
func (r Range) MarshalJSON() ([]byte, error) {
	var bounds struct {
		Low  *float64 `json:"at_least"`
		High *float64 `json:"at_most"`
	}
	if !math.IsInf(r.Low, -1) {
		bounds.Low = &r.Low
	}
	if !r.IsOpen() {
		bounds.High = &r.High
	}
	return json.Marshal(bounds)
}

// Sample has the values of one figure, run by run. A run has several values if it repeats a fault, and never none.
type Sample [][]Range

func (s Sample) pool() []Range { return slices.Concat(s...) }

// Equal tells whether two samples have the same values in each run.
func (s Sample) Equal(other Sample) bool { return slices.EqualFunc(s, other, slices.Equal) }

// Scale multiplies all values by a factor that is not negative. A range without an upper bound stays so.
func (s Sample) Scale(factor float64) Sample {
	scaled := make(Sample, len(s))
	for i, values := range s {
		for _, v := range values {
			v.Low *= factor
			if !v.IsOpen() {
				v.High *= factor
			}
			scaled[i] = append(scaled[i], v)
		}
	}
	return scaled
}

func (s Sample) listRunMedians() []Range {
	medians := make([]Range, len(s))
	for i, values := range s {
		medians[i] = sortBounds(values).median()
	}
	return medians
}

// Summary describes a sample.
type Summary struct {
	Count  int   `json:"count"`
	Median Range `json:"median"`
	// Interval is the median's 95% confidence interval. It is nil if there are too few values.
	Interval *Range `json:"interval"`
	// Worst is the highest value, unless the caller knows that higher is better.
	Worst Range `json:"worst"`
}

// Summarize describes a sample with at least one run.
func Summarize(s Sample) Summary {
	values := s.pool()
	all := sortBounds(values)
	summary := Summary{Count: len(values), Median: all.median(), Interval: all.interval(), Worst: Highest(values)}

	// The values of one run share a lab and a minute, so they may agree more than runs do.
	if ofRuns := sortBounds(s.listRunMedians()).interval(); ofRuns != nil {
		summary.Interval.Low = min(summary.Interval.Low, ofRuns.Low)
		summary.Interval.High = max(summary.Interval.High, ofRuns.High)
	}
	return summary
}

// Highest returns the range in which the highest of the values lies.
func Highest(values []Range) Range {
	var highest Range
	for _, v := range values {
		highest.Low = max(highest.Low, v.Low)
		highest.High = max(highest.High, v.High)
	}
	return highest
}

// Lowest returns the range in which the lowest of the values lies.
func Lowest(values []Range) Range {
	lowest := Highest(values)
	for _, v := range values {
		lowest.Low = min(lowest.Low, v.Low)
		lowest.High = min(lowest.High, v.High)
	}
	return lowest
}

// bounds has the lower and the upper bounds of some values, each in ascending order.
type bounds struct {
	lows  []float64
	highs []float64
}

func sortBounds(values []Range) bounds {
	var b bounds
	for _, v := range values {
		b.lows = append(b.lows, v.Low)
		b.highs = append(b.highs, v.High)
	}
	slices.Sort(b.lows)
	slices.Sort(b.highs)
	return b
}

// median doesn't use benchmath, whose interpolation yields NaN next to an infinite value.
func (b bounds) median() Range {
	below := (len(b.lows) - 1) / 2
	above := len(b.lows) / 2
	return Range{Low: (b.lows[below] + b.lows[above]) / 2, High: (b.highs[below] + b.highs[above]) / 2}
}

func (b bounds) interval() *Range {
	ofLows := benchmath.AssumeNothing.Summary(newSample(b.lows), confidence)
	if math.IsInf(ofLows.Lo, 0) || math.IsInf(ofLows.Hi, 0) {
		return nil
	}
	ofHighs := benchmath.AssumeNothing.Summary(newSample(b.highs), confidence)
	return &Range{Low: ofLows.Lo, High: ofHighs.Hi}
}

func newSample(values []float64) *benchmath.Sample {
	return benchmath.NewSample(values, &benchmath.DefaultThresholds)
}
