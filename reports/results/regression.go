package results

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/stats"
)

// Regression is a limit on how much worse than in the baseline the expected figures may be.
type Regression struct {
	// Share is 0.2 for 20%.
	Share float64 `json:"max_share"`
	// Verdict is a pass only if each figure was shown to keep within the limit, and there was one.
	Verdict lab.Verdict `json:"verdict"`
}

// ListLimited returns the figures that Regression is about, the worst verdicts first.
func (r *Result) ListLimited() (all []Comparison) {
	if r.Regression == nil {
		return nil
	}
	for _, d := range r.Drills {
		for _, c := range d.listRows() {
			if c.IsExpected && !d.Variant(c.Variant).IsBaseline {
				all = append(all, c)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Comparison) int { return WorstFirst(a.Regression, b.Regression) })
	return all
}

func (r *Result) limitRegression(share float64) {
	r.Regression = &Regression{Share: share, Verdict: lab.Pass}
	limited := r.ListLimited()
	if len(limited) == 0 {
		r.Regression.Verdict = lab.Inconclusive
	}
	for _, c := range limited {
		c.Regression = c.judgeRegression(share)
		r.Regression.Verdict = lab.Worst(r.Regression.Verdict, c.Regression)
	}
	r.Verdict = lab.Worst(r.Verdict, r.Regression.Verdict)
}

// judgeRegression fails a real difference that is larger than the share. A pass needs its own proof, so runs that are
// too few for their scatter are inconclusive.
func (c Comparison) judgeRegression(share float64) lab.Verdict {
	if c.reference == nil {
		return lab.Inconclusive
	}
	if c.HasDamageOnOneSide() && c.Finding() == Worse {
		return lab.Fail
	}

	limit := c.reference.sample.Scale(1 + share)
	isWithin := stats.IsAtMost(c.noticed, limit)
	isMedianBeyond := c.Median.Low > stats.Summarize(limit).Median.High
	if c.HigherIsBetter {
		limit = c.reference.sample.Scale(max(0, 1-share))
		isWithin = stats.IsAtMost(limit, c.sample)
		isMedianBeyond = c.Median.High < stats.Summarize(limit).Median.Low
	}
	hidesDamage := c.IsAboutData() && c.Worst.High > c.reference.Worst.Low*(1+share)
	switch {
	case c.Finding() == Worse && isMedianBeyond:
		return lab.Fail
	case isWithin && !hidesDamage:
		return lab.Pass
	}
	return lab.Inconclusive
}
