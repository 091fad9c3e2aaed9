package triage

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/scenarios"
)

func differingMembers() error {
	return etcd.VerifyEqual([]etcd.Hash{{Node: &lab.Node{Name: "m1"}, Hash: 1}, {Node: &lab.Node{Name: "m2"}, Hash: 2}})
}

func TestJudgeMessage(t *testing.T) {
	over, cancel := context.WithCancel(t.Context())
	cancel()
	waited := lab.Until(over, "m4 to join", func(context.Context) error { return errors.New("not yet") })
	follows := func(name, leader string) lab.Status { return lab.Status{Name: name, Up: true, Leader: leader} }
	for kind, texts := range map[Kind][]string{
		Late: {
			context.DeadlineExceeded.Error(),
			waited.Error(),
			etcd.ErrNotComparable.Error(),
			lab.FollowOneLeader([]lab.Status{follows("m1", "")}).Error(),
			lab.FollowOneLeader([]lab.Status{follows("m1", "a"), follows("m2", "b")}).Error(),
			"rpc error: code = DeadlineExceeded desc = stream terminated",
			"etcdserver: request timed out",
			"etcdserver: leader changed",
			"read tcp 127.0.0.1:1: i/o timeout",
			"within 10s: healthy members: want 3, got 2",
			"write: want accepted, got m1 gave no answer within the deadline",
			"outage.crash < 3s: measured 3.4s",
			"this machine is too slow: 9 operations per second",
			Outcome{Late, "lost == 0: measured 3 is its damage, and the machine is too slow"}.String(),
		},
		Wrong: {
			"",
			"3 keys, want 4",
			"connection refused",
			"cut link: <nil>, want no answer",
			`done, want a refusal that says "deadline exceeded"`,
			"> exits 0 etcdrill check leader --within 20s\nexit code 2, want 0",
			"waiting for m4 to join\nexit 1",
			fmt.Sprintf("within 20s: %v", differingMembers()),
			`within 5s: color through m1, m2: want "blue", got nothing`,
			"outage < 3s: measured 4s; lost == 0: measured 1",
			"timed out; linearizable: measured no: k1",
			"timed out\n149 acknowledged, 2 lost",
			"timed out\npanic: runtime error: index out of range",
			"panic in do put: context deadline exceeded",
			"WARNING: DATA RACE\ncontext deadline exceeded",
			Outcome{Wrong, "context deadline exceeded"}.String(),
		},
		Unlucky: {Outcome{Unlucky, "it passed"}.String()},
	} {
		for _, text := range texts {
			if got := JudgeMessage(text).Kind; got != kind {
				t.Errorf("%q: %s, want %s", text, got, kind)
			}
		}
	}
}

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

func TestJudgeRun(t *testing.T) {
	slow := func(r *lab.Report) { r.TooSlow, r.Verdict = "9 operations per second", lab.Error }
	left := func(r *lab.Report) { r.Left = []string{"process 7"} }
	timeout := step("2", "writes", lab.Fail, "within 10s: write: want accepted, got m1: no route")
	rot := step("9", "value", lab.Fail, `color through m3: want "blue", got "blud"`)
	for name, c := range map[string]struct {
		drill   string
		changes []change
		want    Kind
	}{
		"pass":                    {"good", []change{expect("lost == 0", lab.Pass), expect("watch", lab.Skipped)}, Good},
		"skipped":                 {"good", []change{ends(lab.Skipped, "not possible here")}, Wrong},
		"left behind":             {"good", []change{left}, Wrong},
		"within":                  {"good", []change{timeout, expect("lost == 0", lab.Error)}, Late},
		"within, in a repeat":     {"good", []change{step("1", "", lab.Fail, "round 1"), step("1.1.1", "term", lab.Fail, "term: want 2, got 3")}, Late},
		"outage":                  {"good", []change{expect("outage.crash < 3s", lab.Fail)}, Late},
		"slow machine":            {"good", []change{slow}, Late},
		"lab not up in time":      {"good", []change{ends(lab.Error, "could not bring the lab up: context deadline exceeded")}, Late},
		"lab not up":              {"good", []change{ends(lab.Error, "could not bring the lab up: no such file")}, Wrong},
		"another failure":         {"good", []change{step("2", "alarms", lab.Fail, "alarms: want none, got CORRUPT")}, Wrong},
		"late and lost":           {"good", []change{timeout, expect("outage < 3s", lab.Fail), expect("lost == 0", lab.Fail)}, Wrong},
		"slow and nonlinear":      {"good", []change{expect("linearizable", lab.Fail), slow}, Wrong},
		"slow and differing":      {"good", []change{step("end", "state", lab.Fail, differingMembers().Error()), slow}, Wrong},
		"value missing for long":  {"good", []change{step("2", "value", lab.Fail, "within 5s: gone")}, Wrong},
		"value not read in time":  {"good", []change{step("2", "value", lab.Error, "m1 gave no answer within the deadline")}, Late},
		"its damage":              {"bit-rot-follower-bad", []change{rot}, Good},
		"its damage, and more":    {"bit-rot-follower-bad", []change{rot, expect("lost == 0", lab.Fail)}, Wrong},
		"its damage, left behind": {"bit-rot-follower-bad", []change{rot, left}, Wrong},
		"its damage, but slow":    {"bit-rot-follower-bad", []change{rot, slow}, Late},
		"no damage":               {"bit-rot-follower-bad", nil, Wrong},
		"late before the damage":  {"bit-rot-follower-bad", []change{timeout}, Late},
		"damage at another step":  {"bit-rot-follower-bad", []change{step("8", "value", lab.Fail, `got "blud"`)}, Wrong},
		"other damage at it":      {"bit-rot-follower-bad", []change{step("9", "value", lab.Fail, "got nothing")}, Wrong},
		"its loss":                {"live-snapshot-switch-bad", []change{expect("lost == 0", lab.Fail), expect("revisions", lab.Fail)}, Good},
		"only its consequence":    {"live-snapshot-switch-bad", []change{expect("revisions", lab.Fail)}, Wrong},
		"race not hit":            {"leader-of-two-removed-bad", nil, Unlucky},
		"race, but a loss":        {"leader-of-two-removed-bad", []change{expect("linearizable", lab.Fail), expect("lost == 0", lab.Fail)}, Wrong},
		"race not set up":         {"wan-bad", []change{step("4", "writes", lab.Fail, "write: want refused by all, got m2 answered")}, Unlucky},
		"not on record":           {"new-bad", []change{rot}, Wrong},
	} {
		r := &lab.Report{Drill: c.drill, Verdict: lab.Pass}
		if strings.HasSuffix(c.drill, "-bad") {
			r.Tags = []string{"damage"}
		}
		for _, change := range c.changes {
			change(r)
		}
		if got := JudgeRun(r); got.Kind != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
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
		switch {
		case !ok:
			t.Errorf("%s: add to damage.go why it must fail", d.Name)
		case want.step != "" && !hasStep(d.Steps, "", want):
			t.Errorf("%s: damage.go says that step %s is %s, but it isn't", d.Name, want.step, want.name)
		case want.step == "" && !slices.ContainsFunc(drill.ListExpectations(d), func(e lab.Expect) bool { return slices.Contains(want.terms, e.Term) }):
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
