package found

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

func TestProcessBesideItsUnitProvesNoRestart(t *testing.T) {
	for _, c := range []struct {
		state, substate string
		byHand          bool
	}{
		{"active", "running", false},
		{"activating", "start", false},
		{"inactive", "dead", true},
		{"failed", "failed", true},
		{"activating", "auto-restart", true},
	} {
		s := Server{Unit: "kv.service", Record: survey.Record{PID: 7}}
		s.noteUnit(unit{"ActiveState": c.state, "SubState": c.substate})
		if s.NextStart.ByHand != c.byHand || (s.NextStart.Untested != "") != c.byHand {
			t.Errorf("%+v: %+v", c, s.NextStart)
		}
	}
}
