package drill

import (
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// FindExperiment finds the steps that answer the question steps[at]: steps[from:to]. They last until the next
// question or exercise. Questions in a row share them.
func FindExperiment(steps []lab.Step, at int) (from, to int) {
	for from = at; from < len(steps) && steps[from].Kind == "ask"; {
		from++
	}
	for to = from; to < len(steps) && steps[to].Kind != "ask" && steps[to].Kind != "exercise"; {
		to++
	}
	return from, to
}

// ListProofs lists what steps show if they all pass.
func ListProofs(steps []lab.Step) (seen []string) {
	for s := range (&lab.Drill{Steps: steps}).Each {
		if s.Proves != "" {
			seen = append(seen, s.Proves)
		}
	}
	return seen
}

// checkAnswers refuses a right choice that no run would prove, and proofs that belong to no question.
func (p *parse) checkAnswers(steps []lab.Step) {
	proving := make([]bool, len(steps))
	for i, s := range steps {
		if s.Question == nil || s.Question.Answer == "" {
			continue
		}
		from, to := FindExperiment(steps, i)
		for n := from; n < to; n++ {
			proving[n] = true
		}
		if q := s.Question; len(q.Choices) > 0 && (from == to || len(q.Expect)+len(ListProofs(steps[from:to])) == 0) {
			p.At(s.Line, 1, "answer: nothing proves it: add `proves` to a step before the next question, or `expect` to the question")
		}
	}
	for i, s := range steps {
		if !proving[i] && len(ListProofs(steps[i:i+1])) > 0 {
			p.At(s.Line, 1, "proves: this step doesn't follow a question that has an `answer`")
		}
		if slices.ContainsFunc(s.Steps, hasAnswer) {
			p.At(s.Line, 1, fmt.Sprintf("answer: not possible in `%s`: ask before it", s.Kind))
		}
	}
}

func hasAnswer(s lab.Step) bool {
	return s.Question != nil && s.Question.Answer != "" || slices.ContainsFunc(s.Steps, hasAnswer)
}
