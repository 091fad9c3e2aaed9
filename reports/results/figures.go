package results

import (
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/stats"
)

// Unit is what the values of a figure count.
type Unit string

// A Share is between 0 and 1.
const (
	Seconds Unit = "seconds"
	Count   Unit = "count"
	Share   Unit = "share"
	Bytes   Unit = "bytes"
)

// Metric is something that runs measure. It is never negative, and higher is worse.
type Metric struct {
	// Name is the term of `expect`, where there is one.
	Name  string `json:"name"`
	Title string `json:"title"`
	Unit  Unit   `json:"unit"`

	// grows says that the value can only rise while a run goes on.
	grows bool
}

type measurement struct {
	Metric
	value stats.Range
}

// listMeasurements has all figures that are taken from a report, in the order in which they are shown. A name
// may come several times, as for a fault in a repeat. A figure that no run has measured is not shown.
// Lost writes don't belong here: a median would hide them.
func listMeasurements(r *lab.Report) []measurement {
	var all []measurement
	add := func(name, title string, unit Unit, value stats.Range) {
		all = append(all, measurement{Metric{Name: name, Title: title, Unit: unit}, value})
	}
	addGrowing := func(name, title string, unit Unit, value stats.Range) {
		all = append(all, measurement{Metric{Name: name, Title: title, Unit: unit, grows: true}, value})
	}

	for _, f := range r.Faults {
		if f.Reset {
			continue
		}
		add("outage."+f.Name, "No writes during "+f.Name, Seconds, rangeOfOutage(f.NoWrites))
		add("read-outage."+f.Name, "No reads during "+f.Name, Seconds, rangeOfOutage(f.NoReads))
		add("etcd-outage."+f.Name, "No etcd writes during "+f.Name, Seconds, rangeOfOutage(f.EtcdNoWrites))
	}
	for _, p := range r.Periods {
		all = append(all, measurePeriod(p)...)
	}
	for _, p := range r.Probes {
		addGrowing("probe-outage."+p.Name, "Longest outage of probe "+p.Name, Seconds, rangeOfProbe(p))
	}
	if g := r.GameDay; g != nil && g.RecoverySeconds != nil {
		add("rto", "Time to recover", Seconds, stats.Exactly(*g.RecoverySeconds))
	}

	addGrowing("outage", "Longest time without writes", Seconds, rangeOfOutage(r.NoWrites))
	addGrowing("total-outage", "Total time without writes", Seconds, rangeOfTotalOutage(r))
	addGrowing("read-outage", "Longest time without reads", Seconds, rangeOfOutage(r.NoReads))
	if writes, ok := r.Latency["write"]; ok {
		add("latency.p50", "Write latency, p50", Seconds, rangeOfSamples(writes.P50, writes.Count))
		add("latency.p99", "Write latency, p99", Seconds, rangeOfSamples(writes.P99, writes.Count))
		add("unanswered", "Unanswered share of all writes", Share, stats.Exactly(writes.Unanswered))
	}
	if reads, ok := r.Latency["read"]; ok {
		add("read-latency.p50", "Read latency, p50", Seconds, rangeOfSamples(reads.P50, reads.Count))
		add("read-latency.p99", "Read latency, p99", Seconds, rangeOfSamples(reads.P99, reads.Count))
	}
	addGrowing("elections", "Elections", Count, rangeOfElections(r.Elections))
	if r.PeakMemory > 0 {
		addGrowing("memory", "Highest memory of a member", Bytes, stats.Exactly(float64(r.PeakMemory)))
	}
	addGrowing("duration", "Duration of the run", Seconds, stats.Exactly(r.Duration))
	return all
}

// measurePeriod returns the figures of each round of a fault or a named step.
func measurePeriod(p lab.Period) []measurement {
	if p.Kind == lab.PeriodBefore {
		return nil
	}
	var all []measurement
	add := func(term, title string, unit Unit, value stats.Range) {
		all = append(all, measurement{Metric{Name: term + "." + p.Name, Title: title + " during " + p.Name, Unit: unit}, value})
	}

	rounds := p.Rounds
	if len(rounds) == 0 {
		rounds = []lab.Figures{p.Figures}
	}
	for _, f := range rounds {
		if p.Kind == lab.PeriodStep { // That of a fault is in older records too, which have no periods.
			add("outage", "No writes", Seconds, rangeOfOutage(f.NoWrites))
		}
		add("latency.p99", "Write p99", Seconds, rangeOfSamples(f.Writes.P99, f.Writes.Count))
		add("read-latency.p99", "Read p99", Seconds, rangeOfSamples(f.Reads.P99, f.Reads.Count))
		add("failed", "Failed requests", Share, rangeOfSamples(f.Requests.FailedShare(), f.Requests.Sent))
	}
	return all
}

// rangeOfSamples keeps a time without any answer from looking fast.
func rangeOfSamples(value float64, samples int) stats.Range {
	if samples == 0 {
		return unknown()
	}
	return stats.Exactly(value)
}

func unknown() stats.Range { return stats.AtLeast(0) }

func rangeOfOutage(l *lab.OutageLength) stats.Range {
	switch {
	case l == nil:
		return unknown()
	case l.AtMost == nil:
		return stats.AtLeast(l.AtLeast)
	}
	return stats.Range{Low: l.AtLeast, High: *l.AtMost}
}

func rangeOfTotalOutage(r *lab.Report) stats.Range {
	if total, _ := lab.SumWriteOutages(r.Outages, r.NoWrites); total != nil {
		return rangeOfOutage(total)
	}
	return rangeOfOutage(r.NoWrites)
}

func rangeOfElections(c *lab.ElectionCount) stats.Range {
	switch {
	case c == nil:
		return unknown()
	case c.AtMost == nil:
		return stats.AtLeast(float64(c.AtLeast))
	}
	return stats.Range{Low: float64(c.AtLeast), High: float64(*c.AtMost)}
}

func rangeOfProbe(p lab.ProbeReport) stats.Range {
	longest, isOpen := lab.FindLongestSpan(p.Outages, nil, "")
	if isOpen || !p.Held {
		return stats.AtLeast(longest)
	}
	return stats.Exactly(longest)
}
