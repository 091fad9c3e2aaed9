package reports

import (
	"encoding/csv"
	"encoding/xml"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/results"
)

func readSummaryFile(t *testing.T, dir, name string) string {
	t.Helper()
	content := testenv.ReadFile(t, filepath.Join(dir, name))
	return string(content)
}

func TestTextFromDrillsStaysTextInSummaries(t *testing.T) {
	const attack = "=1+1;@SUM(1) %0A\n::warning::x ##[error]y " + hostile
	const secret = attack + " --password hunter2"
	var in results.Input
	for range 2 {
		r := &lab.Report{Drill: attack, Title: attack, Reason: "::warning::" + secret, Verdict: lab.Fail, Repeat: []string{secret}}
		r.Environment = map[string]string{results.KeyVariant: secret, results.KeyFile: "a,line=9::b.yaml"}
		r.Faults = []lab.FaultReport{{Name: attack, NoWrites: &lab.OutageLength{AtLeast: 1}}}
		in.Runs = append(in.Runs, results.NewRun("", Clean(r)))
	}
	result := results.New(in)
	dir := t.TempDir()
	var screen, annotations strings.Builder
	if err := errors.Join(SaveResult(dir, result), PrintResult(&screen, result, Options{}), AnnotateResult(&annotations, result)); err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{FileSummary, "summary.json", "summary.md", "summary.csv", "summary.xml"} {
		forbidden(t, name, readSummaryFile(t, dir, name))
	}
	forbidden(t, "the log", screen.String()+annotations.String())
	if page := readSummaryFile(t, dir, FileSummary); strings.Contains(page, "<img") || !strings.Contains(page, "&lt;img") {
		t.Error("the page doesn't show markup as text")
	}
	if found := regexp.MustCompile(`(?m)^\s*::|##\[`).FindString(screen.String()); found != "" {
		t.Errorf("the screen has the workflow command %q", found)
	}
	if !regexp.MustCompile(`^::error file=a%2Cline=9%3A%3Ab.yaml,line=1,title=[^:,]*::.*%250A.*\n$`).MatchString(annotations.String()) {
		t.Errorf("want one escaped annotation, got %s", &annotations)
	}
	if err := xml.Unmarshal([]byte(readSummaryFile(t, dir, "summary.xml")), &junitSuites{}); err != nil {
		t.Error(err)
	}
	table := readSummaryFile(t, dir, "summary.csv")
	rows, err := csv.NewReader(strings.NewReader(table)).ReadAll()
	if err != nil || len(rows) != 3 || regexp.MustCompile(`(?m)(^|[,;])"?[=@]`).MatchString(table) {
		t.Errorf("want two runs and no formula: %v\n%s", err, table)
	}
}

// saveAndMoveSummary returns the new directory of a summary whose two runs were inside and outside of it.
func saveAndMoveSummary(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	var in results.Input
	for _, name := range []string{"out/javascript:a #1", "elsewhere/b"} {
		dir := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, FileHTML), []byte(name), 0o644)); err != nil {
			t.Fatal(err)
		}
		in.Runs = append(in.Runs, results.NewRun(dir, &lab.Report{ID: name, Drill: "kill", Verdict: lab.Pass, Duration: 1}))
	}
	out := filepath.Join(root, "out")
	moved := filepath.Join(t.TempDir(), "download")
	if err := errors.Join(SaveResult(out, results.New(in)), os.Rename(out, moved)); err != nil {
		t.Fatal(err)
	}
	return moved
}

func TestDotsOpenReportsAfterTheSummaryHasMoved(t *testing.T) {
	moved := saveAndMoveSummary(t)
	opened := map[string]bool{}
	for _, dot := range regexp.MustCompile(`<a href="([^"]*)".*<circle`).FindAllStringSubmatch(readSummaryFile(t, moved, FileSummary), -1) {
		link, err := url.Parse(dot[1])
		if err != nil {
			t.Fatal(err)
		}
		opened[readSummaryFile(t, moved, link.Path)] = true
	}
	if len(opened) != 2 {
		t.Errorf("the dots open %v", opened)
	}
}

//test:needs browser
func TestClickOnADotOpensItsReport(t *testing.T) {
	ctx := browser(t)
	do(t, ctx, chromedp.EmulateViewport(1280, 900), chromedp.Navigate("file://"+filepath.Join(saveAndMoveSummary(t), FileSummary)))
	if faint := eval[[]string](t, ctx, contrast); len(faint) > 0 {
		t.Errorf("hard to read: %q", faint)
	}
	at := eval[[]float64](t, ctx, `(r => [r.x + r.width/2, r.y + r.height/2])(document.querySelector("circle").getBoundingClientRect())`)
	do(t, ctx, chromedp.MouseClickXY(at[0], at[1]))
	for ctx.Err() == nil {
		// The script fails while the next page loads.
		if shown, _ := chromedp.Run(ctx, chromedp.Evaluate[string](`document.body.innerText`)); strings.HasPrefix(shown, "out/") {
			return
		}
	}
	t.Error("the report did not open")
}

func TestSummaryOfAFailedJobNeverBeginsWithPass(t *testing.T) {
	good := results.NewRun("", &lab.Report{Drill: "a", Verdict: lab.Pass})
	for want, in := range map[string]results.Input{
		"FAIL":        {Runs: []*results.Run{good, results.NewRun("", &lab.Report{Drill: "b", Verdict: lab.Fail})}},
		"ERROR":       {Runs: []*results.Run{good}, Planned: 2},
		"LEFT BEHIND": {Runs: []*results.Run{results.NewRun("", &lab.Report{Verdict: lab.Pass, Left: []string{"a lab"}})}},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "job.md")
		nearlyFull := []byte(strings.Repeat("\n", SummaryLimit-200))
		if err := errors.Join(os.WriteFile(file, nearlyFull, 0o644), AppendResult(file, results.New(in), "")); err != nil {
			t.Fatal(err)
		}
		got := readSummaryFile(t, dir, "job.md")
		if !strings.HasPrefix(strings.TrimSpace(got), "## "+want) || len(got) > SummaryLimit {
			t.Errorf("want %s within the limit, got %d bytes: %s", want, len(got), strings.TrimSpace(got))
		}
	}
}

func newCrash(outage float64) lab.FaultReport {
	return lab.FaultReport{Name: "crash", NoWrites: &lab.OutageLength{AtLeast: outage, AtMost: &outage}}
}

func TestComparisonOnTheScreen(t *testing.T) {
	var all []*lab.Report
	for i := range 10 {
		for n, least := range []float64{1, 1.02, 2} {
			r := &lab.Report{Drill: "kill", Verdict: lab.Pass, Faults: []lab.FaultReport{newCrash(least + float64(i)/20)}}
			r.Environment = map[string]string{results.KeyVariant: fmt.Sprint("N=", n)}
			all = append(all, r)
		}
	}
	var screen strings.Builder
	if err := Summary(&screen, all); err != nil {
		t.Fatal(err)
	}
	golden(t, "comparison.txt", []byte(screen.String()))
}

func TestRepeatedFaultHasStatistics(t *testing.T) {
	r := &lab.Report{Verdict: lab.Pass}
	for i := range 10 {
		r.Faults = append(r.Faults, newCrash(float64(i+1)))
	}
	const want = "No writes during crash, 10 times: median 5.50s (95% interval 2.00s to 9.00s), worst 10.0s"
	var screen strings.Builder
	if err := Text(&screen, r, "", Options{Width: 120}); err != nil || !strings.Contains(screen.String(), want) {
		t.Errorf("%v:\n%s", err, &screen)
	}
}
