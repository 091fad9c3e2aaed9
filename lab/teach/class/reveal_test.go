package class_test

import (
	"context"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/teach/class"
)

// Nothing tells the answer before the experiment has ended. Then each student learns how they did, and at the
// end the teacher sees what the class got wrong.
func TestReveal(t *testing.T) {
	q := lab.Question{Text: "Who leads?", Choices: []string{"the old one", "the new one"}, Answer: "the new one", Because: "it follows"}
	answer, ended := make(chan string, 1), make(chan bool, 1)
	r := open(t, class.Options{Run: func(ctx context.Context, _ string, on *class.Stage) error {
		text, err := on.Ask(ctx, q)
		if answer <- text; err != nil {
			return err
		}
		select {
		case <-ended:
		case <-ctx.Done():
		}
		p := lab.NewPrediction("1", &q)
		p.Proof, p.Measured = lab.Pass, "7.25s"
		return on.Reveal(ctx, p)
	}})
	cookies := []string{r.join(t, "A"), r.join(t, "B")}
	watcher, err := class.Join(t.Context(), r.base, r.Code(), "C")
	if err != nil {
		t.Fatal(err)
	}
	page := func(n int) string {
		_, text := r.ask(t, "GET", "/", "", "Cookie", cookies[n])
		return text[strings.Index(text, "<main>"):]
	}
	secret := func(when string) {
		t.Helper()
		s := state(t, watcher, func(class.State) bool { return true })
		if s.Question != nil && s.Question.Answer+s.Question.Because != "" || len(s.Results) > 0 && s.Results[0].Revealed != nil {
			t.Errorf("%s, the state tells the answer: %+v", when, s)
		}
		for _, word := range []string{"it follows", "Right answer", " right", "wrong"} {
			if strings.Contains(page(0), word) {
				t.Errorf("%s, a student's page has %q", when, word)
			}
		}
	}
	r.teach(t, "start", `{"lesson": "one"}`)
	state(t, watcher, func(s class.State) bool { return s.Vote == 1 })
	for n, text := range q.Choices {
		r.ask(t, "POST", "/vote", `{"id": 1, "text": "`+text+`"}`, "Cookie", cookies[n], "Origin", r.base)
	}
	secret("during the vote")
	r.teach(t, "show", `{"id": 1}`)
	secret("with the votes")
	r.teach(t, "continue", `{"id": 1}`)
	if got := <-answer; got != "a tie between “the old one” and “the new one”" {
		t.Errorf("the lesson got %q", got)
	}
	secret("during the experiment")
	ended <- true
	state(t, watcher, func(s class.State) bool { return s.Reveal == 1 })
	for n, mark := range []string{"✗ wrong", "✓ right"} {
		for _, want := range []string{mark, "Right answer: <b>the new one", "7.25s", "it follows"} {
			if !strings.Contains(page(n), want) {
				t.Errorf("the page of student %d lacks %q", n, want)
			}
		}
	}
	r.teach(t, "next", `{"id": 1}`)
	state(t, watcher, func(s class.State) bool { return s.Over })
	if !strings.Contains(r.page(t), "1 of 2 wrong</span> Who leads?") || !strings.Contains(page(1), "You got 1 of 1 question right") {
		t.Error("the pages don't say how the class did")
	}
}
