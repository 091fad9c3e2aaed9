package reports

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func night(day int) lab.RestoreTest {
	at := time.Date(2026, 11, day, 4, 0, day, 0, time.UTC)
	return lab.RestoreTest{Version: 1, At: at, Source: "s3://backups/prod", Verdict: lab.Pass, Why: "the newest of 30",
		File: fmt.Sprintf("etcd-snapshot-server-1-%d.zip", at.Unix()-7200), SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte{byte(day)})),
		Bytes: 48_000_000 + int64(day)*4096, Taken: at.Add(-2 * time.Hour), Revision: int64(day) * 90210, Keys: 5120, Etcd: "3.6.16", RestoreSeconds: 4 + float64(day)/10,
		Checks: []lab.RestoreCheck{
			{Name: "whole", Verdict: lab.Pass, Text: "the checksum matches"},
			{Name: "age", Verdict: lab.Pass, Text: "2h old, at most 26h"},
			{Name: "restore", Verdict: lab.Pass, Text: "all keys are equal"},
			{Name: "kubernetes", Verdict: lab.Skipped, Text: "there is no kube-apiserver binary"},
		}}
}

// month has 30 tests, with two failures, an error, a warning and a gap.
func month() (tests []lab.RestoreTest) {
	for day := 1; day <= 33; day++ {
		t := night(day)
		switch day {
		case 7:
			t.Verdict, t.RestoreSeconds, t.Revision, t.Etcd, t.Checks = lab.Fail, 0, 0, "", []lab.RestoreCheck{{Name: "whole", Verdict: lab.Fail, Text: "the file is truncated"}}
		case 12, 13, 14:
			continue
		case 20:
			t = lab.RestoreTest{At: t.At, Source: t.Source, Verdict: lab.Error, Checks: []lab.RestoreCheck{{Name: "found", Verdict: lab.Error, Text: "connection refused"}}}
		case 25:
			t.Verdict, t.Taken, t.Checks[1] = lab.Fail, t.At.Add(-50*time.Hour), lab.RestoreCheck{Name: "age", Verdict: lab.Fail, Text: "50h old, at most 26h"}
		case 31:
			t.Checks = append(t.Checks, lab.RestoreCheck{Name: "continuity", Verdict: lab.Pass, Warning: true, Text: "the revision is unchanged"})
		}
		tests = append(tests, t)
	}
	return tests
}

func drawHistory(t *testing.T, tests []lab.RestoreTest, now time.Time) string {
	t.Helper()
	var b strings.Builder
	if err := RestoreHistory(&b, tests, now); err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(b.String(), "\u202f", " ")
}

func TestRestoreHistoryGivesACopyARange(t *testing.T) {
	copied := night(9)
	copied.TakenEarliest = night(1).Taken
	if page := drawHistory(t, []lab.RestoreTest{night(8), copied}, copied.At); strings.Count(page, "2 h 00 m to 8 d 2 h") != 2 {
		t.Errorf("the range is not both in its row and the RPO:\n%s", page)
	}
}

func TestRestoreHistoryShowsEveryTest(t *testing.T) {
	page := drawHistory(t, month(), night(33).At)
	want := []string{"27 of 30", "restored the backup", "<dd>2 h 00 m", "<dd>7.30 s", "2 d 2 h", "not restored", "No snapshot",
		"<b>whole:</b> the file is truncated", "<b>found:</b> connection refused", "Warning, continuity: the revision is unchanged", "kubernetes not checked: there is no"}
	for _, test := range month() {
		want = append(want, test.File, test.SHA256, formatDate(test.At))
	}
	for _, w := range want {
		if !strings.Contains(page, w) {
			t.Errorf("the page lacks %q", w)
		}
	}
}

func TestRestoreHistoryGaps(t *testing.T) {
	for name, c := range map[string]struct {
		hours   []float64
		now     float64
		gaps    []string
		overdue bool
	}{
		"no test":              {},
		"one test":             {hours: []float64{0}, now: 500},
		"a late test":          {hours: []float64{0, 24, 55, 72, 96}, now: 96},
		"a missed night":       {hours: []float64{0, 24, 72}, now: 72, gaps: []string{"2 d 0 h"}},
		"weekly":               {hours: []float64{0, 168, 336}, now: 400},
		"hourly":               {hours: []float64{0, 1, 2, 7, 8}, now: 8, gaps: []string{"5 h 00 m"}},
		"several at once":      {hours: []float64{0, .01, .02, 24, 24.01, 24.02, 48}, now: 48},
		"up to the page's end": {hours: []float64{0, 24, 48}, now: 120, gaps: []string{"3 d 0 h"}, overdue: true},
	} {
		at := func(hours float64) time.Time { return night(1).At.Add(time.Duration(hours * float64(time.Hour))) }
		var tests []lab.RestoreTest
		for _, h := range c.hours {
			tests = append(tests, lab.RestoreTest{At: at(h), Verdict: lab.Pass})
		}
		page := drawHistory(t, tests, at(c.now))
		var gaps []string
		for _, m := range regexp.MustCompile(`colspan="3">No test for ([^,]*)`).FindAllStringSubmatch(page, -1) {
			gaps = append(gaps, m[1])
		}
		if overdue := strings.Contains(page, "OVERDUE"); !slices.Equal(gaps, c.gaps) || overdue != c.overdue {
			t.Errorf("%s: gaps %q, overdue %v; want %q, %v", name, gaps, overdue, c.gaps, c.overdue)
		}
	}
}

func TestRestoreHistoryKeepsNamesAsText(t *testing.T) {
	const name = "\"><img src=x>\u202e"
	test := lab.RestoreTest{Source: name, Verdict: lab.Fail, File: name, Why: name, SHA256: name, Bytes: 1, Etcd: name, Checks: []lab.RestoreCheck{
		{Name: name, Verdict: lab.Fail, Text: name}, {Name: name, Verdict: lab.Skipped, Text: name}, {Name: name, Verdict: lab.Pass, Warning: true, Text: name}}}
	page := drawHistory(t, []lab.RestoreTest{test}, test.At)
	if strings.Contains(page, "<img") || strings.Contains(page, "\u202e") || !strings.Contains(page, `&lt;img src=x&gt;\u202e`) {
		t.Errorf("a name is not shown as text:\n%s", page[strings.Index(page, "<body>"):])
	}
}

//test:needs browser
func TestRestoreHistoryFitsTheWindow(t *testing.T) {
	ctx := browser(t)
	file := testenv.TempFile(t, "history.html", drawHistory(t, month(), night(33).At))
	for _, width := range []int64{1280, 700, 360} {
		do(t, ctx, chromedp.EmulateViewport(width, 900), chromedp.Navigate("file://"+file))
		if got := eval[int64](t, ctx, `document.documentElement.scrollWidth`); got > width {
			t.Errorf("the page is %d px wide in a window of %d px", got, width)
		}
	}
}
