package judge

import (
	"cmp"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// An answer may take as long as it likes: that is no outage, unless the cluster came back by itself.
func TestPredictions(t *testing.T) {
	faults := []breakage{{"dead", during{2000, 9000}}}
	for name, c := range map[string]struct {
		writes  []during
		asked   during
		measure string
		want    string
	}{
		"asked before the fault":           {[]during{{2000, 3000}}, during{500, 1500}, "outage.dead", "1.00s"},
		"the fault was healed afterwards":  {[]during{{2000, 9100}}, during{3000, 8000}, "outage.dead", "2.10s"},
		"and of the whole run":             {[]during{{2000, 9100}}, during{3000, 8000}, "outage", "2.10s"},
		"the cluster came back meanwhile":  {[]during{{2000, 5000}}, during{3000, 8000}, "outage.dead", "3.00s"},
		"it came back after a fast answer": {[]during{{2000, 5000}}, during{2100, 3000}, "outage.dead", "3.00s"},
		"no outage":                        {nil, during{3000, 8000}, "outage.dead", "under 20ms"},
		"a number":                         {nil, during{3000, 8000}, "unknown", "0"},
		"a fault that was never injected":  {nil, during{3000, 8000}, "outage.other", "not known: the drill never got to other"},
		"no final read":                    {nil, during{3000, 8000}, "lost", "not known: could not look: there is no final read"},
		"of another release":               {nil, during{3000, 8000}, "mood", `not known: unknown expectation "mood"`},
		"nothing to measure":               {nil, during{3000, 8000}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			events, ops := record(during{0, 12_000}, []int{lab.ClientWriteProbe, lab.ClientReadProbe}, c.writes, nil, faults, nil)
			q := &lab.Question{Text: "Why?", Choices: []string{"a", "b"}, Measure: c.measure, Because: "So."}
			events = append(events, lab.Event{T: float64(c.asked.from) / 1000, Kind: lab.EventAsk, Step: "1", Question: q},
				lab.Event{T: float64(c.asked.to) / 1000, Kind: lab.EventAnswer, Step: "1", Text: "b"})
			slices.SortStableFunc(events, func(a, b lab.Event) int { return cmp.Compare(a.T, b.T) })
			rep := Report(t.Context(), events, ops)
			if len(rep.Predictions) != 1 {
				t.Fatalf("predictions: %+v", rep.Predictions)
			}
			p := rep.Predictions[0]
			if p.Step != "1" || p.Question != "Why?" || p.Answer != "b" || p.Because != "So." || p.Measure != c.measure {
				t.Errorf("got %+v", p)
			}
			if len(p.Measured) < len(c.want) || p.Measured[:len(c.want)] != c.want || c.want == "" && p.Measured != "" {
				t.Errorf("measured %q, want %q", p.Measured, c.want)
			}
		})
	}
}

// While people think about an exercise, an outage doesn't get longer. While their commands run, it does.
func TestExercise(t *testing.T) {
	faults := []breakage{{"dead", during{2000, 9000}}}
	events, ops := record(during{0, 12_000}, []int{lab.ClientWriteProbe, lab.ClientReadProbe}, []during{{2000, 7000}}, nil, faults, nil)
	events = append(events,
		lab.Event{T: 1.9, Kind: lab.EventStep, Step: "4", StepKind: "exercise", Name: "Repair it."},
		lab.Event{T: 2.5, Kind: lab.EventExercise, Step: "4", Text: "Repair it."},
		lab.Event{T: 4, Kind: lab.EventHelp, Step: "4", Text: lab.HelpHint},
		lab.Event{T: 7.2, Kind: lab.EventTyped, Step: "4", Text: "do start m1", Seconds: 1.2},
		lab.Event{T: 8, Kind: lab.EventReturned, Step: "4", Verdict: lab.Pass})
	slices.SortStableFunc(events, func(a, b lab.Event) int { return cmp.Compare(a.T, b.T) })
	rep := Report(t.Context(), events, ops)
	want := lab.ExerciseReport{Step: "4", Text: "Repair it.", Outcome: lab.SolvedWithHelp, Hints: 1, Typed: []string{"do start m1"}, Duration: 5.5}
	if len(rep.Exercises) != 1 || !reflect.DeepEqual(rep.Exercises[0], want) {
		t.Errorf("got %+v, want %+v", rep.Exercises, want)
	}
	if rep.WriteOutage == nil || math.Abs(*rep.WriteOutage-1.5) > 0.1 { // 5 seconds, and 3.5 of them were for thinking
		t.Errorf("no writes for %v, want about 1.5 seconds", rep.NoWrites)
	}
}
