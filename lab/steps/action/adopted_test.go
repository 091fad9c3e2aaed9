package action_test

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// On an adopted cluster, steps work below etcdrill/. They must not pass as if they had worked on
// the cluster's own keys.
//
//test:needs labs
func TestKeysOnAdoptedCluster(t *testing.T) {
	t.Parallel()
	l := up(t, 1, 0, nil)
	l.Put(t, "/registry/events/a", "1", "color", "theirs")
	l.Spec.Adopt = &lab.Adopt{Name: "prod", Confirmed: "prod"}
	parts := engine.NewParts()
	newSession := func(held *lab.Held) *engine.Session {
		return &engine.Session{Cluster: l.Cluster, Parts: parts, Journal: l.Journal, Cleanups: engine.OpenCleanupLog(l.Dir), Held: held}
	}
	byHand, inDrill := newSession(nil), newSession(l.Held)
	for _, c := range []struct {
		session *engine.Session
		step    string
		means   string
		passes  bool
	}{
		{byHand, "do delete key=/registry/events/ prefix=true", "etcdrill//registry/events/", false},
		{byHand, "do put key=/registry/new value=1", "etcdrill//registry/new", false},
		{byHand, "do put key=color value=red", "etcdrill/color", false},
		{byHand, "do get key=color", "etcdrill/color", false},
		{byHand, "do lease name=a ttl=1m key=color", "etcdrill/color", false},
		{byHand, "check value key=color absent=true", `got "theirs"`, false},
		{byHand, "check value key=color is=theirs", "", true},
		{byHand, "do put key=shape value=round", "etcdrill/shape", true},
		{byHand, "check value key=etcdrill/shape is=round", "", true},
		{inDrill, "do delete key=/registry/events/ prefix=true", "etcdrill//registry/events/", false},
		{inDrill, "do watch name=w key=/registry/ prefix=true", "etcdrill//registry/", false},
		{inDrill, "do txn key=lock guard=/registry/events/a then=1", "etcdrill//registry/events/a", false},
		{inDrill, "check value key=/registry/events/a absent=true", `got "1"`, false},
		{inDrill, "check value key=unused absent=true", "etcdrill/unused", true},
		// What a drill writes is its own, even if the cluster has a key of that name.
		{inDrill, "do put key=color value=blue", "etcdrill/color", true},
		{inDrill, "do delete key=col prefix=true", "etcdrill/col", true},
		{inDrill, "check value key=color absent=true", "etcdrill/color", true},
	} {
		words := strings.Fields(c.step)
		step := &lab.Step{Kind: words[0], Name: words[1]}
		if step.Kind == "do" {
			step.Args = parts.Catalog.Do[step.Name]()
		} else {
			step.Args = parts.Catalog.Check[step.Name]()
		}
		if err := labtest.Fill(step.Args, words[2:]...); err != nil {
			t.Fatal(err)
		}
		err := c.session.RunStep(t.Context(), step, "1")
		said := l.Notes()
		if err != nil {
			said = err.Error()
		}
		if (err == nil) != c.passes || !strings.Contains(said, c.means) {
			t.Errorf("%s: passed: %v, want %v. It said %q, which must name %q", c.step, err == nil, c.passes, said, c.means)
		}
	}
	l.Has(t, "/registry/events/a", "1")
	l.Has(t, "color", "theirs")
}
