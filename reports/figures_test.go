package reports

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/judge"
)

const longName = "a-fault-whose-name-is-much-too-long-for-a-terminal"

// recordSlowMember makes up a run in which m2 is slow from the 10th to the 20th second of each minute.
func recordSlowMember(t *testing.T, kind string, seconds float64, expect ...string) (dir string) {
	d := &lab.Drill{Name: "x", Source: "title: <i>\n", Variables: map[string]string{"DELAY": "300ms", "DB_PASSWORD": "hunter2"},
		Cluster: lab.Spec{Members: 3, Election: time.Second}, Load: &lab.LoadSpec{Clients: 4, Probe: 100 * time.Millisecond}}
	for _, text := range expect {
		e, err := drill.ParseExpect(text)
		if err != nil {
			t.Fatal(err)
		}
		d.Expect = append(d.Expect, e)
	}
	s := &sample{ops: []lab.Op{{Client: 1, Kind: lab.OpGet, Key: "k", Outcome: lab.OK}}}
	s.add(0, lab.Event{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: d, Driver: "local"}})
	s.add(0, lab.Event{Kind: lab.EventUp, Statuses: []lab.Status{member("m2", "leader", 2)}})
	for at := 10.0; at < seconds; at += 60 {
		s.add(at, lab.Event{Kind: lab.EventFault, Fault: longName, Name: kind, Selector: &lab.Selector{Names: []string{"m2"}}})
		s.add(at, lab.Event{Kind: lab.EventActive, Fault: longName})
		s.add(at+10, lab.Event{Kind: lab.EventHealed, Fault: longName})
	}
	s.add(seconds, lab.Event{Kind: lab.EventEnd, Verdict: lab.Pass})
	r := rand.New(rand.NewPCG(1, 2))
	for n := range int64(seconds * 10) {
		op := lab.Op{Client: lab.ClientWriteProbe, Kind: lab.OpPut, Key: fmt.Sprint("p", n), Member: fmt.Sprint("m", n%3+1), Outcome: lab.OK}
		op.Call = n * 1e8
		op.Return = op.Call + 1e6 + r.Int64N(9e6)
		if op.Member == "m2" && n%600/100 == 1 {
			op.Return = op.Call + 3e8
		}
		s.ops = append(s.ops, op)
	}
	return s.save(t)
}

func drawRecord(t *testing.T, dir string) (text string, files map[string]string) {
	run := judge.ReadRun(dir)
	report, err := run.Judge(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	if err := errors.Join(Draw(dir, run, report), Text(&b, report, "", Options{})); err != nil {
		t.Fatal(err)
	}
	return b.String(), readReports(t, dir)
}

func wantWords(t *testing.T, format, text string, wanted ...string) {
	t.Helper()
	text = strings.Join(strings.Fields(text), " ")
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("%s doesn't say %q", format, want)
		}
	}
}

func TestEachFormatExplainsAFailure(t *testing.T) {
	dir := recordSlowMember(t, "slow-disk", 30, "latency.p99 < 200ms")
	memory := map[string]float64{metrics.Memory: 40 << 20}
	write(t, filepath.Join(dir, metrics.File), metrics.Record{
		{T: 5, Seconds: 1, Member: "m2", Gauges: memory, Histograms: map[string]metrics.Summary{metrics.WALSync: {Mean: 0.001}}},
		{T: 15, Seconds: 1, Member: "m2", Gauges: memory, Histograms: map[string]metrics.Summary{metrics.WALSync: {Mean: 0.29}}},
		{T: 15, Seconds: 1, Machine: &metrics.Machine{Busy: 0.99}},
	})
	if err := os.MkdirAll(filepath.Join(dir, "nodes", "m2"), 0o755); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "nodes", "m2", "etcd.log"), []map[string]any{
		{"level": "warn", "ts": began.Add(12 * time.Second), "msg": "slow fdatasync \x1b[31m<img src=x> ``` ]]>"},
	})

	text, files := drawRecord(t, dir)
	files["text"] = text
	for _, format := range []string{"text", FileHTML, FileMarkdown, FileJUnit} {
		wantWords(t, format, files[format], "From 10.00s to 19.90s, on m2, during "+longName+" (slow-disk m2).",
			"WAL fsync: up to 290ms on m2", "12.00s m2 warn: slow fdatasync", "(this machine was overloaded: its CPUs were 99% busy)")
		if strings.Contains(files[format], "\x1b") || strings.Contains(files[format], "hunter2") {
			t.Errorf("%s has a control sequence or a password", format)
		}
	}
	wantWords(t, "text", text, "WRITE P50", "clients of m2 fared worse: write p50 was 300ms")
	for line := range strings.SplitSeq(text, "\n") {
		if len([]rune(line)) > 80 {
			t.Errorf("too wide: %s", line)
		}
	}
	checkPage(t, "explained", files[FileHTML])
	wantWords(t, FileHTML, files[FileHTML], "<b>WAL fsync</b>", "highest values: Memory 40MiB", `class="limit over"`,
		"etcd 3.7.3", "election timeout 1s", "4 clients", "DELAY=300ms", "title: &lt;i&gt;")
}

func TestACrashGetsASecondTableOnlyIfTheDrillAsks(t *testing.T) {
	if text, _ := drawRecord(t, recordSlowMember(t, "crash", 30)); strings.Contains(text, "P99") {
		t.Errorf("got:\n%s", text)
	}
	text, _ := drawRecord(t, recordSlowMember(t, "crash", 30, "failed < 1%"))
	wantWords(t, "text", text, "P99", "Met failed < 1%: 0% (0 of 300 requests)")
}

func TestAJobSummaryHasNoLinksAndNoFullCommands(t *testing.T) {
	s := passing()
	s.add(5, lab.Event{Kind: lab.EventCommand, Host: "m1", Argv: []string{"/lab/etcdctl", "--cacert=/lab/ca.crt", "compact", "7"}})
	dir := s.save(t)
	file := filepath.Join(dir, "summary")
	if err := StepSummary(file, dir, readRun(dir), s.report); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(file)
	if text := string(data); err != nil || strings.Contains(text, "](") || strings.Contains(text, "--cacert") {
		t.Errorf("%v:\n%s", err, text)
	}
}

//test:needs speed
func TestThePageOfAnHourStaysSmall(t *testing.T) {
	const hour, members = 3600, 5
	dir := recordSlowMember(t, "slow-disk", hour, "latency.p99."+longName+" < 200ms", "failed < 1%")
	r := rand.New(rand.NewPCG(1, 2))
	var samples metrics.Record
	for n := range hour * members {
		s := metrics.Sample{T: float64(n/members + 1), Seconds: 1, Member: fmt.Sprint("m", n%members+1), Histograms: map[string]metrics.Summary{}}
		for _, m := range metrics.ListStandard() { // A histogram has two lines, so it takes the most room.
			s.Histograms[m.Name] = metrics.Summary{Mean: float64(r.IntN(1e9)), P99: float64(r.IntN(1e9))}
		}
		samples = append(samples, s)
	}
	write(t, filepath.Join(dir, metrics.File), samples)

	_, files := drawRecord(t, dir)
	checkPage(t, "an hour", files[FileHTML]) // It allows 2 MB.
	for _, m := range metrics.ListStandard() {
		wantWords(t, FileHTML, files[FileHTML], "<b>"+m.Title+"</b>")
	}
	t.Logf("%d bytes", len(files[FileHTML]))
}

func TestAResultNamesErrorsAndAKill(t *testing.T) {
	flood := lab.Period{Name: "flood", Kind: lab.PeriodStep, Errors: []lab.ErrorCount{{Text: "too many requests", Count: 1164}}}
	report := &lab.Report{Drill: "d", Verdict: lab.Error, Killed: true, Periods: []lab.Period{flood}}
	var b strings.Builder
	if err := Text(&b, report, "", Options{}); err != nil {
		t.Fatal(err)
	}
	wantWords(t, "text", b.String(), "etcdrill was killed", `flood: requests failed with "too many requests" (1,164)`)
}
