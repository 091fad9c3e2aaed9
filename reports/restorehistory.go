package reports

import (
	"fmt"
	"html/template"
	"io"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// historyPage is what the template of a history of restore tests needs.
type historyPage struct {
	CSS                    template.CSS
	Made, Since, Usual     string
	Rows                   []historyRow // newest first
	Last                   historyRow   // the worst test of the last run
	Tests, Passed, Gaps    int
	Overdue                bool // the last gap has not ended
	WorstAge, WorstRestore string
}

// historyRow is a test, or a gap if Gap has its length.
type historyRow struct {
	lab.RestoreTest
	When, Age, Size string
	Gap, Until      string
}

// Warning is the text of the first check that needs a look.
func (r historyRow) Warning() string {
	for _, c := range r.Checks {
		if c.Warning {
			return c.Text
		}
	}
	return ""
}

// replaces tells whether a test is of a later run than another one, or at least as bad.
func (r historyRow) replaces(last historyRow) bool {
	switch {
	case r.Run.IsZero() || !r.Run.Equal(last.Run):
		return true
	case r.Verdict == last.Verdict:
		return last.Warning() == ""
	}
	return lab.Worst(r.Verdict, last.Verdict) == r.Verdict
}

// RestoreHistory draws a printable page of restore tests, which are given oldest first. now is when the page is made.
func RestoreHistory(w io.Writer, tests []lab.RestoreTest, now time.Time) error {
	d, err := NewDrawer()
	if err != nil {
		return err
	}
	css, err := pageFiles.ReadFile("page/history.css")
	if err != nil {
		return err
	}
	p := historyPage{CSS: template.CSS(d.css + string(css)), Made: formatDate(now), Tests: len(tests)}
	usual := findUsualInterval(tests)
	if usual > 0 {
		p.Usual = formatPeriod(usual)
	}
	var age, restore float64
	for i, t := range tests {
		row := historyRow{RestoreTest: t, When: formatDate(t.At), Size: lab.Counted(int(t.Bytes), "byte")}
		if !t.Taken.IsZero() {
			row.Age = formatPeriod(t.At.Sub(t.Taken))
		}
		if !t.TakenEarliest.IsZero() {
			row.Age += " to " + formatPeriod(t.At.Sub(t.TakenEarliest))
		}
		if t.Verdict == lab.Pass {
			p.Passed++
			if a := t.At.Sub(t.OldestTaken()).Seconds(); row.Age != "" && a > age {
				age, p.WorstAge = a, row.Age
			}
			if t.RestoreSeconds > restore {
				restore, p.WorstRestore = t.RestoreSeconds, lab.FormatSeconds(t.RestoreSeconds, "\u202f")
			}
		}
		p.Rows = append(p.Rows, row)
		if row.replaces(p.Last) {
			p.Last = row
		}
		next := now
		if i+1 < len(tests) {
			next = tests[i+1].At
		}
		if p.Overdue = usual > 0 && next.Sub(t.At) > usual*3/2; p.Overdue {
			p.Gaps++
			p.Rows = append(p.Rows, historyRow{When: row.When, Until: formatDate(next), Gap: formatPeriod(next.Sub(t.At))})
		}
	}
	if len(tests) > 0 {
		p.Since = p.Rows[0].When
	}
	slices.Reverse(p.Rows)
	return d.template.ExecuteTemplate(w, "history.html", p)
}

// findUsualInterval is the median time between tests, or 0 if that is unknown. Tests that follow each other
// at once, as with --pick all or a retry by hand, say nothing about the schedule.
func findUsualInterval(tests []lab.RestoreTest) time.Duration {
	var intervals []time.Duration
	for i := 1; i < len(tests); i++ {
		d := tests[i].At.Sub(tests[i-1].At)
		if d.Seconds()-tests[i-1].RestoreSeconds > 600 {
			intervals = append(intervals, d)
		}
	}
	if len(intervals) == 0 {
		return 0
	}
	slices.Sort(intervals)
	return intervals[(len(intervals)-1)/2]
}

func formatDate(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") }

// formatPeriod counts in days where hours would be hard to read.
func formatPeriod(d time.Duration) string {
	if hours := int(d.Round(time.Hour).Hours()); hours >= 48 {
		return fmt.Sprintf("%d\u202fd\u202f%d\u202fh", hours/24, hours%24)
	}
	return lab.FormatSeconds(d.Round(time.Second).Seconds(), "\u202f")
}
