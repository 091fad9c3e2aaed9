package reports

import (
	"encoding/csv"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/reports/results"
)

// writeSummaryCSV writes a row for each run, and two columns for each figure: its lower and its upper bound.
// A figure with a value for each round of a repeat has the worst one.
func writeSummaryCSV(w io.Writer, r *results.Result) error {
	header := []string{"drill", "variant", "driver", "verdict", "flaky", "seed", "started", "lost_writes", "title", "reason", "report"}
	figures := listMetrics(r)
	for _, m := range figures {
		header = append(header, csvText(m.Name), csvText(m.Name+"_at_most"))
	}
	out := csv.NewWriter(w)
	if err := out.Write(header); err != nil {
		return err
	}

	variants := r.ListJudged()
	for _, v := range r.ListVariants() {
		if v.IsBaseline {
			variants = append(variants, v)
		}
	}
	for _, v := range variants {
		for _, run := range sortWorstFirst(v.Runs) {
			if err := out.Write(formatCSVRow(v, run, figures)); err != nil {
				return err
			}
		}
	}
	out.Flush()
	return out.Error()
}

func listMetrics(r *results.Result) []results.Metric {
	var all []results.Metric
	isListed := map[string]bool{}
	for _, d := range r.Drills {
		for _, f := range d.Figures {
			if !isListed[f.Name] {
				isListed[f.Name] = true
				all = append(all, f.Metric)
			}
		}
	}
	return all
}

func formatCSVRow(v *results.Variant, run *results.Run, figures []results.Metric) []string {
	lost := ""
	if run.LostWrites != nil {
		lost = strconv.Itoa(*run.LostWrites)
	}
	row := []string{
		csvText(run.Report().Drill),
		csvText(v.Label),
		csvText(v.Driver),
		string(run.Verdict),
		strconv.FormatBool(v.IsFlaky),
		fmt.Sprint(run.Seed),
		run.Started.UTC().Format(time.RFC3339),
		lost,
		csvText(run.Report().Title),
		csvText(run.Reason),
		csvText(run.Page),
	}
	for _, m := range figures {
		values := run.Figures[m.Name]
		worst := m.FindWorst(values)
		switch {
		case len(values) == 0, worst.IsOpen() && worst.Low == 0:
			row = append(row, "", "")
		case worst.IsOpen():
			row = append(row, csvNumber(worst.Low), "")
		default:
			row = append(row, csvNumber(worst.Low), csvNumber(worst.High))
		}
	}
	return row
}

func csvNumber(v float64) string {
	return strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%.6f", v), "0"), ".")
}

// csvText keeps a spreadsheet from running text as a formula, also if it splits cells at semicolons.
func csvText(text string) string {
	parts := strings.Split(oneLine(text), ";")
	for i, part := range parts {
		if strings.IndexAny(strings.TrimLeft(part, ` "`), "=+-@") == 0 {
			parts[i] = "'" + part
		}
	}
	return strings.Join(parts, ";")
}
