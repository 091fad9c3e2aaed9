package reports

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestALongStepKeepsItsRemark(t *testing.T) {
	step := lab.Step{Kind: "check", Name: "members", Line: 1, Args: &struct{ Key string }{strings.Repeat("long", 50)}}
	var out strings.Builder
	s := NewStory(&out, Options{})
	s.run = &lab.RunInfo{Drill: &lab.Drill{Steps: []lab.Step{step}}}
	s.Tell(lab.Event{Kind: lab.EventStep, Step: "1", Line: 1, StepKind: "check", Name: "members"})
	s.Tell(lab.Event{Kind: lab.EventNote, Step: "1", Name: lab.NoteRemark, Text: "alarm NOSPACE"})
	s.Tell(lab.Event{Kind: lab.EventDone, Step: "1", Verdict: lab.Pass})
	if !strings.Contains(out.String(), "… (alarm NOSPACE)") {
		t.Errorf("got %q", out.String())
	}
}
