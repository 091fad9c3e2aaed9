package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// stepGroup is a section of steps.md. Spaces separate the names of its steps.
type stepGroup struct{ title, actions, faults, checks string }

func listStepGroups() []stepGroup {
	return []stepGroup{{
		title:   "Check health and availability",
		actions: "wait",
		checks:  "writes reads quorum leader term members health revision lag",
	}, {
		title:   "Use keys, leases and watches",
		actions: "put get delete txn seed lease keepalive revoke watch requests",
		faults:  "overload",
		checks:  "value lease watch",
	}, {
		title:   "Crash, stop and restart members",
		actions: "start stop restart rolling-restart suspend unsuspend move-leader",
		faults:  "crash stop pause power-off clock-step take-port",
		checks:  "process",
	}, {
		title:  "Break the network",
		faults: "cut slow throttle dns renumber",
	}, {
		title:  "Break disks and data",
		faults: "slow-disk fail-disk fill-disk corrupt wipe",
	}, {
		title:   "Fill and free the database",
		actions: "compact defrag defrag-all disarm free-space",
		faults:  "fill",
		checks:  "alarms db-size metric",
	}, {
		title:   "Change members, settings and versions",
		actions: "grow shrink replace switch member-add member-promote member-remove member-update reconfigure upgrade",
		checks:  "listing membership",
	}, {
		title:   "Save snapshots and backups",
		actions: "snapshot-save snapshot-verify snapshot-prune snapshot backup-save backup-export backup-import backup-prune backup-delete",
		faults:  "snapshot backup",
		checks:  "snapshot backup",
	}, {
		title:   "Restore and repair",
		actions: "restore backup-restore restore-prefix undelete repair recover-quorum readdress force-new-cluster restore-alone resume rollback",
	}, {
		title:   "Test certificates and permissions",
		actions: "rotate renew trust",
		faults:  "certificate",
		checks:  "certificate handshake wiretap secrets user",
	}, {
		title:   "Test Kubernetes",
		actions: "api-put api-get api-apply api-deploy api-scale api-delete api-drain api-uncordon api-repair run-by upgrade-kubernetes",
		faults:  "api-certificate encryption-key kubeadm-config",
		checks:  "api api-value api-object api-lease api-nodes api-pods api-endpoints api-secrets api-drift api-readable kubeadm-etcd virtual-ip",
	}, {
		title:   "Test your application",
		actions: "start-app run",
		faults:  "compaction revoke-lease silence no-leader rewind expire-tokens",
		checks:  "probe leased-keys traffic",
	}, {
		title:   "Test runbooks and alerts",
		actions: "runbook await-alerts",
		faults:  "disaster",
		checks:  "recovered alert",
	}, {
		title:   "Run tools on a host",
		actions: "etcdctl etcdutl copy",
		checks:  "file",
	}}
}

func escapeMarkdown(text string) string {
	return strings.NewReplacer("<", `\<`, "*", `\*`, "_", `\_`).Replace(text)
}

// documentKeys lists the keys of a struct that are meant for users.
func documentKeys(v any) string {
	list := ""
	for _, f := range drill.Fields(v) {
		if f.IsForTests() {
			continue
		}
		about := f.Type
		switch {
		case f.Min != "" && f.Max != "":
			about += ", " + f.Min + " to " + f.Max
		case f.Min != "" && f.Min != "0":
			about += ", at least " + f.Min
		}
		if f.Need {
			about += ", required"
		} else if f.Default != "" && f.Default != "-1" { // -1 stands for a number that was not given.
			about += ", default " + f.Default
		}
		list += fmt.Sprintf("- `%s` (%s): %s\n", f.Key, about, escapeMarkdown(f.Doc))
	}
	return list
}

// documentSteps takes the named steps out of a table, and returns their sections.
func documentSteps[V interface{ Doc() string }](t *testing.T, kind, names string, table map[string]func() V) string {
	t.Helper()
	text := ""
	for name := range strings.FieldsSeq(names) {
		if table[name] == nil {
			t.Fatalf("%s: %s is not in the catalog, or is in two groups", kind, name)
		}
		step := table[name]()
		text += fmt.Sprintf("\n### %s: %s\n\n%s\n\n%s", kind, name, escapeMarkdown(step.Doc()), documentKeys(step))
		delete(table, name)
	}
	return text
}

func TestGeneratedSteps(t *testing.T) {
	page := "# Steps\n\nMade by `make generate`. `etcdrill list steps` prints the same by name. [Write a drill](drills.md) is the\n" +
		"introduction, and [the drill file](drill-file.md) has the other keys.\n\n"
	for _, group := range append(listStepGroups(), stepGroup{title: "Selectors"}, stepGroup{title: "Expectations"}) {
		anchor := strings.NewReplacer(" ", "-", ",", "").Replace(strings.ToLower(group.title))
		page += fmt.Sprintf("- [%s](#%s)\n", group.title, anchor)
	}
	left := engine.NewCatalog()
	for _, group := range listStepGroups() {
		page += "\n## " + group.title + "\n"
		page += documentSteps(t, "break", group.faults, left.Break)
		page += documentSteps(t, "do", group.actions, left.Do)
		page += documentSteps(t, "check", group.checks, left.Check)
	}
	for _, step := range slices.Concat(drill.ListDocs(left.Do), drill.ListDocs(left.Break), drill.ListDocs(left.Check)) {
		t.Errorf("add the step %s to listStepGroups", step[0])
	}

	page += "\n## Selectors\n\n"
	for _, name := range lab.SelectorNames() {
		page += fmt.Sprintf("- `%s`: %s\n", name, escapeMarkdown(lab.Selectors[name]))
	}
	page += "\n## Expectations\n\n"
	for _, term := range lab.ListTerms() {
		page += fmt.Sprintf("- `%s`: %s\n", term.Name, escapeMarkdown(term.Doc))
	}
	golden(t, manual+"/steps.md", []byte(strings.ReplaceAll(page, "\n\n\n", "\n\n")))
}

func TestGeneratedDrillFile(t *testing.T) {
	page := "# The drill file\n\nMade by `make generate`. [Write a drill](drills.md) is the introduction, and [steps](steps.md) lists\n" +
		"the actions, faults, checks and expectations.\n"
	for _, part := range []struct {
		title, intro string
		keys         any
	}{
		{title: "Top level", keys: &lab.Drill{}, intro: "A time is written as `300ms` or `1m30s`, a size as `16MiB`, and a rate as `200/s`."},
		{title: "cluster", keys: &lab.Spec{}, intro: "For `flags`, see [use your etcd settings](drills.md#use-your-etcd-settings)."},
		{title: "cluster.kubernetes", keys: &lab.Kubernetes{}, intro: "See [Kubernetes](kubernetes.md)."},
		{title: "cluster.adopt", keys: &lab.Adopt{}, intro: "With `adopt`, `cluster` takes no other key."},
		{title: "load", keys: &lab.LoadSpec{}, intro: "Without `load`, no clients run. See [what the numbers mean](numbers.md)."},
		{title: "end", keys: &lab.End{}, intro: "See [the final state](drills.md#the-final-state)."},
		{title: "apps.NAME", keys: &lab.AppSpec{}, intro: "See [test your application](applications.md)."},
		{title: "probes.NAME", keys: &lab.ProbeSpec{}, intro: "These probe your application, unlike `probe` in `load`."},
		{title: "when", keys: &lab.Moment{}, intro: "It makes a fault [wait for the right moment](drills.md#crash-at-the-right-moment)."},
	} {
		page += fmt.Sprintf("\n## %s\n\n%s\n\n%s", part.title, part.intro, documentKeys(part.keys))
	}
	page += "\n## Keys that steps share\n\n"
	for _, key := range slices.Sorted(maps.Keys(lab.StepKeys)) {
		page += fmt.Sprintf("- `%s`: %s\n", key, escapeMarkdown(lab.StepKeys[key]))
	}
	golden(t, manual+"/drill-file.md", []byte(page))
}
