package lab_test

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestOnlyALabsOwnDataMayBeDestroyed(t *testing.T) {
	hosts := &lab.Direct{Inventory: "my hosts", Unit: "events"}
	endpoints := &lab.Direct{Endpoints: []string{"a:1", "b:1"}}
	for name, c := range map[string]struct {
		adopt                 *lab.Adopt
		flag                  string
		write, files, destroy bool
	}{
		"lab":       {flag: "--lab x", write: true, files: true, destroy: true},
		"read-only": {adopt: &lab.Adopt{Name: "prod"}, flag: "--lab x", files: true},
		"confirmed": {adopt: &lab.Adopt{Name: "prod", Confirmed: "prod"}, flag: "--lab x", write: true, files: true},
		"hosts":     {adopt: &lab.Adopt{Direct: hosts}, flag: "--inventory 'my hosts' --unit events", files: true},
		"endpoints": {adopt: &lab.Adopt{Direct: endpoints}, flag: "--endpoints a:1,b:1"},
	} {
		cluster := &lab.Cluster{ID: "x", Spec: lab.Spec{Adopt: c.adopt}}
		got := cluster.Spec.Target()
		if got.CanWrite != c.write || got.CanReadFiles != c.files || got.CanDestroy != c.destroy || cluster.TargetFlag() != c.flag {
			t.Errorf("%s: %s: %+v", name, cluster.TargetFlag(), got)
		}
		if err := got.CheckStep(&lab.Step{Kind: "break", Name: "wipe"}); (err == nil) != c.destroy {
			t.Errorf("%s: a permanent step: %v", name, err)
		}
	}
}

func TestTheBackupComesFirstIfAStartMayDeleteData(t *testing.T) {
	for name, c := range map[string]struct {
		direct             lab.Direct
		hasScript, isFirst bool
	}{
		"machines, whatever names them": {direct: lab.Direct{Flags: []string{"--any"}}},
		"a start script on a machine":   {hasScript: true, isFirst: true},
		"confined hosts":                {direct: lab.Direct{Confined: true}, isFirst: true},
	} {
		cluster := &lab.Cluster{Spec: lab.Spec{Adopt: &lab.Adopt{Direct: &c.direct}}}
		cluster.Nodes = []*lab.Node{{}, {Etcd: lab.Etcd{HasStartScript: c.hasScript}}}
		if cluster.NeedsBackupFirst() != c.isFirst {
			t.Errorf("%s: want %t", name, c.isFirst)
		}
	}
}
