package reports_test

import (
	"context"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/teach/class"
	"github.com/etcdrill/etcdrill/reports"
)

// A teacher on a projector and a student with a phone go through a question, with buttons alone.
//
//test:needs browser
func TestClassPage(t *testing.T) {
	teacher := reports.Browser(t)
	complaints := reports.Listen(t, teacher)
	student, stop := chromedp.NewContext(teacher, chromedp.WithNewBrowserContext())
	defer stop()
	answered := make(chan string, 1)
	c, err := class.Start(class.Options{Listen: "127.0.0.1:0", TokenDir: t.TempDir(), Lessons: []class.Lesson{{Name: "one", Title: "The leader dies"}},
		Run: func(ctx context.Context, _ string, on *class.Stage) error {
			text, err := on.Ask(ctx, lab.Question{Text: "How long does the cluster refuse writes, if it does so at all?", Choices: []string{"not at all", "5 to 10 seconds, one election timeout"}})
			answered <- text
			<-ctx.Done()
			return err
		}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	wait := func(tab context.Context, js string) {
		t.Helper()
		for {
			_, err := chromedp.Run(tab, chromedp.Poll[any](js))
			if err == nil {
				return
			}
			if !strings.Contains(err.Error(), "context with specified id") && !strings.Contains(err.Error(), "target navigated") { // it was the page before
				t.Fatalf("%s: %v", js, err)
			}
		}
	}
	click := func(tab context.Context, button string) {
		t.Helper()
		wait(tab, `!!document.querySelector("`+button+`")`)
		wait(tab, `(document.querySelector("`+button+`").click(), true)`)
	}
	// No text sticks out, and all of it can be read.
	readable := func(name string, tab context.Context) {
		t.Helper()
		if over, err := chromedp.Run(tab, chromedp.Evaluate[float64](`document.documentElement.scrollWidth - innerWidth`)); err != nil || over > 0 {
			t.Errorf("%s sticks out by %g, %v", name, over, err)
		}
		if bad, err := chromedp.Run(tab, chromedp.Evaluate[[]string](reports.Contrast)); err != nil || len(bad) > 0 {
			t.Errorf("%s: too little contrast: %v, %v", name, bad, err)
		}
	}
	if err := chromedp.Do(teacher, chromedp.EmulateViewport(1920, 1080), chromedp.Navigate(c.URL())); err != nil {
		t.Fatal(err)
	}
	u, err := url.Parse(c.JoinURL())
	if err != nil {
		t.Fatal(err)
	}
	if err := chromedp.Do(student, chromedp.EmulateViewport(390, 844), chromedp.Navigate(u.String())); err != nil {
		t.Fatal(err)
	}
	wait(student, `document.querySelector("#join [name=code]")?.value === "`+c.Code()+`"`)
	readable("the page to join", student)
	wait(student, `(document.querySelector("#join [name=name]").value = "<b>Ana</b>", document.querySelector("#join").requestSubmit(), true)`)
	wait(teacher, `document.querySelector(".board li b")?.textContent === "<b>Ana</b>"`)
	readable("the teacher's page", teacher)
	click(teacher, ".lessons button")
	click(student, ".answers button:last-child")
	wait(teacher, `document.querySelector(".count")?.textContent.startsWith("1 of 1")`)
	readable("a question", student)
	click(teacher, "[data-post=show]")
	wait(student, `document.querySelector(".bars .most b")?.textContent === "1"`)
	readable("the votes", student)
	readable("the votes for all", teacher)
	click(teacher, "[data-post=continue]")
	if got := <-answered; got != "5 to 10 seconds, one election timeout" {
		t.Errorf("the lesson got %q", got)
	}
	wait(teacher, `!!document.getElementById("frame").contentDocument?.querySelector("#timeline")`)
	if all := complaints(); len(all) > 0 {
		t.Errorf("the page complains: %v", all)
	}
}
