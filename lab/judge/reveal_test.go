package judge

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// A measurement that contradicts the answer fails the run, and stays as people saw it.
func TestContradictedAnswer(t *testing.T) {
	q := &lab.Question{Text: "How many?", Choices: []string{"none", "some"}, Answer: "none", Measure: "acked", Expect: []lab.Expect{{Text: "acked == 0", Term: "acked", Op: "=="}}}
	events := []lab.Event{{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: &lab.Drill{}}}, {Kind: lab.EventAsk, Step: "1", Question: q}}
	ops := restored(func(map[string]*lab.Op) {})
	measured, expect, err := (&Run{Events: events, history: NewRecord(ops[:2]).history}).MeasureQuestion(t.Context(), q)
	if err != nil || measured != "2" || len(expect) != 1 || expect[0].Verdict != lab.Fail {
		t.Fatalf("measured %q, %+v, %v", measured, expect, err)
	}
	shown := &lab.Reveal{Prediction: lab.NewPrediction("1", q), Expect: expect}
	shown.Measured, shown.Proof = measured, lab.Fail
	rep := Report(t.Context(), append(events, lab.Event{Kind: lab.EventReveal, Reveal: shown}, lab.Event{Kind: lab.EventEnd, Verdict: lab.Pass}), ops[:4])
	if p := rep.Predictions[0]; rep.Verdict != lab.Fail || p.Measured != "2" || p.Mark("none")+p.Mark("some") != "" {
		t.Errorf("%s (%s), %+v", rep.Verdict, rep.Reason, p)
	}
}

// The restore that resets an exercise discards nothing of the lesson. One that people make does.
func TestResetIsNoPartOfLesson(t *testing.T) {
	for took, undone := range map[float64]int{2: 0, 0.5: 2} {
		rep := Report(t.Context(), []lab.Event{
			{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: &lab.Drill{}}},
			{T: 1, Kind: lab.EventFault, Fault: "lesson"},
			{T: 2, Kind: lab.EventStep, Step: "2", StepKind: "exercise"},
			{T: 3, Kind: lab.EventFault, Fault: "night"},
			{T: 4, Kind: lab.EventExercise},
			{T: 5, Kind: lab.EventReturn, Return: &lab.Return{Revision: 11, From: 1011}},
			{T: 6, Kind: lab.EventReset, Seconds: took},
			{T: 7, Kind: lab.EventFault, Fault: "night"},
			{T: 8, Kind: lab.EventTurnout, Turnout: &lab.Turnout{Began: 3, Solved: 3}},
			{T: 9, Kind: lab.EventReturned, Verdict: lab.Fail},
		}, restored(func(map[string]*lab.Op) {}))
		if f := rep.Faults; rep.UndoneWrites != undone || f[0].Reset || !f[1].Reset || f[2].Reset {
			t.Errorf("a reset of %gs: %d writes are undone, want %d; faults %+v", took, rep.UndoneWrites, undone, f)
		}
		if x := rep.Exercises[0]; x.Outcome != lab.InClass || x.Class.Solved != 3 {
			t.Errorf("the exercise is %+v", x)
		}
	}
}
