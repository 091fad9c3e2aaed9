package judge

import (
	"cmp"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// Upgrade gives measurements to a report that has none: one that a release up to aa81ae3d wrote.
// They are the figures of its other keys, as far as those go. The verdicts stay as they are.
func Upgrade(r *lab.Report) {
	if len(r.Measurements) > 0 {
		return
	}
	u := upgrade{report: r}
	u.addFaults()
	for _, p := range r.Periods {
		u.addFigures(p, p.Figures, 0)
		for i, round := range p.Rounds {
			u.addFigures(p, round, i+1)
		}
	}
	u.addWholeRun()
	probes := u.addProbes()

	r.Expect = slices.Clone(r.Expect)
	for i, e := range r.Expect {
		e = upgradeExpectation(e, probes)
		for n, m := range u.all {
			if m.Quantity == e.Measurement.Quantity {
				u.all[n].IsExpected = m.IsExpected || !e.Standard
			}
			if m.Quantity == e.Measurement.Quantity && m.Round == 0 {
				e.Measurement = u.all[n]
			}
		}
		r.Expect[i] = e
	}
	r.Measurements = append([]lab.Measurement{}, u.all...)
}

// upgradeExpectation reads the term and the limit from the text of an expectation that has no measurement.
func upgradeExpectation(e lab.ExpectReport, probes []string) lab.ExpectReport {
	parsed, err := drill.ParseExpect(e.Text)
	if e.Measurement.Term != "" || err != nil {
		return e
	}
	e.Op, e.Limit = parsed.Op, parsed.Value
	e.Measurement = notMeasured("an older release has only kept the verdict")
	e.Measurement.Quantity = parsed.Quantity(probes)
	e.Measurement.Unit = lab.FindTerm(parsed.Term).Unit
	e.Measurement.Text = e.Measured
	return e
}

type upgrade struct {
	report *lab.Report
	all    []lab.Measurement
}

func (u *upgrade) add(q lab.Quantity, round int, m lab.Measurement) {
	m.Quantity, m.Round, m.Unit = q, round, lab.FindTerm(q.Term).Unit
	m.Text = cmp.Or(m.Text, m.Range())
	u.all = append(u.all, m)
}

func (u *upgrade) addLength(term, period string, round int, l *lab.OutageLength) {
	if l != nil {
		u.add(lab.Quantity{Term: term, Period: period}, round, lab.Measurement{AtLeast: l.AtLeast, AtMost: l.AtMost})
	}
}

func (u *upgrade) addOutages(period string, round int, l lab.LongestOutages) {
	u.addLength("outage", period, round, l.NoWrites)
	u.addLength("read-outage", period, round, l.NoReads)
	u.addLength("etcd-outage", period, round, l.EtcdNoWrites)
	u.addLength("etcd-read-outage", period, round, l.EtcdNoReads)
}

func (u *upgrade) addTotal(period string, longest *lab.OutageLength) {
	outages := slices.DeleteFunc(slices.Clone(u.report.Outages), func(o lab.Outage) bool { return period != "" && o.During+o.After != period })
	total, gaps := lab.SumWriteOutages(outages, longest)
	if total = cmp.Or(total, longest); total != nil {
		m := lab.Measurement{AtLeast: total.AtLeast, AtMost: total.AtMost, Samples: gaps}
		u.add(lab.Quantity{Term: "total-outage", Period: period}, 0, m)
	}
}

// addFaults takes the outages from the faults, because the oldest reports have no periods.
func (u *upgrade) addFaults() {
	var names []string
	byName := map[string][]lab.FaultReport{}
	for _, f := range u.report.Faults {
		if f.Reset {
			continue
		}
		if byName[f.Name] == nil {
			names = append(names, f.Name)
		}
		byName[f.Name] = append(byName[f.Name], f)
	}
	for _, name := range names {
		rounds := byName[name]
		var longest lab.LongestOutages
		for _, of := range []string{"", lab.OfEtcd} {
			*longest.Of("write", of) = lab.FindLongest(rounds, name, "write", of)
			*longest.Of("read", of) = lab.FindLongest(rounds, name, "read", of)
		}
		u.addOutages(name, 0, longest)
		u.addTotal(name, longest.NoWrites)
		for i := 0; len(rounds) > 1 && i < len(rounds); i++ {
			u.addOutages(name, i+1, rounds[i].LongestOutages)
		}
	}
}

func (u *upgrade) addFigures(p lab.Period, f lab.Figures, round int) {
	if p.Kind != lab.PeriodFault {
		u.addOutages(p.Name, round, lab.LongestOutages{NoWrites: f.NoWrites, NoReads: f.NoReads})
	}
	u.addLatency("", p.Name, round, f.Writes, "p50", "p99")
	u.addLatency("read-", p.Name, round, f.Reads, "p50", "p99")
	share := f.Requests.FailedShare()
	u.add(lab.Quantity{Term: "failed", Period: p.Name}, round, boundShare(shareRange{low: share, high: share}, f.Requests.Sent))
	if f.Elections != nil {
		u.add(lab.Quantity{Term: "elections", Period: p.Name}, round, boundElections(*f.Elections))
	}
}

func (u *upgrade) addLatency(prefix, period string, round int, l lab.Latency, percentiles ...string) {
	values := map[string]float64{"p50": l.P50, "p95": l.P95, "p99": l.P99, "max": l.Max}
	for _, percentile := range percentiles {
		q := lab.Quantity{Term: prefix + "latency", Percentile: percentile, Period: period}
		m := exactly(values[percentile])
		switch {
		case l.Count == 0:
			m = lab.Measurement{}
		case l.Count < lab.CountNeededSamples(q.Quantile()):
			m = lab.Measurement{Estimate: m.AtMost}
		}
		m.Samples = l.Count
		u.add(q, round, m)
	}
	if period == "" {
		u.add(lab.Quantity{Term: prefix + "unanswered"}, 0, exactly(l.Unanswered))
	}
}

func (u *upgrade) addWholeRun() {
	r := u.report
	addExact := func(term string, value float64) { u.add(lab.Quantity{Term: term}, 0, exactly(value)) }
	if g := r.GameDay; g != nil {
		if g.RecoverySeconds != nil {
			addExact("rto", *g.RecoverySeconds)
		}
		u.addLength("rpo", "", 0, g.DataLoss)
	}
	u.addOutages("", 0, r.LongestOutages)
	u.addTotal("", r.NoWrites)
	if l, ok := r.Latency["write"]; ok {
		u.addLatency("", "", 0, l, "p50", "p95", "p99", "max")
	}
	if l, ok := r.Latency["read"]; ok {
		u.addLatency("read-", "", 0, l, "p50", "p95", "p99", "max")
	}
	if r.Elections != nil {
		u.add(lab.Quantity{Term: "elections"}, 0, boundElections(*r.Elections))
	}
	if r.PeakMemory > 0 {
		addExact("memory", float64(r.PeakMemory))
	}
	if r.Ops > 0 {
		addExact("acked", float64(r.AckedWrites))
		addExact("unknown", float64(r.UnknownWrites))
		addExact("undone", float64(r.UndoneWrites))
	}
	if r.LostWrites != nil {
		addExact("lost", float64(*r.LostWrites))
	}
	addExact("duration", r.Duration)
}

// addProbes returns their names.
func (u *upgrade) addProbes() (names []string) {
	periods := []string{""}
	for _, f := range u.report.Faults {
		if !slices.Contains(periods, f.Name) {
			periods = append(periods, f.Name)
		}
	}
	for _, p := range u.report.Probes {
		names = append(names, p.Name)
		for _, period := range periods {
			if p.Held {
				u.addSpans(lab.Quantity{Term: "probe-outage", Of: p.Name, Period: period}, p.Outages)
			}
			if p.Held && p.Exclusive {
				u.addSpans(lab.Quantity{Term: "overlap", Of: p.Name, Period: period}, p.Overlaps)
			}
		}
	}
	return names
}

func (u *upgrade) addSpans(q lab.Quantity, spans []lab.Span) {
	longest, isOpen := lab.FindLongestSpan(spans, u.report.Faults, q.Period)
	m := exactly(longest)
	if isOpen {
		m.AtMost = nil
	}
	u.add(q, 0, describeProbeSpan(m))
}
