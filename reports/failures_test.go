package reports

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// What failed has the lines of the drill file, the members at that moment and
// what those that did not answer had logged until then.
func TestFailures(t *testing.T) {
	s := failing()
	dir := s.save(t)
	log := filepath.Join(dir, "nodes", "m3")
	if err := os.MkdirAll(log, 0o755); err != nil {
		t.Fatal(err)
	}
	end := s.report.Steps[8].Start + s.report.Steps[8].Duration
	line := func(at float64, msg string) string {
		return `{"level":"warn","ts":"` + began.Add(time.Duration(at*1e9)).Format(time.RFC3339Nano) + `","msg":"` + msg + `","error":"disk full"}` + "\n"
	}
	var lines strings.Builder
	for i := range 100 {
		lines.WriteString(line(end-10+float64(i)/100, "early"))
	}
	lines.WriteString("panic: not JSON\n" + line(end-1, "the last one") + line(end+1, "too late"))
	if err := os.WriteFile(filepath.Join(log, "etcd.log"), []byte(lines.String()), 0o644); err != nil {
		t.Fatal(err)
	}

	f := newFailures(open(dir, s.report))
	if len(f.Steps) != 1 || len(f.Steps[0].Lines) != 4 || f.Steps[0].Lines[2] != (sourceLine{s.report.Steps[8].Line + 2, "    equal: hash"}) {
		t.Errorf("steps: %+v", f.Steps)
	}
	if rows := newFailedMemberTable(s.report).Rows; len(rows) != 3 || rows[1][1].Text != "leader" || rows[2][1].Text != "no answer" {
		t.Errorf("members: %+v", rows)
	}
	if len(f.Logs) != 1 || f.Logs[0].Name != "m3" || len(f.Logs[0].Log) != 6 ||
		!strings.HasSuffix(f.Logs[0].Log[5], "warn: the last one: disk full") {
		t.Errorf("logs: %+v", f.Logs)
	}
	if len(f.Missed) != 3 || len(f.Found) != 3 || f.Since != 9.96 {
		t.Errorf("%d expectations missed, %d findings, since %g", len(f.Missed), len(f.Found), f.Since)
	}
	if f := newFailures(open(passing().save(t), passing().report)); f.Any() {
		t.Errorf("nothing failed: %+v", f)
	}
}

func TestFaultRows(t *testing.T) {
	sample := passing()
	r := sample.report
	r.Outages = append(r.Outages, lab.Outage{Kind: "write", Start: 13, End: 13.5, Duration: .5, After: "second"}, lab.Outage{Kind: "read", Start: 13.7, End: 19, Duration: 5.3})
	r.Faults = append(r.Faults, r.Faults[0]) // a repeat
	measureOutages(r)
	judge.Upgrade(r)
	elected := lab.Measurement{Term: "new-leader", Period: "first", AtLeast: 1.27, AtMost: new(1.27)}
	r.Measurements = append(r.Measurements, elected)
	outages := newOutageTable(r, (&page{saved: open(sample.save(t), r)}).wantedOutage)
	var b strings.Builder
	outages.writeMarkdown(&b, "")
	const want = `| Fault | What | New leader after | No writes | No reads | Limit |
| --- | --- | --: | --: | --: | --: |
| first | crash m1 | 1.27 s | 1.32 s | 1.30 s | 5s |
| second | crash m3 | - | 4.28 s<br>4.78 s in total | 4.27 s | -<br>step 5 expects this outage |

`
	if b.String() != want {
		t.Errorf("got\n%s", &b)
	}
	if first := outages.Rows[0]; *first[0].At != 4.11 || roundMillis(*first[5].Share) != 26.32 || *outages.Rows[1][0].At != 7.01 {
		t.Errorf("the links or the meter are wrong: %+v", outages.Rows)
	}
}

func TestARepeatedFaultNamesEachMemberThatItHit(t *testing.T) {
	r := passing().report
	again := r.Faults[0]
	again.Targets = []string{"m2"}
	r.Faults = append(r.Faults, again, r.Faults[0])
	if what := faultOutages(cleanReport(r))[0].What; what != "crash m1 or m2" {
		t.Errorf("got %q", what)
	}
}
