package engine_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
)

func TestAsk(t *testing.T) {
	const steps = "- ask: Why?\n  choices: [so, because]\n- do: say\n  say: x\n"
	whole := []string{"up 3", "final 3", "say x", "final 3", "down"}
	for name, c := range map[string]struct {
		ask     engine.Ask
		verdict lab.Verdict
		answer  lab.Event
		told    []string
	}{
		"answered":    {func(_ context.Context, q lab.Question) (string, error) { return q.Choices[1], nil }, lab.Pass, lab.Event{Text: "because"}, whole},
		"no answer":   {func(context.Context, lab.Question) (string, error) { return "", nil }, lab.Pass, lab.Event{}, whole},
		"not asked":   {nil, lab.Pass, lab.Event{}, whole},
		"can't ask":   {func(context.Context, lab.Question) (string, error) { return "half", errors.New("no screen") }, lab.Pass, lab.Event{Error: "no screen"}, whole},
		"interrupted": {nil, lab.Error, lab.Event{}, []string{"up 3", "final 3", "down"}}, // see below
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			interrupted := name == "interrupted"
			if interrupted {
				c.ask = func(ctx context.Context, _ lab.Question) (string, error) {
					cancel()
					<-ctx.Done()
					return "", ctx.Err()
				}
			}
			r := w.run(ctx, steps, engine.Options{Ask: c.ask})
			if r.Verdict != c.verdict || r.Interrupted != interrupted || !slices.Equal(w.told, c.told) {
				t.Errorf("%s, interrupted %v, told %q; want %s, %q", r.Verdict, r.Interrupted, w.told, c.verdict, c.told)
			}
			events := w.events()
			asked := slices.IndexFunc(events, func(e lab.Event) bool { return e.Kind == lab.EventAsk })
			if asked < 0 || events[asked].Question.Text != "Why?" || events[asked].Step != "1" {
				t.Fatalf("the question is not in the journal: %+v", events)
			}
			answered := slices.IndexFunc(events, func(e lab.Event) bool { return e.Kind == lab.EventAnswer })
			if interrupted != (answered < 0) {
				t.Fatalf("answer at %d", answered)
			}
			if e := events[max(answered, 0)]; !interrupted && (e.Text != c.answer.Text || e.Error != c.answer.Error) {
				t.Errorf("answer %+v, want %+v", e, c.answer)
			}
		})
	}
}
