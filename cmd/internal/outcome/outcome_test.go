package outcome

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/scenarios"
)

type change func(*lab.Report)

func step(index, name string, v lab.Verdict, reason string) change {
	return func(r *lab.Report) {
		r.Steps = append(r.Steps, lab.StepReport{Index: index, Kind: "check", Name: name, Verdict: v, Reason: reason})
		r.Verdict = lab.Worst(r.Verdict, v)
	}
}

func expect(text string, v lab.Verdict) change {
	return func(r *lab.Report) {
		e := lab.ExpectReport{Text: text, Verdict: v}
		e.Measurement.Term = text[:strings.IndexAny(text+" ", ". ")]
		r.Expect, r.Verdict = append(r.Expect, e), lab.Worst(r.Verdict, v)
	}
}

func ends(v lab.Verdict, reason string) change {
	return func(r *lab.Report) { r.Verdict, r.Reason = v, reason }
}

func TestCheck(t *testing.T) {
	const good, wrong, missed = "good", "wrong", "race missed"
	slow := func(r *lab.Report) { r.TooSlow, r.Verdict = "9 operations per second", lab.Error }
	left := func(r *lab.Report) { r.Left = []string{"process 7"} }
	timeout := step("2", "writes", lab.Fail, "within 10s: write: want accepted, got m1: no route")
	loss := expect("lost == 0", lab.Fail)
	rot := step("9", "value", lab.Fail, `color through m3: want "blue", got "blud"`)
	for name, c := range map[string]struct {
		drill   string
		changes []change
		want    string
	}{
		"pass":                    {"good", []change{expect("lost == 0", lab.Pass), expect("watch", lab.Skipped)}, good},
		"skipped":                 {"good", []change{ends(lab.Skipped, "not possible here")}, wrong},
		"left behind":             {"good", []change{left}, wrong},
		"within":                  {"good", []change{timeout, expect("lost == 0", lab.Error)}, wrong},
		"within, in a repeat":     {"good", []change{step("1", "", lab.Fail, "round 1"), step("1.1.1", "term", lab.Fail, "")}, wrong},
		"outage":                  {"good", []change{expect("outage.crash < 3s", lab.Fail)}, wrong},
		"slow machine":            {"good", []change{slow}, wrong},
		"lab not up":              {"good", []change{ends(lab.Error, "could not bring the lab up: no such file")}, wrong},
		"value not read in time":  {"good", []change{step("2", "value", lab.Error, "m1 gave no answer within the deadline")}, wrong},
		"its damage":              {"bit-rot-follower-bad", []change{rot}, good},
		"its damage, and more":    {"bit-rot-follower-bad", []change{rot, loss}, wrong},
		"its damage, left behind": {"bit-rot-follower-bad", []change{rot, left}, wrong},
		"its damage, but slow":    {"bit-rot-follower-bad", []change{rot, slow}, wrong},
		"no damage":               {"bit-rot-follower-bad", nil, wrong},
		"late before the damage":  {"bit-rot-follower-bad", []change{timeout}, wrong},
		"damage at another step":  {"bit-rot-follower-bad", []change{step("8", "value", lab.Fail, `got "blud"`)}, wrong},
		"other damage at it":      {"bit-rot-follower-bad", []change{step("9", "value", lab.Fail, "got nothing")}, wrong},
		"its loss":                {"live-snapshot-switch-bad", []change{loss, expect("revisions", lab.Fail)}, good},
		"only its consequence":    {"live-snapshot-switch-bad", []change{expect("revisions", lab.Fail)}, wrong},
		"race not hit":            {"leader-of-two-removed-bad", nil, missed},
		"race, but a loss":        {"leader-of-two-removed-bad", []change{expect("linearizable", lab.Fail), loss}, wrong},
		"race not set up":         {"wan-bad", []change{step("4", "writes", lab.Fail, "write: want refused by all, got m2 answered")}, missed},
		"race, but late":          {"wan-bad", []change{timeout}, wrong},
		"not on record":           {"new-bad", []change{rot}, wrong},
	} {
		r := &lab.Report{Drill: c.drill, Verdict: lab.Pass}
		if strings.HasSuffix(c.drill, "-bad") {
			r.Tags = []string{"damage"}
		}
		for _, change := range c.changes {
			change(r)
		}
		err := Check(r)
		if (err == nil) != (c.want == good) || errors.Is(err, ErrRaceMissed) != (c.want == missed) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}

// Most of these drills don't run in CI, so their entries are at least compared with their files.
func TestEveryDamageHasItsReason(t *testing.T) {
	unused := listDamage()
	for _, f := range scenarios.All() {
		d, err := drill.Parse(f.Path, f.Source, engine.NewCatalog(), drill.FillVariables(f.Source))
		if err != nil {
			t.Fatal(err)
		}
		if !d.Has("damage") && !strings.HasPrefix(d.Name, "known-bug-") {
			continue
		}
		want, ok := unused[d.Name]
		delete(unused, d.Name)
		isOnRecord := func(e lab.Expect) bool { return slices.Contains(want.terms, e.Term) }
		switch {
		case !ok:
			t.Errorf("%s: add to damage.go why it must fail", d.Name)
		case want.step != "" && !hasStep(d.Steps, "", want):
			t.Errorf("%s: damage.go says that step %s is %s, but it isn't", d.Name, want.step, want.name)
		case want.step == "" && !slices.ContainsFunc(drill.ListExpectations(d), isOnRecord):
			t.Errorf("%s expects none of %q", d.Name, want.terms)
		}
	}
	for name := range unused {
		t.Errorf("damage.go has %s, which is no drill that shows damage", name)
	}
}

func hasStep(steps []lab.Step, outer string, want damage) bool {
	for i, s := range steps {
		index := fmt.Sprint(outer, i+1)
		if at, _ := path.Match(want.step, index); at && s.Name == want.name || s.Kind == "repeat" && hasStep(s.Steps, index+".1.", want) {
			return true
		}
	}
	return false
}
