package reports

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/results"
)

// summaryMarkdown writes the summary of several runs, the most important part first.
type summaryMarkdown struct {
	strings.Builder
	// refer returns what leads a reader to the report of a run.
	refer func(*results.Run) string
}

func writeSummaryMarkdown(w io.Writer, r *results.Result) error {
	m := summaryMarkdown{refer: func(run *results.Run) string {
		if run.Page == "" {
			return "-"
		}
		return fmt.Sprintf("[report](<%s>)", linkRun(run))
	}}
	m.write(r)
	_, err := io.WriteString(w, m.String())
	return err
}

// referToArtifact names a run's directory, because a job's page can't link to a file inside an artifact.
func referToArtifact(artifacts string) func(*results.Run) string {
	return func(run *results.Run) string {
		name := mdCode(filepath.Base(run.Dir))
		switch {
		case run.Dir == "":
			return "-"
		case artifacts == "":
			return name
		}
		return fmt.Sprintf("[%s](<%s>)", name, artifacts)
	}
}

func (m *summaryMarkdown) row(cells ...string) { mdRow(&m.Builder, cells...) }

func (m *summaryMarkdown) write(r *results.Result) {
	fmt.Fprintf(m, "## %s: %s\n\n", nameOutcome(r), md(describeOutcome(r)))
	for _, sentence := range r.Missing {
		fmt.Fprintf(m, "**%s**\n\n", md(sentence))
	}
	if findings := stateFindings(r); len(findings) > 0 {
		for _, s := range findings {
			fmt.Fprintf(m, "- %s\n", md(s.Text))
		}
		m.WriteByte('\n')
	}
	for _, v := range r.ListJudged() {
		m.writeBadRuns(v)
	}

	m.WriteString("### Drills\n\n")
	m.row("Verdict", "Drill", "Runs", "No writes, worst", "Lost writes")
	m.row("---", "---", "---", "--:", "--:")
	for _, v := range r.ListJudged() {
		m.row(markVerdict(v), md(v.Name()), v.DescribeRuns(), describeVariantOutage(v), v.DescribeLoss())
	}
	m.WriteByte('\n')
	for _, sentence := range slices.Concat(r.Notes, []string{explainComparisons(r)}) {
		if sentence != "" {
			fmt.Fprintf(m, "%s\n\n", md(sentence))
		}
	}

	for _, d := range r.Drills {
		if d.HasStatistics() {
			m.writeFigures(d)
		}
	}
	m.writeRuns(r)
}

func (m *summaryMarkdown) writeBadRuns(v *results.Variant) {
	bad := v.ListBad()
	if len(bad) == 0 {
		return
	}
	fmt.Fprintf(m, "### %s: %s\n\n", markVerdict(v), md(v.Name()))
	for _, run := range bad[:min(len(bad), maxBadRuns)] {
		fmt.Fprintf(m, "Seed %d, %s:\n\n", run.Seed, m.refer(run))
		m.WriteString(fence(describeBadRun(run), "text"))
	}
	if more := len(bad) - maxBadRuns; more > 0 {
		fmt.Fprintf(m, "And %s.\n\n", lab.Counted(more, "more run"))
	}
}

func (m *summaryMarkdown) writeFigures(d *results.Drill) {
	fmt.Fprintf(m, "### Figures of %s\n\n", md(d.Name))
	main, others := d.SplitFigures()
	m.writeTable(d, main)
	if len(others) > 0 {
		fmt.Fprintf(m, "<details>\n<summary>%s</summary>\n\n", lab.Counted(len(others), "more figure"))
		m.writeTable(d, others)
		m.WriteString("</details>\n\n")
	}
}

func (m *summaryMarkdown) writeTable(d *results.Drill, figures []results.Figure) {
	m.row("Figure", "Variant", "Median", "95% interval", "Worst", "Difference")
	m.row("---", "---", "--:", "--:", "--:", "---")
	for _, f := range figures {
		for _, row := range f.Rows {
			names := []string{md(titleFigure(f)), md(labelVariant(d.Variant(row.Variant)))}
			m.row(append(names, formatRow(f.Metric, row)...)...)
		}
	}
	m.WriteByte('\n')
}

func (m *summaryMarkdown) writeRuns(r *results.Result) {
	m.WriteString("<details>\n<summary>All runs</summary>\n\n")
	m.row("Verdict", "Drill", "Seed", "No writes", "Time", "Report")
	m.row("---", "---", "--:", "--:", "--:", "---")
	for _, v := range r.ListJudged() {
		for _, run := range sortWorstFirst(v.Runs) {
			m.row(mdWord(run.Verdict), md(v.Name()), fmt.Sprint(run.Seed), describeWorstOutage(run), formatDuration(run.Duration), m.refer(run))
		}
	}
	m.WriteString("\n</details>\n")
}

func sortWorstFirst(runs []*results.Run) []*results.Run {
	return slices.SortedStableFunc(slices.Values(runs), func(a, b *results.Run) int { return results.WorstFirst(a.Verdict, b.Verdict) })
}
