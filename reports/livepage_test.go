package reports_test

import (
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/reports/live"
)

// The page shows what happens without being loaded again, its buttons run commands, and its token
// is not in the address.
//
//test:needs browser
func TestLivePage(t *testing.T) {
	ctx := reports.Browser(t)
	complaints := reports.Listen(t, ctx)
	page, err := reports.NewLive("Lab x")
	if err != nil {
		t.Fatal(err)
	}
	page.Acts = []reports.Act{{Title: "Put", Parts: []reports.ActPart{{Words: []string{"do", "put"}}, {Label: "key", Flag: "key", Text: "color"}, {Label: "value", Flag: "value", Text: "-it's"}}}}
	acted := make(chan []string, 1)
	s, err := live.Start(page, live.Options{Listen: "127.0.0.1:0", TokenDir: t.TempDir(), Act: func(words []string) string {
		acted <- words
		return "pass: <b>do put</b>"
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	wait := func(js string) {
		t.Helper()
		for {
			_, err := chromedp.Run(ctx, chromedp.Poll[any](js))
			if err == nil {
				return
			}
			if !strings.Contains(err.Error(), "context with specified id") && !strings.Contains(err.Error(), "target navigated") { // it was the page before
				t.Fatalf("%s: %v", js, err)
			}
		}
	}
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(1280, 900), chromedp.Navigate(s.URL())); err != nil {
		t.Fatal(err)
	}
	wait(`document.querySelector("h1")?.textContent === "Lab x" && !!document.querySelector("#acts")`)
	wait(`location.hash === "" && location.pathname === "/"`)

	page.Tell(lab.Event{T: 0.1, Kind: lab.EventStatus, Host: "m1", Status: &lab.Status{Name: "m1", Up: true, Role: "leader", Term: 7, Revision: 1234}})
	wait(`document.getElementById("s-leader").textContent.includes("m1 term 7") && document.querySelector(".member .lab").textContent.includes("rev 1,234")`)
	page.Tell(lab.Event{T: 0.2, Kind: lab.EventFault, Fault: "dead", Name: "crash", Selector: &lab.Selector{Names: []string{"m1"}}})
	wait(`document.getElementById("s-faults").textContent.includes("dead (crash of m1)") && document.querySelector("#heals code").textContent === "etcdrill heal dead"`)

	wait(`document.querySelector(".act code").textContent === "etcdrill do put color '--value=-it'\\''s'"`)
	wait(`(document.querySelector(".act button").click(), true)`)
	select {
	case words := <-acted:
		if got := strings.Join(words, "|"); got != "do|put|color|--value=-it's" {
			t.Errorf("the button runs %q", got)
		}
	case <-time.After(time.Minute):
		t.Fatal("the button did nothing in time")
	}
	wait(`document.getElementById("said").textContent.endsWith("pass: <b>do put</b>")`)

	answers := make(chan string, 1)
	go func() {
		text, err := s.Ask(t.Context(), lab.Question{Text: "How long?", Choices: []string{"not at all", "1 second"}})
		if err != nil {
			t.Error(err)
		}
		answers <- text
	}()
	wait(`document.querySelectorAll(".question button").length === 3`)
	wait(`(document.querySelectorAll(".question button")[1].click(), true)`)
	if got := <-answers; got != "1 second" {
		t.Errorf("answered %q", got)
	}
	wait(`!document.querySelector(".question")`)

	// People do an exercise. What they type stays while its goal is drawn again.
	wait(`document.getElementById("exercise").hidden`)
	typed := make(chan string, 1)
	x := reports.HandedOver{Text: "Repair <b>m3</b>.", Type: func(line string) string { typed <- line; return "no <b>such</b> key" }}
	page.HandOver(&x)
	wait(`!document.getElementById("exercise").hidden && document.querySelector("#exercise h2").textContent === "Repair <b>m3</b>."`)
	wait(`(document.querySelector("#exercise input").value = "etcdctl get a", true)`)
	y := x
	y.Goal = []lab.GoalResult{{Text: "three members are healthy", Verdict: lab.Fail, Want: "3", Got: "2"}}
	page.HandOver(&y)
	wait(`document.querySelector(".goal")?.textContent.replace(/\s+/g, " ").trim() === "not yet three members are healthy (found: 2) (expected: 3)"`)
	for _, click := range []struct{ button, line string }{{".primary", "etcdctl get a"}, {"[data-line=hint]", "hint"}} {
		wait(`(document.querySelector("#exercise button` + click.button + `").click(), true)`)
		if line := <-typed; line != click.line {
			t.Errorf("the page types %q, want %q", line, click.line)
		}
		wait(`document.getElementById("typed").textContent.endsWith("$ ` + click.line + `\nno <b>such</b> key\n")`)
	}
	page.HandOver(nil)
	wait(`document.getElementById("exercise").hidden`)

	// The report takes its place, and stays when etcdrill has ended.
	dir := t.TempDir()
	if err := reports.Write(dir, &lab.Report{Title: "The end", Verdict: lab.Pass}); err != nil {
		t.Fatal(err)
	}
	s.ShowReport(dir)
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	wait(`document.querySelector("h1")?.textContent === "The end" && !!document.querySelector(".verdict.pass")`)
	if all := complaints(); len(all) > 0 {
		t.Errorf("the page complains: %v", all)
	}
}
