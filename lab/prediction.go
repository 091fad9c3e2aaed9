package lab

import "slices"

// Mark says whether an answer was right. It is empty if that could not be determined.
type Mark string

// The marks of an answer.
const (
	MarkRight Mark = "right"
	MarkWrong Mark = "wrong"
)

// NewPrediction is a question of a step before anybody has answered it.
func NewPrediction(step string, q *Question) Prediction {
	return Prediction{Step: step, Question: q.Text, Choices: q.Choices, Measure: q.Measure, Because: q.Because, Right: q.Answer}
}

// IsProven tells whether the run has shown that Right is the right choice.
func (p Prediction) IsProven() bool { return p.Proof == Pass }

// Mark judges an answer. Only choices are marked, and only if the run has proven the right one.
func (p Prediction) Mark(answer string) Mark {
	switch {
	case !p.IsProven() || !slices.Contains(p.Choices, answer):
		return ""
	case answer == p.Right:
		return MarkRight
	}
	return MarkWrong
}

// Reveal is what the experiment of a question has shown, at the time when it ended.
type Reveal struct {
	Prediction
	Expect []ExpectReport `json:"expect,omitempty"` // those of the question
}

// Turnout is how a class got on with an exercise, on labs of their own.
type Turnout struct {
	Began  int `json:"began"` // students
	Solved int `json:"solved"`
}
