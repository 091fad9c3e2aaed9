package check_test

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// pair is two calls of a check that differ only in the value of one argument.
type pair struct {
	step         string // It has the check's name and its other arguments, as in "value key=color".
	key          string
	holds, fails string
	otherKey     string // It replaces key in the second call, for two opposite arguments that each have a single value.
	says         string // The failure must contain it.
	isError      bool   // With the second value, the check can't tell.
}

// scene is a state of a real or a fake lab, with the pairs that it decides.
type scene struct {
	name  string
	setUp func(*testing.T, *stage)
	pairs []pair
}

// stage is what consecutive scenes share.
type stage struct {
	*bench
	values map[string]string // They replace $NAME in arguments.
	// afterPass judges what a check has recorded for the drill's expectations. It may be nil.
	afterPass func() error
}

func listStories() map[string][]scene {
	return map[string][]scene{
		"statuses":     listStatusScenes(),
		"kubernetes":   {newKubernetesScene()},
		"applications": {newProbeScene(), newAlertScene()},
		"etcd":         listLabScenes(),
		"game day":     {newGameDayScene()},
		"metrics":      {newMetricScene()},
		"learner":      {newLearnerScene()},
	}
}

func TestEachArgumentDecidesTheVerdict(t *testing.T) {
	t.Parallel()
	for name, scenes := range listStories() {
		if !slices.Contains(listStoriesOnLabs(), name) {
			t.Run(name, func(t *testing.T) { playStory(t, scenes) })
		}
	}
}

//test:needs labs
func TestEachArgumentDecidesTheVerdictOnLabs(t *testing.T) {
	t.Parallel()
	for _, name := range listStoriesOnLabs() {
		t.Run(name, func(t *testing.T) { playStory(t, listStories()[name]) })
	}
}

func listStoriesOnLabs() []string { return []string{"etcd", "game day", "learner"} }

func playStory(t *testing.T, scenes []scene) {
	t.Parallel()
	s := &stage{bench: &bench{Lab: &labtest.Lab{}}, values: map[string]string{}}
	for _, one := range scenes {
		one.setUp(t, s)
		for _, p := range one.pairs {
			t.Run(one.name+"/"+p.step+"/"+p.key, func(t *testing.T) { s.try(t, p) })
		}
	}
}

// try repeats each call while its result may come from a busy machine. A pass of the second one is never excused.
func (s *stage) try(t *testing.T, p pair) {
	ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
	defer cancel()
	if err := lab.Until(ctx, "a pass", func(context.Context) error { return s.call(t, p.step, p.key+"="+p.holds) }); err != nil {
		t.Fatalf("with %q: %v", p.holds, err)
	}
	want := lab.Fail
	if p.isError {
		want = lab.Error
	}
	err := lab.Until(ctx, p.says, func(context.Context) error {
		err := s.call(t, p.step, cmp.Or(p.otherKey, p.key)+"="+p.fails)
		if err == nil {
			t.Fatalf("it also holds with %q", p.fails)
		}
		if lab.VerdictOf(err) == want && strings.Contains(err.Error(), p.says) {
			return nil
		}
		return err
	})
	if err != nil {
		t.Errorf("with %q: want %s, got %s: %v", p.fails, want, lab.VerdictOf(err), err)
	}
}

// call calls a check of the catalog once. Selectors must be names, or leader.
func (s *stage) call(t *testing.T, step string, more ...string) error {
	words := append(strings.Fields(step), more...)
	for i, word := range words {
		words[i] = os.Expand(word, func(name string) string { return s.values[name] })
	}
	c := engine.NewCatalog().Check[words[0]]()
	must(t, labtest.Fill(c, words[1:]...))
	for _, selector := range drill.FindSelectors(c) {
		selector.Names = strings.Split(selector.Text, ",")
		if selector.Text == "leader" {
			selector.Names = []string{s.leader(t).Name}
		}
	}
	if err := s.look(t, c); err != nil || s.afterPass == nil {
		return err
	}
	return s.afterPass()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// listTriedValues maps each check and key, such as "leader none", to the values that pairs give it.
func listTriedValues() map[string][]string {
	tried := map[string][]string{}
	for _, s := range slices.Concat(slices.Collect(maps.Values(listStories()))...) {
		for _, p := range s.pairs {
			name := strings.Fields(p.step)[0] + " "
			other := name + cmp.Or(p.otherKey, p.key)
			tried[name+p.key] = append(tried[name+p.key], p.holds)
			tried[other] = append(tried[other], p.fails)
		}
	}
	return tried
}

func TestEachArgumentOfTheCatalogHasAPair(t *testing.T) {
	tried := listTriedValues()
	for name, create := range engine.NewCatalog().Check {
		for _, f := range drill.Fields(create()) {
			if len(tried[name+" "+f.Key]) == 0 {
				t.Errorf("check %s: no scene has a pair for %s", name, f.Key)
			}
		}
	}
}

func TestEachZeroIsRefusedOrHasAPair(t *testing.T) {
	zeros := map[string]string{"yes/no": "false", "number": "0", "time": "0s", "size": "0", "text": ""}
	tried := listTriedValues()
	for name, create := range engine.NewCatalog().Check {
		for _, f := range drill.Fields(create()) {
			zero, isScalar := zeros[f.Type]
			isCheckedByValid := name == "alert" && f.Key == "url"
			if isScalar && !isCheckedByValid && f.Set(zero) == nil && !slices.Contains(tried[name+" "+f.Key], zero) {
				t.Errorf("check %s takes %q for %s, and no pair shows what that means", name, zero, f.Key)
			}
		}
	}
}

func parseStep(step string) (*lab.Drill, error) {
	text := "apiVersion: etcdrill/v1\nkind: Drill\nname: d\ntitle: D\nsteps: [{" + step + "}]\n"
	return drill.Parse("d.yaml", []byte(text), engine.NewCatalog(), nil)
}

func TestContradictionsAndEmptyValuesAreInvalid(t *testing.T) {
	for step, says := range map[string]string{
		"check: writes, accepted: false, refused: no":          "not both",
		"check: writes, through: []":                           "through",
		"check: leader, exists: false, is: m1":                 "alone",
		"check: leader, changed: false, same: false":           "one of them",
		"check: leader, is: [m1, m2]":                          "one member",
		"check: term, grew: false, by: 2":                      "or same",
		"check: value, key: k, is: v, version: 0":              "alone",
		"check: lease, name: l, at-least: 2s, at-most: 1s":     "can't hold",
		"check: db-size, above: 2MiB, below: 1MiB":             "can't hold",
		"check: members, voters: 3, learners: 0, listed: 4":    "add up",
		"check: members, voters: 3, healthy: -2":               "negative",
		"check: process, member: m1, running: true, log: ''":   "means nothing",
		"check: process, member: m1, running: false, args: x":  "running process",
		"check: watch, name: w, silent: true, events: 0":       "means nothing",
		"check: user, name: ann, may: both, says: denied":      "no refusal",
		"check: probe, name: p, says: leader, lacks: lead":     "no answer can match",
		"check: api-pods, labels: web, running: 0, ask: hosts": "one label",
		"check: secrets, passwords: [unused]":                  "no step uses",
		"do: put, key: k, value: v, refused: ''":               "error message",
		"do: put, key: k, value: v, refused: true":             "error message",
	} {
		if _, err := parseStep(step); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: got %v, want %q", step, err, says)
		}
	}
}

func TestFalseSurvivesTheRecord(t *testing.T) {
	d, err := parseStep("check: writes, accepted: No")
	must(t, err)
	data, err := json.Marshal(d)
	must(t, err)
	var recorded lab.Drill
	must(t, json.Unmarshal(data, &recorded))
	drill.RestoreArguments(&recorded, engine.NewCatalog())
	if got := drill.DescribeStep(&recorded.Steps[0], nil); !slices.Equal(got, []string{"accepted false"}) {
		t.Errorf("got %q", got)
	}
}
