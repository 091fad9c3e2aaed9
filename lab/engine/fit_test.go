package engine_test

import (
	"path"
	"slices"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/scenarios"
)

func TestShippedDrillsAreFittedToAnAdoptedCluster(t *testing.T) {
	c := &lab.Cluster{Nodes: []*lab.Node{{Name: "m1"}, {Name: "m2"}, {Name: "m3"}}}
	c.Spec = lab.Spec{Members: 3, Election: 3 * time.Second, Adopt: &lab.Adopt{FitElection: true}}
	read := func(name string) *lab.Drill {
		all := scenarios.All()
		f := all[slices.IndexFunc(all, func(f scenarios.File) bool { return path.Base(f.Path) == name+".yaml" })]
		d, err := drill.Parse(f.Path, f.Source, engine.NewCatalog(), nil)
		if err != nil {
			t.Fatal(err)
		}
		d.Cluster = lab.Spec{Election: time.Second, Adopt: c.Spec.Adopt}
		return d
	}
	if drill.CheckFits(read("partition-halves"), c) == nil {
		t.Error("a drill for five members fits three")
	}

	d := read("leader-kill")
	if err := drill.CheckFits(d, c); err != nil {
		t.Error(err)
	}
	if fitted, _ := drill.FitElection(d, c.Spec); fitted.Expect[0].Value != 3*d.Expect[0].Value {
		t.Errorf("%s became %s", d.Expect[0].Text, fitted.Expect[0].Text)
	}
	d.Cluster.Adopt.FitElection = false
	if _, times := drill.FitElection(d, c.Spec); times != 1 {
		t.Error("the limits of somebody's own drill were stretched")
	}
}
