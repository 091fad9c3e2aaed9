package results

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/stats"
)

// Metric describes a quantity that runs have measured. Its values are never negative.
type Metric struct {
	// Name is the quantity as it is written in `expect`.
	Name           string   `json:"name"`
	Title          string   `json:"title"`
	Unit           lab.Unit `json:"unit"`
	HigherIsBetter bool     `json:"higher_is_better,omitempty"`
	// IsExpected says that the drill names the quantity. The drill of a baseline doesn't count.
	IsExpected bool `json:"expected,omitempty"`

	quantity lab.Quantity
	term     lab.Term
}

func newMetric(q lab.Quantity) Metric {
	term := lab.FindTerm(q.Term)
	return Metric{Name: q.Name(), Title: q.Title(), Unit: term.Unit, HigherIsBetter: term.HigherIsBetter, quantity: q, term: term}
}

// IsAboutData tells whether the metric counts lost writes or other damage, which no median may hide.
func (m Metric) IsAboutData() bool { return m.term.Topic == lab.AboutData }

// FindWorst returns the worst of some values.
func (m Metric) FindWorst(values []stats.Range) stats.Range {
	if m.HigherIsBetter {
		return stats.Lowest(values)
	}
	return stats.Highest(values)
}

func (m Metric) worseDirection() stats.Direction {
	if m.HigherIsBetter {
		return stats.Lower
	}
	return stats.Higher
}

// series has the measurements of one quantity in one run. It is empty if the run has none.
type series struct {
	whole  *lab.Measurement
	rounds []*lab.Measurement
}

func groupByQuantity(measurements []lab.Measurement) map[lab.Quantity]series {
	groups := map[lab.Quantity]series{}
	for i := range measurements {
		m := &measurements[i]
		s := groups[m.Quantity]
		if m.Round == 0 {
			s.whole = m
		} else {
			s.rounds = append(s.rounds, m)
		}
		groups[m.Quantity] = s
	}
	return groups
}

func rangeOf(m *lab.Measurement) stats.Range {
	switch {
	case m == nil || m.Unknown != "":
		return unknown()
	case m.AtMost == nil || m.IsEndless:
		return stats.AtLeast(m.AtLeast)
	}
	return stats.Range{Low: m.AtLeast, High: *m.AtMost}
}

func unknown() stats.Range { return stats.AtLeast(0) }

// listMetrics returns what the runs have measured, beginning with what they expect.
func listMetrics(runs []*Run, isBaseline map[*Run]bool) []Metric {
	var metrics []Metric
	places := map[lab.Quantity]int{}
	isShown := map[lab.Quantity]bool{}
	for _, run := range runs {
		for _, m := range run.measurements {
			if _, isKnown := places[m.Quantity]; !isKnown {
				places[m.Quantity] = len(metrics)
				metrics = append(metrics, newMetric(m.Quantity))
			}
			metric := &metrics[places[m.Quantity]]
			metric.IsExpected = metric.IsExpected || m.IsExpected && !isBaseline[run]
			isShown[m.Quantity] = isShown[m.Quantity] || metric.IsExpected || metric.isTelling(m)
		}
	}

	var expected, others []Metric
	for _, m := range metrics {
		if m.IsExpected {
			expected = append(expected, m)
		} else if isShown[m.quantity] {
			others = append(others, m)
		}
	}
	return append(expected, others...)
}

// isTelling chooses among the measurements that the drill doesn't expect. Each further one makes it harder to prove a difference.
func (m Metric) isTelling(measured lab.Measurement) bool {
	switch {
	case measured.Unknown != "" || measured.Period == string(lab.PeriodBefore):
		return false
	case m.IsAboutData():
		return measured.AtLeast > 0
	}
	return slices.Contains([]string{"", "p50", "p99"}, measured.Percentile)
}

// isWorstRound tells whether the figure of all rounds together is that of the worst one, as with an outage. A sum or a percentile isn't.
func (s series) isWorstRound(m Metric) bool {
	var values []stats.Range
	for _, round := range s.rounds {
		values = append(values, rangeOf(round))
	}
	return len(values) == 0 || m.FindWorst(values) == rangeOf(s.whole)
}

// setFigures gives each run its values for a metric. Each round of a repeat is a value, unless that would lose the figure
// on which the verdict rests.
func setFigures(m Metric, runs []*Run) {
	needsWhole := m.IsExpected && slices.ContainsFunc(runs, func(r *Run) bool { return !r.series[m.quantity].isWorstRound(m) })
	for _, run := range runs {
		s := run.series[m.quantity]
		measured := s.rounds
		if needsWhole || len(measured) == 0 {
			measured = []*lab.Measurement{s.whole}
		}
		for _, one := range measured {
			value := rangeOf(one)
			if run.endedEarly && m.term.Grows && m.quantity.Period == "" { // Otherwise, failing early would look like an improvement.
				value = stats.AtLeast(value.Low)
			}
			run.Figures[m.Name] = append(run.Figures[m.Name], value)
			if !value.IsOpen() && one.IsNone() {
				value = stats.Exactly(0)
			}
			run.noticed[m.Name] = append(run.noticed[m.Name], value)
		}
	}
}
