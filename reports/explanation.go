package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// explanation is a lab.Explanation in words.
type explanation struct {
	When  string // It says when, during what and on which members. It is empty if there is no explanation.
	Facts []string
	Log   []string
}

// explainFailure words the explanation of a step or an expectation, which may be nil. All formats use it.
func explainFailure(r *lab.Report, x *lab.Explanation) explanation {
	if x == nil {
		return explanation{}
	}
	at := func(t float64) string { return clockOf(r).formatDecimal(t, 2) + "s" }
	when := fmt.Sprintf("From %s to %s", at(x.Start), at(x.End))
	if at(x.Start) == at(x.End) {
		when = "At " + at(x.Start)
	}
	if len(x.Members) > 0 {
		when += ", on " + lab.JoinAll(x.Members)
	}
	if len(x.During) > 0 {
		when += ", during " + lab.JoinAll(x.During)
	}

	worded := explanation{When: oneLine(when) + "."}
	for _, fact := range x.Facts {
		worded.Facts = append(worded.Facts, oneLine(fact))
	}
	for _, l := range x.Log {
		line := fmt.Sprintf("%s %s %s: %s", at(l.At), l.Member, l.Level, shorten(l.Text, 160))
		if l.Similar > 0 {
			line += fmt.Sprintf(" (+%s similar)", lab.FormatCount(l.Similar))
		}
		worded.Log = append(worded.Log, oneLine(line))
	}
	return worded
}

// String has a line for each part, and is empty without an explanation.
func (x explanation) String() string {
	return strings.Join(slices.Concat([]string{x.When}, x.Facts, x.Log), "\n")
}

// explainer words several failures of one run. They often have one cause, so it doesn't repeat facts and log lines.
type explainer struct {
	report *lab.Report
	said   []string
	logged []lab.Span // The log of these times has been shown.
}

func (e *explainer) explain(x *lab.Explanation) explanation {
	worded := explainFailure(e.report, x)
	if x == nil {
		return worded
	}
	wasSaid := func(text string) bool { return slices.Contains(e.said, text) }
	worded.Facts = slices.DeleteFunc(worded.Facts, wasSaid)
	worded.Log = slices.DeleteFunc(worded.Log, wasSaid)
	if slices.ContainsFunc(e.logged, func(s lab.Span) bool { return s.Start-settle <= x.Start && x.End <= s.End+settle }) {
		worded.Log = nil
	}
	if len(worded.Log) > 0 {
		e.logged = append(e.logged, lab.Span{Start: x.Start, End: x.End})
	}
	e.said = slices.Concat(e.said, worded.Facts, worded.Log)
	return worded
}

// describeMeasured is an expectation's figure, with the overload that may have spoilt it.
func describeMeasured(e lab.ExpectReport) string {
	if e.Overload == "" {
		return oneLine(e.Measured)
	}
	return oneLine(fmt.Sprintf("%s (this machine was overloaded: %s)", e.Measured, e.Overload))
}

func (x explanation) writeText(b *strings.Builder, o Options) {
	writeHanging(b, "    ", x.When, o)
	for _, fact := range x.Facts {
		writeHanging(b, "    ", fact, o)
	}
	for _, line := range x.Log {
		writeHanging(b, "    | ", line, o)
	}
}

// writeMissed prints an expectation that did not pass.
func writeMissed(b *strings.Builder, e lab.ExpectReport, o Options) {
	word := verdictWord(e.Verdict)
	lead := "  " + o.paint(word, word) + "  "
	writeParagraph(b, lead, strings.Repeat(" ", len(word)+4), oneLine(e.Text)+": "+describeMeasured(e), o)
}

// writeMarkdownFailures explains the failed steps and expectations.
func writeMarkdownFailures(b *strings.Builder, r *lab.Report) {
	heading := "### What failed\n\n"
	failures := explainer{report: r}
	write := func(what string, x *lab.Explanation) {
		if x == nil {
			return
		}
		worded := failures.explain(x)
		fmt.Fprintf(b, "%s%s\n\n- %s\n", heading, what, md(worded.When))
		for _, fact := range worded.Facts {
			fmt.Fprintf(b, "- %s\n", md(fact))
		}
		b.WriteByte('\n')
		if len(worded.Log) > 0 {
			b.WriteString(fence(strings.Join(worded.Log, "\n"), "text"))
		}
		heading = ""
	}
	for _, s := range findNotPassed(r.Steps) {
		write(fmt.Sprintf("**Step %s, %s**: %s", md(s.Index), md(title(s.Kind, s.Name, s.Selector)), md(s.Reason)), s.Explanation)
	}
	for _, e := range r.Expect {
		write(mdCode(e.Text)+": "+md(describeMeasured(e)), e.Explanation)
	}
}

// listExplanations words those of all failed steps and expectations.
func listExplanations(r *lab.Report) []string {
	var texts []string
	failures := explainer{report: r}
	add := func(what string, x *lab.Explanation) {
		if x != nil {
			texts = append(texts, oneLine(what)+": "+failures.explain(x).String())
		}
	}
	for _, s := range findNotPassed(r.Steps) {
		add("Step "+s.Index, s.Explanation)
	}
	for _, e := range r.Expect {
		add(e.Text, e.Explanation)
	}
	return texts
}
