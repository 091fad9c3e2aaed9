package reports

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/results"
)

// writeSummaryJUnit writes a suite for each drill and variant, with a case for each run. It keeps to the schema of
// Jenkins' xUnit plugin, which has no file and line for a case, and no total of skipped ones.
func writeSummaryJUnit(w io.Writer, r *results.Result) error {
	doc := junitSuites{Name: "etcdrill", Time: seconds(r.Duration)}
	if len(r.Missing) > 0 {
		c := junitCase{Class: "etcdrill", Name: "all runs are present", Time: seconds(0)}
		c.end(lab.Error, r.Missing[0], strings.Join(r.Missing, "\n"))
		doc.Suites = append(doc.Suites, junitSuite{Name: "etcdrill", Time: seconds(0), Cases: []junitCase{c}})
	}
	if r.Regression != nil {
		doc.Suites = append(doc.Suites, newRegressionSuite(r))
	}
	for _, v := range r.ListJudged() {
		doc.Suites = append(doc.Suites, newVariantSuite(v))
	}

	for i := range doc.Suites {
		suite := &doc.Suites[i]
		suite.countCases()
		doc.Tests += suite.Tests
		doc.Failures += suite.Failures
		doc.Errors += suite.Errors
	}
	return doc.write(w)
}

func newRegressionSuite(r *results.Result) junitSuite {
	c := junitCase{Class: "etcdrill", Name: "no regression from the baseline", Time: seconds(0)}
	if verdict := r.Regression.Verdict; verdict != lab.Pass {
		var lines []string
		for _, s := range stateRegressions(r) {
			lines = append(lines, s.Text)
		}
		c.end(verdict, lines[0], strings.Join(lines, "\n"))
	}
	return junitSuite{Name: "baseline", Time: seconds(0), Cases: []junitCase{c}}
}

func newVariantSuite(v *results.Variant) junitSuite {
	first := v.Runs[0]
	suite := junitSuite{Name: oneLine(v.Name()), File: oneLine(first.File), Timestamp: junitTimestamp(first.Started)}
	suite.Properties = []junitProperty{{Name: "flaky", Value: strconv.FormatBool(v.IsFlaky)}}

	total := 0.0
	for i, run := range v.Runs {
		c := junitCase{Class: junitClass(v.Driver, run.Report().Drill), Name: suite.Name, Time: seconds(run.Duration)}
		if i > 0 {
			c.Name += fmt.Sprintf(", run %d", i+1)
		}
		if run.Verdict != lab.Pass {
			c.end(run.Verdict, run.Reason, describeBadRun(run))
		}
		out := fmt.Sprintf("seed %d\n", run.Seed)
		if run.Page != "" {
			out += "[[ATTACHMENT|" + oneLine(run.Page) + "]]\n"
		}
		c.Out = text(out)
		suite.Cases = append(suite.Cases, c)
		total += run.Duration
	}
	suite.Time = seconds(total)
	return suite
}
