package reports

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/etcdrill/etcdrill/lab"
)

const hostileRequest = "put </script><img> \x1b[2J"

// listRaftEvents cuts off m1, which has an entry that the others lack.
func listRaftEvents() []lab.Event {
	logs := lab.Event{Kind: lab.EventLogs}
	for i := range uint64(5) {
		spans := []lab.LogSpan{{First: 1, Last: 5 + i, Term: 2, Request: "test writes"}}
		logs.Logs = append(logs.Logs, lab.LogTail{Member: fmt.Sprint("m", i+1), Spans: spans, Commit: 5, Applied: 5})
	}
	logs.Logs[0].Spans = append(logs.Logs[0].Spans, lab.LogSpan{First: 6, Last: 6, Term: 2, Request: hostileRequest})
	return []lab.Event{
		{Kind: lab.EventVote, Host: "m1", Raft: &lab.RaftEvent{Kind: lab.RaftSteppedDown}},
		{Kind: lab.EventCuts, Name: "alone", Cuts: [][2]string{{"m1", "m2"}, {"m2", "m1"}, {"m1", "m3"}}},
		logs,
	}
}

func drawWithRaft(t *testing.T, events []lab.Event) (dir string, files map[string]string) {
	s := passing()
	for i, e := range events {
		s.add(3.1+float64(i)/10, e)
	}
	return drawn(t, s)
}

func TestEveryReportTellsElectionsButOnlySomeHaveThePicture(t *testing.T) {
	for count, wantPicture := range map[int]bool{1: false, 3: true} {
		_, files := drawWithRaft(t, listRaftEvents()[:count])
		for _, name := range []string{FileHTML, FileMarkdown} {
			_, folded, _ := strings.Cut(files[name], "<summary>Elections")
			if !strings.Contains(folded, "m1 heard from no majority") || strings.Contains(files[name], "<img>") {
				t.Errorf("%s lacks the election, or has a request as markup", name)
			}
		}
		if strings.Contains(files[FileHTML], `<section id="raft"`) != wantPicture {
			t.Errorf("with %d events, want a picture: %t", count, wantPicture)
		}
	}
}

func TestLessonInATerminalShowsResponsesClusterAndLogs(t *testing.T) {
	d := &lab.Drill{Tags: []string{"lesson"}, Steps: []lab.Step{{Kind: "check", Name: "writes", Line: 1}}}
	var out strings.Builder
	story := NewStory(&out, Options{})
	for _, e := range append([]lab.Event{
		{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: d}},
		{Kind: lab.EventUp, Statuses: []lab.Status{member("m1", "leader", 2), member("m2", "follower", 2), member("m3", "follower", 2)}},
		{Kind: lab.EventStep, Step: "1.1", StepKind: "check", Name: "writes", Line: 1},
		{Kind: lab.EventResponse, Step: "1.1", Host: "m1", Name: "put a", Text: "Error: context deadline exceeded"},
		{Kind: lab.EventDone, Step: "1.1", Verdict: lab.Pass},
	}, listRaftEvents()...) {
		story.Tell(e)
	}
	story.Tell(lab.Event{Kind: lab.EventReveal})
	for _, want := range []string{"1.1  check", "m1> put a", "deadline exceeded", "stepped down", "1 of 3, needs 2: no majority",
		"leader, term 2", "m1↔m2, m1→m3", "LOG OF m5", "term 2 STORED"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, &out)
		}
	}
	for line := range strings.SplitSeq(out.String(), "\n") {
		if len([]rune(line)) > 80 || strings.Contains(line, "\x1b") {
			t.Errorf("too wide, or not plain: %q", line)
		}
	}
}

//test:needs browser
func TestSavedPageStepsThroughThePictures(t *testing.T) {
	ctx := browser(t)
	dir, _ := drawWithRaft(t, listRaftEvents())
	complaints := listen(t, ctx)
	do(t, ctx, chromedp.Navigate("file://"+filepath.Join(dir, FileHTML)))
	eval[any](t, ctx, `(s => { s.value = 3.05; s.dispatchEvent(new Event("input")) })(document.getElementById("raft-scrub"))`)
	const text = `document.getElementById("raft").textContent`
	for _, want := range []string{"stepped down", "1 of 3, needs 2", "put </script><img>"} {
		before := eval[string](t, ctx, text)
		after := eval[string](t, ctx, `document.getElementById("raft-forward").click();`+text)
		if strings.Contains(before, want) || !strings.Contains(after, want) {
			t.Errorf("%q should appear between %q and %q", want, before, after)
		}
	}
	if all := complaints(); len(all) > 0 {
		t.Error(all)
	}
}
