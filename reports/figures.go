package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// figureTable has the latency, the failed requests and the elections of each period.
type figureTable struct {
	Columns []string
	Rows    []figureRow
	Worse   []string // Each is a sentence about a member.
	Legend  string
	// IsTelling is false if the table adds little to that of the outages. The terminal then leaves it out, and the page folds it.
	IsTelling bool
}

type figureRow struct {
	Name  string
	Start float64
	Cells []figureCell
}

type figureCell struct {
	Text     string
	IsFailed bool // An expectation about this figure has failed.
}

const (
	fewSamplesMark = "*"
	mostNotes      = 6
)

func newFigureTable(r *lab.Report) figureTable {
	t := figureTable{Columns: []string{"Write p50", "Write p99", "Read p50", "Read p99", "Failed", "Elections"}}
	terms := []string{"latency.p50", "latency.p99", "read-latency.p50", "read-latency.p99", "failed", "elections"}
	for _, p := range r.Periods {
		row := figureRow{Name: oneLine(p.Name), Start: p.Start}
		if len(p.Rounds) > 0 {
			row.Name += fmt.Sprintf(" ×%d", len(p.Rounds))
		}
		for i, text := range formatFigures(p.Figures) {
			row.Cells = append(row.Cells, figureCell{Text: text, IsFailed: hasFailed(r, terms[i]+"."+p.Name)})
			if strings.HasSuffix(text, fewSamplesMark) {
				t.Legend = fewSamplesMark + " from too few requests to be reliable."
			}
		}
		t.Rows = append(t.Rows, row)
		for _, w := range p.Worse {
			t.Worse = append(t.Worse, oneLine(fmt.Sprintf("%s: clients of %s fared worse: %s.", p.Name, w.Name, w.Evidence)))
		}
		t.IsTelling = t.IsTelling || p.Kind == lab.PeriodStep
	}
	if slices.ContainsFunc(r.Periods, func(p lab.Period) bool { return p.Requests.Failed > 0 }) {
		t.Legend = strings.TrimSpace(t.Legend + " Failed requests are not retried on another member.")
	}
	if names := listClientFailures(r); len(names) > 0 {
		t.Legend += " For " + lab.JoinFirst(names, mostNotes) + ", the failures are those of the clients, who give up at the load's timeout."
	}
	if more := len(t.Worse) - mostNotes; more > 0 {
		t.Worse = append(t.Worse[:mostNotes], fmt.Sprintf("%s has %d more of these.", FileJSON, more))
	}
	leavesRunning := func(f lab.FaultReport) bool {
		return !slices.Contains([]string{"crash", "stop", "wipe", "disaster"}, f.Kind)
	}
	t.IsTelling = t.IsTelling || slices.ContainsFunc(r.Faults, leavesRunning) || len(listAskedFigures(r)) > 0
	return t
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

func formatFigures(f lab.Figures) []string {
	failed, elections := "-", "-"
	if f.Requests.Sent > 0 {
		failed = judge.FormatShare(f.Requests.FailedShare())
	}
	if f.Elections != nil {
		elections = f.Elections.String()
	}
	return slices.Concat(formatLatency(f.Writes), formatLatency(f.Reads), []string{failed, elections})
}

// formatLatency returns p50 and p99.
func formatLatency(l lab.Latency) []string {
	format := func(value, quantile float64) string {
		switch {
		case l.Count == 0:
			return "-"
		case l.Count < judge.CountNeededSamples(quantile):
			return formatDuration(value) + fewSamplesMark
		}
		return formatDuration(value)
	}
	return []string{format(l.P50, 0.5), format(l.P99, 0.99)}
}

func hasFailed(r *lab.Report, term string) bool {
	return slices.ContainsFunc(r.Expect, func(e lab.ExpectReport) bool { return e.Verdict == lab.Fail && strings.HasPrefix(e.Text, term+" ") })
}

// listAskedFigures returns the expectations whose figures are answers in themselves, and are not in the table of outages.
func listAskedFigures(r *lab.Report) (asked []lab.ExpectReport) {
	if r.GameDay != nil { // It has its own summary.
		return nil
	}
	for _, reported := range r.Expect {
		e, _ := drill.ParseExpect(reported.Text) // A text that can't be read has none of these terms.
		isFigure := slices.Contains([]string{"latency", "read-latency", "failed", "memory", "rto", "rpo"}, e.Term)
		if isFigure || e.Term == "elections" && e.Arg != "" {
			asked = append(asked, reported)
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
	var names []string
	var last lab.Period
	for _, p := range r.Periods {
		if p.Overload != "" && p.Kind != lab.PeriodBefore {
			names = append(names, p.Name)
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
	return oneLine(fmt.Sprintf("This machine was overloaded during %s: %s.", lab.JoinFirst(names, mostNotes), evidence))
}

// writeFigures prints the table if it is telling, and the figures that the drill has asked for.
func writeFigures(b *strings.Builder, r *lab.Report, o Options) {
	var notes []string
	if t := newFigureTable(r); t.IsTelling && len(t.Rows) > 0 {
		table := [][]string{{"  DURING", "WRITE P50", "P99", "READ P50", "P99", "FAILED", "ELECTIONS"}}
		for _, row := range t.Rows {
			cells := []string{"  " + row.Name}
			for _, c := range row.Cells {
				cells = append(cells, c.Text)
			}
			table = append(table, cells)
		}
		b.WriteByte('\n')
		narrowColumn(table, 0, o.width())
		columns(b, table, len(t.Columns))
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

// narrowColumn shortens the cells of one column until the table fits a width, as far as they stay readable.
func narrowColumn(table [][]string, column, width int) {
	const gap, narrowest = 2, 10
	for i := range table[0] {
		widest := 0
		for _, row := range table {
			widest = max(widest, len([]rune(row[i])))
		}
		if i != column {
			width -= widest + gap
		}
	}
	for _, row := range table {
		row[column] = shorten(row[column], max(width, narrowest))
	}
}

func writeMarkdownFigures(b *strings.Builder, r *lab.Report) {
	t := newFigureTable(r)
	if len(t.Rows) == 0 || r.GameDay != nil {
		return
	}
	b.WriteString("### Latency and failed requests\n\n")
	mdRow(b, append([]string{"During"}, t.Columns...)...)
	mdRow(b, append([]string{"---"}, slices.Repeat([]string{"--:"}, len(t.Columns))...)...)
	for _, row := range t.Rows {
		cells := []string{md(row.Name)}
		for _, c := range row.Cells {
			cells = append(cells, md(c.Text))
		}
		mdRow(b, cells...)
	}
	b.WriteByte('\n')
	for _, note := range slices.Concat([]string{t.Legend}, t.Worse, []string{describeOverload(r)}) {
		if note != "" {
			b.WriteString(md(note) + "\n\n")
		}
	}
}
