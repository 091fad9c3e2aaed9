package reports

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// limit is a line in a plot, over the time for which it applies.
type limit struct {
	lab.Span
	Text     string
	Y        string // It is in percent from the top.
	IsFailed bool

	value  float64
	period string
}

// mostRounds limits how often the limit of a repeated fault is drawn.
const mostRounds = 50

// listLimits returns the limits that the expectations with some terms set.
func (s *saved) listLimits(terms ...string) (limits []limit) {
	for _, e := range s.Report.Expect {
		if !slices.Contains(terms, e.Measurement.Term) {
			continue
		}
		l := limit{Text: oneLine(e.Text), IsFailed: e.Verdict == lab.Fail, value: e.Limit, period: e.Measurement.Period}
		limits = append(limits, s.spreadLimit(l)...)
	}
	return limits
}

// spreadLimit returns a limit for each time that its period occurred. Only the first keeps the text.
func (s *saved) spreadLimit(l limit) (limits []limit) {
	i := slices.IndexFunc(s.Report.Periods, func(p lab.Period) bool { return p.Name == l.period })
	if i < 0 {
		l.End = s.End
		return []limit{l}
	}
	p := s.Report.Periods[i]
	rounds := p.Rounds
	if len(rounds) == 0 || len(rounds) > mostRounds {
		rounds = []lab.Figures{p.Figures}
	}
	for _, round := range rounds {
		l.Span = lab.Span{Start: round.Start, End: round.End}
		limits = append(limits, l)
		l.Text = ""
	}
	return limits
}

// placeLimits sets the height of each limit. y places a value in a drawing.
func placeLimits(limits []limit, y func(float64) int) []limit {
	for i, l := range limits {
		limits[i].Y = percent(float64(y(l.value)) / 1000)
	}
	return limits
}

// listOutageLimits returns a span for each limit of a row of outages: from the start of its longest outage, as long as is allowed.
func (s *saved) listOutageLimits(row outageRow) (limits []limit) {
	for _, l := range s.listLimits(nameOutageTerm(row.Kind, row.Of)) {
		isStep := slices.ContainsFunc(s.Report.Periods, func(p lab.Period) bool { return p.Name == l.period && p.Kind != lab.PeriodFault })
		var longest lab.Outage
		for _, o := range row.Bars {
			counts := l.period == "" || isStep || o.During+o.After == l.period
			if counts && o.End > l.Start && o.Start < l.End+settle && o.Duration > longest.Duration {
				longest = o
			}
		}
		if longest.Duration > 0 {
			l.Span = lab.Span{Start: longest.Start, End: longest.Start + l.value}
			limits = append(limits, l)
		}
	}
	return limits
}

// failureBar marks the time of a failure on the timeline.
type failureBar struct {
	lab.Span
	Text string
}

func listFailureBars(r *lab.Report) (bars []failureBar) {
	add := func(text string, x *lab.Explanation) {
		if x != nil && len(bars) < mostNotes {
			bars = append(bars, failureBar{Start: x.Start, End: x.End, Text: oneLine(text)})
		}
	}
	for _, s := range r.Steps {
		add("step "+s.Index+", "+title(s.Kind, s.Name, ""), s.Explanation)
	}
	for _, e := range r.Expect {
		add(e.Text, e.Explanation)
	}
	return bars
}
