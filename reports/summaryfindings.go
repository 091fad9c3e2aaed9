package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/results"
)

// statement is a sentence with which a comparison leads.
type statement struct {
	Text    string
	IsWorse bool
}

// stateFindings says what a limit on regressions has found, and then each real difference, or that there is none.
func stateFindings(r *results.Result) []statement {
	all := stateRegressions(r)
	findings := r.ListFindings()
	for _, c := range findings {
		if c.Regression == "" || c.Regression == lab.Pass { // The others have their sentence already.
			all = append(all, statement{Text: describeFinding(r, c, string(c.Finding())), IsWorse: c.Finding() == results.Worse})
		}
	}

	for _, c := range r.ListCompared() {
		if c.IsExpected && c.Regression == "" && hasUnknownValues(c) {
			all = append(all, statement{Text: nameFigure(r, c) + nameSide(c) + " can't be compared: too many of its values have no upper bound."})
		}
	}
	return append(all, stateLimitsOfRuns(r, len(findings) > 0)...)
}

func hasUnknownValues(c results.Comparison) bool {
	return c.Finding() == results.NoFinding && c.Difference.RunsNeeded == 0 && c.Difference.Detectable == nil
}

// stateLimitsOfRuns tells runs that show no difference from those that are too few to show one.
func stateLimitsOfRuns(r *results.Result, hasFindings bool) (all []statement) {
	needed, lacking := countLackingRuns(r)
	switch {
	case r.Comparisons == 0:
	case lacking == r.Comparisons && !hasFindings:
		all = append(all, statement{Text: fmt.Sprintf("There are too few runs to show a difference. It takes --times %d or more.", needed)})
	case lacking > 0:
		text := fmt.Sprintf("There are too few runs for %d of the %d comparisons. They take --times %d or more.", lacking, r.Comparisons, needed)
		all = append(all, statement{Text: text})
	}
	if !hasFindings && lacking < r.Comparisons {
		all = append(all, statement{Text: fmt.Sprintf("No difference was shown in %s.", lab.Counted(r.Comparisons-lacking, "comparison"))})
	}
	return all
}

// countLackingRuns counts the comparisons that have too few runs to show anything. needed is enough for all of them.
func countLackingRuns(r *results.Result) (needed, lacking int) {
	for _, c := range r.ListCompared() {
		if c.Difference.RunsNeeded > 0 {
			needed = max(needed, c.Difference.RunsNeeded)
			lacking++
		}
	}
	return needed, lacking
}

// summarizeFindings returns a few words for the verdict's line. They are empty if nothing was compared.
func summarizeFindings(r *results.Result) string {
	if limit := r.Regression; limit != nil {
		switch limit.Verdict {
		case lab.Fail:
			return "more than " + formatMaxRegression(r) + " worse than the baseline"
		case lab.Pass:
			return "expected figures within " + formatMaxRegression(r) + " of the baseline"
		}
		return "not shown to be within " + formatMaxRegression(r) + " of the baseline"
	}

	counts := map[results.Finding]int{}
	for _, c := range r.ListFindings() {
		counts[c.Finding()]++
	}
	var parts []string
	for _, finding := range []results.Finding{results.Worse, results.Better} {
		if counts[finding] > 0 {
			parts = append(parts, lab.Counted(counts[finding], "figure")+" "+string(finding))
		}
	}
	_, lacking := countLackingRuns(r)
	switch {
	case len(parts) > 0 || r.Comparisons == 0:
		return strings.Join(parts, ", ")
	case lacking > 0:
		return "too few runs to compare"
	}
	return "no difference shown"
}

func formatMaxRegression(r *results.Result) string {
	return fmt.Sprintf("%.6g%%", 100*r.Regression.Share)
}

// stateRegressions explains the verdict of a limit on regressions. It is empty without one.
func stateRegressions(r *results.Result) (all []statement) {
	if r.Regression == nil {
		return nil
	}
	limited := r.ListLimited()
	if len(limited) == 0 {
		return []statement{{Text: "No drill has a figure in its `expect`, so --max-regression has nothing to check."}}
	}
	if r.Regression.Verdict == lab.Pass {
		return []statement{{Text: fmt.Sprintf("No expected figure is more than %s worse than in the baseline.", formatMaxRegression(r))}}
	}
	for _, c := range slices.DeleteFunc(limited, func(c results.Comparison) bool { return c.Regression == lab.Pass }) {
		all = append(all, statement{Text: describeRegression(r, c), IsWorse: c.Regression == lab.Fail})
	}
	return all
}

func describeRegression(r *results.Result, c results.Comparison) string {
	switch {
	case c.Regression == lab.Fail:
		return describeFinding(r, c, "more than "+formatMaxRegression(r)+" worse")
	case c.Reference() == nil:
		return nameFigure(r, c) + nameSide(c) + " can't be checked, because the baseline has no such runs."
	}
	doubt := describeFinding(r, c, "not shown to be at most "+formatMaxRegression(r)+" worse")
	if c.Median.IsOpen() || c.Reference().Median.IsOpen() {
		return doubt + " Too many of its values have no upper bound."
	}
	return doubt + " It takes more runs on both sides to tell."
}

// describeFinding returns a sentence such as "outage is worse with members=5 than with members=3: 2.10s against 1.05s (+100%)."
func describeFinding(r *results.Result, c results.Comparison, how string) string {
	than := "in the baseline"
	if reference := c.Drill.Variant(c.Reference().Variant); !reference.IsBaseline {
		than = "with " + labelVariant(reference)
	}
	return fmt.Sprintf("%s is %s%s than %s: %s.", nameFigure(r, c), how, nameSide(c), than, describeBothSides(c))
}

func nameFigure(r *results.Result, c results.Comparison) string {
	if len(r.Drills) > 1 {
		return oneLine("In " + c.Drill.Name + ", " + c.Name)
	}
	return oneLine(c.Name)
}

func nameSide(c results.Comparison) string {
	if label := c.Drill.Variant(c.Variant).Label; label != "" {
		return " with " + oneLine(label)
	}
	return ""
}

func describeBothSides(c results.Comparison) string {
	now, before := c.Median, c.Reference().Median
	if c.IsAboutData() || now == before && c.Finding() != results.NoFinding {
		return fmt.Sprintf("%s against %s in the worst run", formatRange(c.Unit, c.Worst), formatRange(c.Unit, c.Reference().Worst))
	}
	text := formatRange(c.Unit, now) + " against " + formatRange(c.Unit, before)
	isExact := now.Low == now.High && before.Low == before.High
	switch {
	case !isExact || before.Low == 0 || c.Unit == lab.UnitShare:
		return text
	case now.Low >= 2*before.Low:
		return fmt.Sprintf("%s (%.1f times as much)", text, now.Low/before.Low)
	}
	return fmt.Sprintf("%s (%+.0f%%)", text, 100*(now.Low/before.Low-1))
}
