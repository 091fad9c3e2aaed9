package judge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// readApps reads what the journal says about applications.
func readApps(events []lab.Event) []lab.AppReport {
	var out []lab.AppReport
	for _, e := range events {
		if !slices.Contains([]string{lab.EventApp, lab.EventAppLog, lab.EventAppTTL, lab.EventAppAnswer}, e.Kind) {
			continue
		}
		i := slices.IndexFunc(out, func(a lab.AppReport) bool { return a.Name == e.Host })
		if i < 0 {
			i, out = len(out), append(out, lab.AppReport{Name: e.Host})
		}
		switch a := &out[i]; {
		case e.Kind == lab.EventAppLog:
			a.Log = e.Output
		case e.Kind == lab.EventAppAnswer:
			if a.Last == nil {
				a.Last = map[string]float64{}
			}
			a.Last[e.Text] = e.T
		case e.Kind == lab.EventAppTTL:
			a.LeaseTTL = max(a.LeaseTTL, e.Seconds)
		case e.Text == lab.AppExited:
			a.Exits = append(a.Exits, lab.AppExit{At: e.T, How: e.Error})
		}
	}
	slices.SortFunc(out, func(a, b lab.AppReport) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// streak is a series of tries of one target that all held.
type streak struct {
	first, last lab.ProbeSample
	ended       bool // by a try that failed
}

// readProbes finds the outages and overlaps of the drill's probes. now is the time of a run that is not over, else 0.
func readProbes(d *lab.Drill, events []lab.Event, now float64) []lab.ProbeReport {
	if d == nil {
		return nil
	}
	var out []lab.ProbeReport
	for _, name := range slices.Sorted(maps.Keys(d.Probes)) {
		var streaks []*streak
		current, end := map[string]*streak{}, now
		for _, e := range events {
			s := e.Sample
			if s == nil || s.Probe != name {
				continue
			}
			switch end = max(end, s.Return); {
			case s.Holds && current[s.Target] == nil:
				current[s.Target] = &streak{first: *s, last: *s}
				streaks = append(streaks, current[s.Target])
			case s.Holds:
				current[s.Target].last = *s
			case current[s.Target] != nil:
				current[s.Target].ended = true
				delete(current, s.Target)
			}
		}
		for _, s := range current {
			s.last.Call = max(s.last.Call, now)
		}
		slices.SortStableFunc(streaks, func(a, b *streak) int { return cmp.Compare(a.first.Return, b.first.Return) })
		p := lab.ProbeReport{Name: name, Held: len(streaks) > 0, Outages: findProbeOutages(streaks, end)}
		if p.Held {
			p.FirstHeld = streaks[0].first.Return
		}
		p.Exclusive = slices.ContainsFunc(drill.ListTerms(d), func(e lab.Expect) bool {
			probe, _, _ := drill.SplitProbeTerm(d, e)
			return e.Term == "overlap" && probe == name
		})
		if p.Exclusive {
			p.Overlaps = findOverlaps(streaks)
		}
		out = append(out, p)
	}
	return out
}

// findProbeOutages finds the times between the last answer of one streak and the first of the next.
func findProbeOutages(streaks []*streak, end float64) (out []lab.Span) {
	covered := 0.0
	for i, s := range streaks {
		if i > 0 && s.first.Return > covered {
			out = append(out, lab.Span{Start: covered, End: s.first.Return})
		}
		if covered = max(covered, s.last.Return); !s.ended {
			return out
		}
	}
	if len(streaks) > 0 {
		out = append(out, lab.Span{Start: covered, End: end, Open: true})
	}
	return out
}

// instant is the length of an overlap that a single try proves.
const instant = 0.001

// findOverlaps finds where two targets held at once. An answer was true at some moment between call and return, so
// only what overlaps for all such moments counts: a quick handover is none.
func findOverlaps(streaks []*streak) (out []lab.Span) {
	for i, a := range streaks {
		for _, b := range streaks[i+1:] { // it began later
			if b.first.Return > a.last.Call {
				break
			}
			if a.first.Target != b.first.Target && a.first.Return <= b.last.Call {
				end := max(min(a.last.Call, b.last.Call), b.first.Return+instant)
				out = append(out, lab.Span{Start: b.first.Return, End: end, Open: !a.ended && !b.ended, Targets: []string{a.first.Target, b.first.Target}})
			}
		}
	}
	slices.SortStableFunc(out, func(a, b lab.Span) int { return cmp.Compare(a.Start, b.Start) })
	return out
}

// measureApps measures a term about applications or probes. ok is false for all other terms.
func (c *evaluation) measureApps(e lab.Expect) (text string, v lab.Verdict, ok bool) {
	s := c.story
	if s.run.Drill == nil {
		return "", "", false
	}
	if e.Term == "exits" {
		exits, started := 0, false
		for _, a := range s.apps {
			if e.Arg == "" || e.Arg == a.Name {
				exits, started = exits+len(a.Exits), true
			}
		}
		if !started {
			return "the application never started", lab.Error, true
		}
		return fmt.Sprint(exits), compare(e, float64(exits)), true
	}
	name, fault, ok := drill.SplitProbeTerm(s.run.Drill, e)
	if !ok {
		return "", "", false
	}
	p := s.probes[slices.IndexFunc(s.probes, func(p lab.ProbeReport) bool { return p.Name == name })]
	faults := c.listAsFaults(fault)
	injected := slices.IndexFunc(faults, func(f lab.FaultReport) bool { return f.Name == fault })
	switch {
	case !p.Held:
		return fmt.Sprintf("probe %s never held", name), lab.Error, true
	case fault != "" && injected < 0:
		return fmt.Sprintf("fault %s was never injected", fault), lab.Error, true
	case fault != "" && p.FirstHeld > faults[injected].Start:
		return fmt.Sprintf("probe %s had not held yet when %s was injected: wait for it with `check: probe`", name, fault), lab.Error, true
	}
	spans := p.Outages
	if e.Term == "overlap" {
		spans = p.Overlaps
	}
	longest, open := lab.FindLongestSpan(spans, faults, fault)
	if text = lab.FormatSpan(longest, open); open {
		return text + ", still ongoing at the end", compareLength(e, &lab.OutageLength{AtLeast: longest}), true
	}
	return text, compare(e, longest), true
}
