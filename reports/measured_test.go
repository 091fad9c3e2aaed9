package reports

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// measured makes the record of a run with a fault from 3 to 6 s, and judges it. Clients ask
// every 10 ms, and writes are down from 2 s until after the healing.
func measured(t *testing.T, d *lab.Drill, probes ...int) (text string, files map[string]string) {
	t.Helper()
	s := &sample{}
	s.add(0, lab.Event{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: d, Driver: "local"}})
	s.add(.1, lab.Event{Kind: lab.EventUp, Statuses: []lab.Status{member("m1", "leader", 2)}})
	for _, e := range []lab.Event{{T: 3, Kind: lab.EventFault, Name: "crash", Selector: &lab.Selector{Names: []string{"m1"}}}, {T: 3, Kind: lab.EventActive}, {T: 6, Kind: lab.EventHeal}, {T: 6, Kind: lab.EventHealed}} {
		e.Fault = "dead"
		s.add(e.T, e)
	}
	s.add(10, lab.Event{Kind: lab.EventEnd, Verdict: lab.Pass})
	s.ops = []lab.Op{}
	for at := .5; at < 9; at += .01 {
		for _, c := range probes {
			op := lab.Op{Client: c, Kind: lab.OpPut, Key: "k", Call: int64(at * 1e9), Return: int64(at*1e9) + int64(time.Millisecond), Outcome: lab.OK}
			if c == lab.ClientReadProbe {
				op.Kind = lab.OpGet
			} else if at > 2 && at < 7.56 {
				op.Outcome = lab.Refused
			}
			s.ops = append(s.ops, op)
		}
	}
	text, files = s.judgeAndDraw(t)
	for n, text := range files {
		files[n] = strings.NewReplacer("\u202f", "", " s", "s", " ms", "ms").Replace(text)
	}
	return text, files
}

func (s *sample) judgeAndDraw(t *testing.T) (text string, files map[string]string) {
	t.Helper()
	dir := s.save(t)
	var err error
	if s.report, err = judge.ReadRun(dir).Judge(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := Write(dir, s.report); err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := Text(&b, s.report, dir, Options{}); err != nil {
		t.Fatal(err)
	}
	return b.String(), readReports(t, dir)
}

func theLoad(expect string) *lab.Drill {
	return &lab.Drill{Name: "x", Load: &lab.LoadSpec{Probe: 10 * time.Millisecond, Backoff: 10 * time.Millisecond},
		Expect: []lab.Expect{{Text: expect, Term: "outage", Arg: "dead", Op: "<", Value: 1}}}
}

// An outage has the same length in every place.
func TestOneLength(t *testing.T) {
	text, files := measured(t, theLoad("outage.dead < 1s"), lab.ClientWriteProbe, lab.ClientReadProbe)
	for place, want := range map[string][]string{
		text:                {"FAIL  outage.dead < 1s: 4.57s", "crash m1      4.57s  under 20ms     1s", "5.58s in total, in one gap"},
		files[FileJSON]:     {`"measured": "4.57s"`, `"at_least_s": 4.57`, `"duration_s": 4.57`},
		files[FileMarkdown]: {"| `outage.dead < 1s` | 4.57s |", "| write | 3.00s | 4.57s | dead, 5.58s with the time before |", "| 5.58s |"},
		files[FileJUnit]:    {`message="measured: 4.57s"`},
		files[FileHTML]:     {`<b>4.57s</b>`, `no writes were answered for 4.57s`, `>4.57s</span>`, `measured: 4.57s`, `<span class="none">under 20ms</span>`},
	} {
		for _, w := range want {
			if !strings.Contains(place, w) {
				t.Errorf("no %q in:\n%s", w, place[:min(len(place), 3000)])
			}
		}
	}
}

// What was not measured is not called none or 0.
func TestNotMeasured(t *testing.T) {
	text, files := measured(t, theLoad("outage.dead < 1s"), lab.ClientReadProbe)
	if want := "not measured  under 20ms     1s"; !strings.Contains(text, want) {
		t.Errorf("no %q in:\n%s", want, text)
	}
	if want := `<span class="none">not measured</span>`; !strings.Contains(files[FileHTML], want) {
		t.Errorf("no %q in the page", want)
	}
	text, files = measured(t, &lab.Drill{Name: "x"})
	if want := "Outages were not measured: there was no load."; !strings.Contains(text, want) {
		t.Errorf("without a load, no %q in:\n%s", want, text)
	}
	if want := "| not measured |"; !strings.Contains(files[FileMarkdown], want) {
		t.Errorf("without a load, no %q in:\n%s", want, files[FileMarkdown])
	}
}

// A busy machine may explain what failed: each format says so.
func TestBusyMachine(t *testing.T) {
	s := failing()
	s.report.TooSlow = "3 operations per second before the first fault, the drill needs 50 (min-rate)"
	var b bytes.Buffer
	if err := Text(&b, s.report, "", Options{Width: 200}); err != nil {
		t.Fatal(err)
	}
	_, files := drawn(t, s)
	for name, text := range map[string]string{"text": b.String(), FileHTML: files[FileHTML], FileMarkdown: files[FileMarkdown]} {
		if n := strings.Count(text, "too slow to judge timings: 3 operations per second"); n != 1 {
			t.Errorf("%s says %d times that the machine was too slow", name, n)
		}
	}
}

func TestEachFormatSaysWhenAFaultEnded(t *testing.T) {
	s := failing()
	s.report.Faults[0].EarlyEnd = &lab.EarlyEnd{After: 1.5, Before: 2, Evidence: "m1 is running again"}
	var b bytes.Buffer
	if err := Text(&b, s.report, "", Options{Width: 200}); err != nil {
		t.Fatal(err)
	}
	_, files := drawn(t, s)
	for _, text := range []string{b.String(), files[FileHTML], files[FileMarkdown]} {
		if !strings.Contains(text, "between 1.5 s and 2.0 s: m1 is running again") {
			t.Errorf("the end of the fault is missing in the report that begins with %.30q", text)
		}
	}
}

// The outage that decides an expectation is listed, however many there are.
func TestLongestOutagesAreListed(t *testing.T) {
	s := passing()
	for i := range 100 {
		at := 20 + float64(i)
		s.report.Outages = append(s.report.Outages, lab.Outage{Kind: "write", Start: at, End: at + .3, Duration: .3, During: "second"})
	}
	s.report.Outages = append(s.report.Outages, lab.Outage{Kind: "write", Start: 200, End: 200.2, Duration: .2, During: "third"}, lab.Outage{Kind: "write", Start: 300, End: 309, Duration: 9, During: "second"})
	_, files := drawn(t, s)
	for _, want := range []string{"| 200 ms | third |", "| 9.00 s | second |", "| 1.32 s | first |", fmt.Sprintf("%d short ones not shown", 106-50)} {
		if !strings.Contains(files[FileMarkdown], want) {
			t.Errorf("no %q in:\n%s", want, files[FileMarkdown])
		}
	}
}
