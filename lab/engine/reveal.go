package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// Reveal shows people the answer to a question after its experiment, and waits until they have read it or
// ctx ends. After an error the drill continues.
type Reveal func(ctx context.Context, p lab.Prediction) error

// revealAnswers reveals the answers of the questions whose experiment ends with the first done steps. All
// of these have passed.
func (r *run) revealAnswers(ctx context.Context, s *Session, done int) error {
	steps := r.drill.Steps
	for i, step := range steps[:done] {
		q := step.Question
		if q == nil || q.Answer == "" {
			continue
		}
		from, to := drill.FindExperiment(steps, i)
		if to != done {
			continue
		}
		shown := &lab.Reveal{Prediction: lab.NewPrediction(fmt.Sprint(i+1), q)}
		shown.Answer, shown.Seen = s.answers[shown.Step], drill.ListProofs(steps[from:to])
		if err := r.measureQuestion(ctx, q, shown); err != nil {
			return fmt.Errorf("could not measure the answer to the question on line %d: %w", step.Line, err)
		}
		if len(q.Choices) > 0 {
			shown.Proof = weigh(shown.Expect)
		}
		j := r.journal.At(shown.Step, "")
		j.Add(lab.Event{Kind: lab.EventReveal, Reveal: shown})
		read := lab.Event{Kind: lab.EventRead}
		if r.opts.Reveal != nil {
			if err := r.opts.Reveal(ctx, shown.Prediction); ctx.Err() != nil {
				return ctx.Err()
			} else if err != nil {
				read.Error = err.Error()
			}
		}
		j.Add(read)
	}
	return nil
}

// How long a measurement may take to become conclusive, and the time between two looks.
const (
	deadlineMeasure = 15 * time.Second
	measureEvery    = 250 * time.Millisecond
)

// measureQuestion judges the record so far. The clients may see the end of an outage a moment after the
// last step did, so it looks again while the result is inconclusive.
func (r *run) measureQuestion(ctx context.Context, q *lab.Question, shown *lab.Reveal) (err error) {
	if q.Measure == "" && len(q.Expect) == 0 {
		return nil
	}
	for end := time.Now().Add(r.drill.Cluster.Long(deadlineMeasure)); ; {
		if err := errors.Join(lab.Sleep(ctx, measureEvery), r.history.Flush()); err != nil {
			return err
		}
		shown.Measured, shown.Expect, err = judge.ReadRun(r.dir).MeasureQuestion(ctx, q)
		if err != nil || weigh(shown.Expect) != lab.Inconclusive || time.Now().After(end) {
			return err
		}
	}
}

// weigh is the verdict that decides over expectations; pass if there are none.
func weigh(expect []lab.ExpectReport) lab.Verdict {
	verdict := lab.Pass
	for _, e := range expect {
		if e.Verdict == lab.Skipped { // it was not measured, so it proves nothing
			return lab.Error
		}
		verdict = lab.Worst(verdict, e.Verdict)
	}
	return verdict
}
