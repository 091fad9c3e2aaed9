package engine

import (
	"context"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/scenarios"
)

func TestLogsAreWithheldIfAStepMayBringInData(t *testing.T) {
	const head = "apiVersion: etcdrill/v1\nkind: Drill\nname: x\ntitle: x\nsteps:\n- {do: snapshot-save, label: own}\n- "
	for step, isSuspect := range map[string]bool{
		"{do: restore, file: own}":                                       false,
		"{do: restore, file: prod.db}":                                   true,
		"{do: restore, file: own, store: /backups}":                      true,
		"{do: restore, file: own, from: m1}":                             true,
		"{do: restore-prefix, snapshot: ./prod.db, prefix: a}":           true,
		"{do: undelete, snapshot: [own, ./prod.db], prefix: a}":          true,
		"{do: etcdutl, member: m1, args: [snapshot, restore, /prod.db]}": true,
		"{do: etcdctl, args: [make-mirror, m1]}":                         true,
		"{repeat: 2, steps: [{do: backup-restore, backup: latest}]}":     true,
		"{do: run, command: [./fill]}":                                   true,
	} {
		d, err := drill.Parse("x.yaml", []byte(head+step), NewCatalog(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if why := suspectUserData(d, Options{}, d.Cluster, []lab.Status{{Up: true, Revision: 1}}); (why != "") != isSuspect {
			t.Errorf("%s: %q", step, why)
		}
	}
}

func TestLogsAreWithheldUnlessTheLabIsOursAndSeenEmpty(t *testing.T) {
	empty := []lab.Status{{Up: true, Revision: 1}}
	for name, c := range map[string]struct {
		drill   lab.Drill
		options Options
		spec    lab.Spec
		start   []lab.Status
	}{
		"adopted":                {spec: lab.Spec{Adopt: &lab.Adopt{}}, start: empty},
		"a copy":                 {spec: lab.Spec{FlagsAreCopied: true}, start: empty},
		"another data directory": {spec: lab.Spec{Flags: map[string]string{"ETCD_DATA_DIR": "/x"}}, start: empty},
		"an application":         {drill: lab.Drill{Apps: map[string]lab.AppSpec{"a": {}}}, start: empty},
		"more steps":             {options: Options{Then: func(context.Context, *Session) error { return nil }}, start: empty},
		"has keys":               {start: []lab.Status{empty[0], {Up: true, Revision: 2}}},
		"a silent member":        {start: []lab.Status{empty[0], {}}},
		"nothing seen":           {},
	} {
		if suspectUserData(&c.drill, c.options, c.spec, c.start) == "" {
			t.Errorf("%s: the logs would be recorded", name)
		}
	}
}

func TestLessonsWithoutKubernetesMayRecordLogs(t *testing.T) {
	for _, file := range scenarios.All() {
		if file.Group != "lessons" {
			continue
		}
		d, err := drill.Parse(file.Path, file.Source, NewCatalog(), nil)
		if err != nil {
			t.Fatal(err)
		}
		why := suspectUserData(d, Options{}, d.Cluster, []lab.Status{{Up: true, Revision: 1}, {Absent: true}})
		if why != "" && d.Cluster.Kube.ControlPlanes == 0 {
			t.Errorf("%s: %s", d.Name, why)
		}
	}
}
