package judge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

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

func (c *evaluation) measureExits(q lab.Quantity, _ period) lab.Measurement {
	exits, started := 0, false
	for _, a := range c.story.apps {
		if q.Of == "" || q.Of == a.Name {
			exits, started = exits+len(a.Exits), true
		}
	}
	if !started {
		return notMeasured("the application never started")
	}
	return exactly(float64(exits))
}

func (s *story) findProbe(name string) lab.ProbeReport {
	if i := slices.IndexFunc(s.probes, func(p lab.ProbeReport) bool { return p.Name == name }); i >= 0 {
		return s.probes[i]
	}
	return lab.ProbeReport{Name: name}
}

// measureProbeOutage has gaps from one answer to the next, which may be longer than the outage between them.
func (c *evaluation) measureProbeOutage(q lab.Quantity, p period) lab.Measurement {
	probe := c.story.findProbe(q.Of)
	m, blur := c.measureProbeSpans(probe, probe.Outages, p)
	m.AtLeast = max(m.AtLeast-blur, min(m.AtLeast, instant))
	return describeProbeSpan(m)
}

// measureOverlap has only what is certain, and the overlap may have been longer.
func (c *evaluation) measureOverlap(q lab.Quantity, p period) lab.Measurement {
	probe := c.story.findProbe(q.Of)
	if !probe.Exclusive {
		return notMeasured("no expectation is about overlaps of probe %s", q.Of)
	}
	m, blur := c.measureProbeSpans(probe, probe.Overlaps, p)
	if m.AtMost != nil && m.AtLeast > 0 {
		*m.AtMost += blur
	}
	return describeProbeSpan(m)
}

// longestUsualPause is the `every` up to which the figures of a probe count as exact. `etcdrill test` uses it for commands.
const longestUsualPause = 250 * time.Millisecond

// measureProbeSpans returns the longest of a probe's spans in a period. blur is by how much rare tries may have missed its ends.
func (c *evaluation) measureProbeSpans(probe lab.ProbeReport, spans []lab.Span, p period) (m lab.Measurement, blur float64) {
	switch {
	case !probe.Held:
		return notMeasured("probe %s never held", probe.Name), 0
	case p.name != "" && p.kind != lab.PeriodBefore && probe.FirstHeld > p.extent().Start:
		return notMeasured("probe %s had not held yet when %s was injected: wait for it with `check: probe`", probe.Name, p.name), 0
	}
	d := c.story.run.Drill
	every := d.Probes[probe.Name].Every.Seconds()
	longest, isOpen := lab.FindLongestSpan(spans, c.listAsFaults(p), p.name)
	m = lab.Measurement{AtLeast: longest, Resolution: d.Cluster.Long(longestUsualPause).Seconds()}
	if every > m.Resolution {
		blur = 2 * every
		m.Doubt = fmt.Sprintf("lower `every` of probe %s to measure more finely", probe.Name)
	}
	switch {
	case isOpen:
	case longest == 0:
		m.AtMost = &every
	default:
		m.AtMost = &longest
	}
	return m, blur
}

func describeProbeSpan(m lab.Measurement) lab.Measurement {
	switch {
	case m.Unknown != "":
	case m.AtMost == nil:
		m.Text = m.Length().String() + ", still ongoing at the end"
	case m.IsNone():
		m.Text = "none"
	}
	return m
}
