package engine_test

import (
	"context"
	"reflect"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// An answer is revealed between its experiment and the next question. Nobody is right or wrong unless the run
// has proven it.
func TestReveal(t *testing.T) {
	const question = "- ask: Is m2 whole?\n  choices: [whole, broken]\n  answer: whole\n"
	const proof, next = "- check: whole\n  member: m2\n  proves: m2 is whole\n", "- ask: Why?\n"
	for name, c := range map[string]struct {
		steps   string
		told    []string
		verdict lab.Verdict
		mark    lab.Mark
	}{
		"proven":       {question + proof + next, []string{"Is m2 whole?", "reveal whole", "Why?"}, lab.Pass, lab.MarkWrong},
		"in a row":     {question + next + "  answer: So.\n" + proof, []string{"Is m2 whole?", "Why?", "reveal whole", "reveal So."}, lab.Pass, lab.MarkWrong},
		"contradicted": {question + "- break: hurt\n  member: m2\n" + proof + next, []string{"Is m2 whole?"}, lab.Fail, ""},
		"not measured": {question + "  expect: [outage < 1s]\n" + proof + "load: {warmup: 1ms}\n", []string{"Is m2 whole?", "reveal whole"}, lab.Error, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			parts := w.parts()
			parts.Load = func(context.Context, *lab.Cluster, lab.LoadSpec, *lab.History, *lab.Journal, uint64) (lab.Load, error) {
				return nil, nil // no client ever asks
			}
			parts.Judge = engine.NewParts().Judge
			var told []string
			var shown []lab.Prediction
			r := w.run(t.Context(), c.steps, engine.Options{Parts: parts,
				Ask: func(_ context.Context, q lab.Question) (string, error) {
					told = append(told, q.Text)
					return "broken", nil
				}, Reveal: func(_ context.Context, p lab.Prediction) error {
					told, shown = append(told, "reveal "+p.Right), append(shown, p)
					return nil
				}})
			first := r.Predictions[0]
			if r.Verdict != c.verdict || !slices.Equal(told, c.told) || first.Mark(first.Answer) != c.mark {
				t.Errorf("%s (%s), told %q, %+v; want %s, %q, marked %q", r.Verdict, r.Reason, told, first, c.verdict, c.told, c.mark)
			}
			if len(shown) > 0 && (!reflect.DeepEqual(shown[0], first) || !slices.Equal(first.Seen, []string{"m2 is whole"})) {
				t.Errorf("people saw %+v, and the report says %+v", shown[0], first)
			}
		})
	}
}
