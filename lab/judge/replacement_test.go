package judge

import (
	"maps"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestEachKindOfFindingIsWithheldAfterAnUnfinishedReplacement(t *testing.T) {
	for name, find := range map[string]func(c *evaluation, count int){
		"losses":    func(c *evaluation, count int) { c.losses.Count = count },
		"revisions": func(c *evaluation, count int) { c.orders.Count = count },
		"watches":   func(c *evaluation, count int) { c.watched.Count = count },
	} {
		for _, earlierLosses := range []int{0, 1} {
			c := &evaluation{story: &story{}, history: &history{texts: newTexts()}}
			c.losses.Count = earlierLosses
			find(c, 1)
			c.withholdDataFindings([]lab.Event{{Kind: lab.EventReplacing, Name: "first", Step: "5"}})
			if c.unjudged == "" || c.losses.Count+c.orders.Count+c.watched.Count > 0 {
				t.Errorf("%s beside %d losses: they were judged", name, earlierLosses)
			}
		}
	}
}

func TestUnfinishedReplacementIsNoFindingAboutEtcd(t *testing.T) {
	began := lab.Event{Kind: lab.EventReplacing, Name: "first", Step: "5", T: 1}
	ended := lab.Event{Kind: lab.EventReplaced, Name: "first", T: 3}
	returned := lab.Event{Kind: lab.EventReturn, Return: &lab.Return{Revision: 11, From: 1011}, T: 2}
	otherEnded := lab.Event{Kind: lab.EventReplaced, Name: "second", T: 3}
	unjudged := not{lost: errd, back: errd, linear: errd, revisions: errd}
	undone := not{"undone == 0": fail}
	rolledBack := not{lost: errd, back: errd, linear: errd, revisions: errd, "undone == 0": errd}

	wentBack := restored(func(map[string]*lab.Op) {})
	intact := restored(func(ops map[string]*lab.Op) { ops["a2"].Kind, ops["c1"].Kind, ops["old"].Kind = "", "", "" })
	for name, c := range map[string]struct {
		events  []lab.Event
		history []lab.Op
		broken  not
		verdict lab.Verdict
	}{
		"unfinished":            {events: []lab.Event{began}, history: wentBack, broken: unjudged, verdict: errd},
		"another one has ended": {events: []lab.Event{began, otherEnded}, history: wentBack, broken: unjudged, verdict: errd},
		"rolled back":           {events: []lab.Event{began, returned, ended, began}, history: wentBack, broken: rolledBack, verdict: errd},
		"restored":              {events: []lab.Event{began, returned, ended}, history: wentBack, broken: undone, verdict: fail},
		"nothing was lost":      {events: []lab.Event{began}, history: intact, broken: not{}, verdict: pass},
		"finished, with a loss": {
			events: []lab.Event{began, ended}, history: wentBack, broken: not{lost: fail, linear: fail, revisions: fail}, verdict: fail,
		},
	} {
		run := lab.Event{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: &lab.Drill{Name: "restored", Load: &lab.LoadSpec{}}}}
		rep := Report(t.Context(), slices.Concat([]lab.Event{run}, c.events, []lab.Event{{Kind: lab.EventEnd, Verdict: pass, T: 4}}), c.history)
		got := broken(rep)
		delete(got, watch) // There is none in this history.
		if !maps.Equal(got, c.broken) || rep.Verdict != c.verdict {
			t.Errorf("%s: %s with %v, want %s with %v", name, rep.Verdict, got, c.verdict, c.broken)
		}
		isAccused := rep.Linearizable == "no" || len(rep.Findings) > 0 || rep.LostWrites != nil || rep.UndoneWrites > 0
		if c.verdict == errd && isAccused {
			t.Errorf("%s: linearizable: %s, findings %v, lost %v, undone %d", name, rep.Linearizable, rep.Findings, rep.Lost, rep.UndoneWrites)
		}
	}
}
