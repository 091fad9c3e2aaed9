package judge

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// MeasureQuestion measures what a question asks for, and its expectations, in the record of a run that
// has just ended the question's experiment.
func (r *Run) MeasureQuestion(ctx context.Context, q *lab.Question) (measured string, expect []lab.ExpectReport, err error) {
	if err := errors.Join(r.EventsError, r.HistoryError); err != nil {
		return "", nil, err
	}
	c := newEvaluation(ctx, r)
	if q.Measure != "" {
		measured = c.measureTerm(q.Measure)
	}
	for _, e := range q.Expect {
		expect = append(expect, c.checkExpectation(e))
	}
	return measured, expect, nil
}

// reveal takes what people were shown. Nothing that happens later changes it.
func (s *story) reveal(r *lab.Reveal) {
	if r == nil {
		return
	}
	if i := slices.IndexFunc(s.predictions, func(p lab.Prediction) bool { return p.Step == r.Step }); i >= 0 {
		s.predictions[i] = r.Prediction
	}
	var probes []string
	if d := s.run.Drill; d != nil {
		probes = slices.Collect(maps.Keys(d.Probes))
	}
	for _, e := range r.Expect {
		s.proofs = append(s.proofs, upgradeExpectation(e, probes))
	}
}

// reset takes the way back to the beginning of the last exercise, which began at a time.
func (s *story) reset(began float64) {
	first, _ := slices.BinarySearch(s.returnedAt, began)
	s.resets = append(s.resets, s.returns[first:]...)
	for _, step := range slices.Backward(s.steps) {
		if step.Kind == "exercise" {
			for i := range s.faults {
				s.faults[i].Reset = s.faults[i].Reset || s.faults[i].Start >= step.Start
			}
			return
		}
	}
}
