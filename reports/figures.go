package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// figureTable has the latency, the failed requests and the elections of each period.
type figureTable struct {
	Table  table
	Worse  []string // Each is a sentence about a member.
	Legend string
	// WholeRun has a sentence for each kind of request.
	WholeRun []string
	// IsTelling is false if the table adds little to that of the outages. The terminal then leaves it out, and the page folds it.
	IsTelling bool
}

const (
	fewSamplesMark = "*"
	mostNotes      = 6
)

func newFigureTable(r *lab.Report) figureTable {
	var t figureTable
	t.Table.Columns = []column{
		{Title: "During", Widest: 60},
		{Title: "Write p50", IsNumber: true}, {Title: "Write p99", Short: "p99", IsNumber: true},
		{Title: "Read p50", IsNumber: true}, {Title: "Read p99", Short: "p99", IsNumber: true},
		{Title: "Failed", IsNumber: true}, {Title: "Elections", IsNumber: true},
	}
	quantities := []lab.Quantity{
		{Term: "latency", Percentile: "p50"}, {Term: "latency", Percentile: "p99"},
		{Term: "read-latency", Percentile: "p50"}, {Term: "read-latency", Percentile: "p99"},
		{Term: "failed"}, {Term: "elections"},
	}
	t.WholeRun = describeLatencies(r)
	hasFailures := false
	for _, p := range r.Periods {
		row := []cell{{Text: oneLine(p.Name), IsBold: true, At: &p.Start}}
		if len(p.Rounds) > 0 {
			row[0].Text += fmt.Sprintf(" ×%d", len(p.Rounds))
		}
		for _, q := range quantities {
			q.Period = p.Name
			m := r.Measurement(q)
			row = append(row, cell{Text: formatCell(m), IsFailed: hasFailed(r, q)})
			if m.Estimate != nil {
				t.Legend = fewSamplesMark + " from too few answers to be reliable."
			}
			hasFailures = hasFailures || q.Term == "failed" && m.AtLeast > 0
		}
		t.Table.add(row...)
		for _, w := range p.Worse {
			t.Worse = append(t.Worse, oneLine(fmt.Sprintf("%s: clients of %s fared worse: %s.", p.Name, w.Name, w.Evidence)))
		}
		if text := describePartialOutage(r, p); text != "" {
			t.Worse = append(t.Worse, text)
			t.IsTelling = true
		}
		t.IsTelling = t.IsTelling || p.Kind == lab.PeriodStep
	}
	if hasFailures {
		t.Legend = strings.TrimSpace(t.Legend + " " + explainFailedRequests(r))
	}
	if names := listClientFailures(r); len(names) > 0 {
		t.Legend += " For " + lab.JoinFirst(names, mostNotes) + ", the failures are those of the clients, who give up at the load's timeout."
	}
	if more := len(t.Worse) - mostNotes; more > 0 {
		t.Worse = append(t.Worse[:mostNotes], fmt.Sprintf("%s has %d more of these.", FileJSON, more))
	}
	t.Worse = append(t.Worse, describeErrors(r.Periods)...)
	leavesRunning := func(f lab.FaultReport) bool {
		halt := lab.FindHalt(f.Kind)
		return f.Kind != "disaster" && (!halt.Ends || halt.IsSilent)
	}
	t.IsTelling = t.IsTelling || slices.ContainsFunc(r.Faults, leavesRunning) || len(listAskedFigures(r)) > 0
	return t
}

// describePartialOutage points out many failed calls to Kubernetes that no outage explains. An API server spreads its
// requests over all members, so one silent member spoils a share of them.
func describePartialOutage(r *lab.Report, p lab.Period) string {
	const notableShare, notableSeconds = 0.1, 5
	if r.EtcdNoWrites == nil || p.NoWrites == nil {
		return ""
	}
	share, length := p.Requests.FailedShare(), p.End-p.Start
	if share < notableShare || length < notableSeconds {
		return ""
	}
	if p.NoWrites.AtLeast > share*length/2 {
		return ""
	}
	return oneLine(fmt.Sprintf("%s: Kubernetes stayed up, but %.0f%% of the calls in these %.0f s failed.", p.Name, 100*share, length))
}

func explainFailedRequests(r *lab.Report) string {
	switch {
	case r.IsBalanced:
		return `Requests went through a stock client with all endpoints ("through: balanced").`
	case r.EtcdNoWrites != nil:
		return "Failed requests are not retried."
	}
	return `Failed requests are not retried on another member. To measure a stock client, set "through: balanced" in the load.`
}

// listClientFailures names the periods whose share of failures is not that of the probes, which measure the latency.
func listClientFailures(r *lab.Report) (names []string) {
	for _, p := range r.Periods {
		if p.Requests.OfClients && p.Requests.Failed > 0 {
			names = append(names, oneLine(p.Name))
		}
	}
	return names
}

// formatCell returns a measurement in a few characters.
func formatCell(m lab.Measurement) string {
	switch {
	case m.Estimate != nil:
		return m.Unit.Format(*m.Estimate) + fewSamplesMark
	case m.Unknown != "" || m.AtLeast == 0 && m.AtMost == nil:
		return "-"
	case m.AtMost == nil && m.Unit == lab.UnitSeconds:
		return ">" + m.Unit.Format(m.AtLeast)
	}
	return strings.ReplaceAll(m.Range(), " to ", "–")
}

// describeLatencies has a sentence for the writes of the whole run, and one for its reads.
func describeLatencies(r *lab.Report) (sentences []string) {
	for _, kind := range []struct{ noun, latency, unanswered string }{
		{noun: "read", latency: "read-latency", unanswered: "read-unanswered"},
		{noun: "write", latency: "latency", unanswered: "unanswered"},
	} {
		find := func(percentile string) lab.Measurement {
			return r.Measurement(lab.Quantity{Term: kind.latency, Percentile: percentile})
		}
		if count := find("max").Samples; count > 0 {
			sentences = append(sentences, fmt.Sprintf("Whole run, %s: p50 %s, p95 %s, p99 %s, longest %s; %s unanswered.",
				lab.Counted(count, kind.noun), formatCell(find("p50")), formatCell(find("p95")), formatCell(find("p99")),
				formatCell(find("max")), formatCell(r.Measurement(lab.Quantity{Term: kind.unanswered}))))
		}
	}
	return sentences
}

func hasFailed(r *lab.Report, q lab.Quantity) bool {
	return slices.ContainsFunc(r.Expect, func(e lab.ExpectReport) bool { return e.Verdict == lab.Fail && e.Measurement.Quantity == q })
}

// listAskedFigures returns the expectations whose figures are answers in themselves, and are not in the table of outages.
func listAskedFigures(r *lab.Report) (asked []lab.ExpectReport) {
	if r.GameDay != nil { // It has its own summary.
		return nil
	}
	shownElsewhere := []string{"", "outage", "read-outage", "etcd-outage", "etcd-read-outage", "probe-outage", "overlap"}
	for _, e := range r.Expect {
		m := e.Measurement
		isCountOfRun := m.Unit == lab.UnitCount && m.Period == ""
		if !isCountOfRun && !slices.Contains(shownElsewhere, m.Term) {
			asked = append(asked, e)
		}
	}
	return asked
}

// listMetFigures is the part of listAskedFigures that is not shown among the failures.
func listMetFigures(r *lab.Report) []lab.ExpectReport {
	met := slices.DeleteFunc(listAskedFigures(r), func(e lab.ExpectReport) bool { return e.Verdict != lab.Pass })
	if describeOverload(r) != "" { // That stands right above them.
		for i := range met {
			met[i].Overload = ""
		}
	}
	return met
}

// describeOverload names the periods whose figures this machine may have spoilt. It is empty if there is none.
func describeOverload(r *lab.Report) string {
	var names, labels []string
	var last lab.Period
	for _, p := range r.Periods {
		if p.Overload != "" && p.Kind != lab.PeriodBefore {
			names = append(names, p.Name)
			labels = append(labels, labelPeriod(p))
			last = p
		}
	}
	if len(names) == 0 {
		return ""
	}
	evidence := last.Overload
	if slices.ContainsFunc(r.Periods, func(p lab.Period) bool { return slices.Contains(names, p.Name) && p.Overload != evidence }) {
		evidence += " (" + last.Name + ")"
	}
	return oneLine(fmt.Sprintf("This machine was overloaded during %s: %s.", lab.JoinFirst(labels, mostNotes), evidence))
}

// labelPeriod says what a period is, because a fault's name, such as "first", doesn't.
func labelPeriod(p lab.Period) string {
	if p.Kind == lab.PeriodFault {
		return fmt.Sprintf("the fault %q", p.Name)
	}
	return p.Name
}

// describeErrors says what requests were told, with a note for each of the first periods that have errors.
func describeErrors(periods []lab.Period) (notes []string) {
	for _, p := range periods {
		var counts []string
		for _, e := range p.Errors {
			counts = append(counts, fmt.Sprintf("%q (%s)", e.Text, lab.FormatCount(e.Count)))
		}
		if len(counts) > 0 {
			notes = append(notes, oneLine(p.Name+": requests failed with "+lab.JoinAll(counts)+"."))
		}
	}
	return notes[:min(len(notes), mostNotes)]
}

// writeFigures prints the table if it is telling, and the figures that the drill has asked for.
func writeFigures(b *strings.Builder, r *lab.Report, o Options) {
	var notes []string
	if t := newFigureTable(r); t.IsTelling && len(t.Table.Rows) > 0 {
		t.Table.writeText(b, o)
		writeHanging(b, "  ", t.Legend, o)
		notes = t.Worse
	}
	if overload := describeOverload(r); overload != "" && r.GameDay == nil {
		notes = append(notes, overload)
	}
	for _, e := range listMetFigures(r) {
		notes = append(notes, fmt.Sprintf("Met %s: %s.", oneLine(e.Text), describeMeasured(e)))
	}
	if len(notes) > 0 {
		b.WriteByte('\n')
	}
	for _, note := range notes {
		writeHanging(b, "  ", note, o)
	}
}

func writeMarkdownFigures(b *strings.Builder, r *lab.Report) {
	t := newFigureTable(r)
	if len(t.Table.Rows) == 0 || r.GameDay != nil {
		return
	}
	t.Table.writeMarkdown(b, "Latency and failed requests")
	for _, note := range slices.Concat([]string{t.Legend}, t.Worse, []string{describeOverload(r)}) {
		if note != "" {
			b.WriteString(md(note) + "\n\n")
		}
	}
}
