package drills

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/gameday"
)

// runsOnExisting tells whether --adopt allows all steps of a drill, and it needs nothing that only a lab has.
func runsOnExisting(d lab.Drill) bool {
	own := d.Cluster
	if own.Spares > 0 || own.Revive || own.Etcd != "" || len(own.Flags)+len(own.EtcdOf) > 0 {
		return false
	}
	d.Cluster.Adopt = &lab.Adopt{Name: "any", Confirmed: "any", Unit: "etcd"}
	possible := []lab.Capability{lab.CapAdopt, lab.CapSignal, lab.CapLinks, lab.CapTrace, lab.CapPower, lab.CapClock, lab.CapKube, lab.CapPods}
	for _, need := range d.AllNeeds() {
		if !slices.Contains(possible, need) {
			return false
		}
	}
	return drill.CheckAdopted(&d) == nil
}

func meansGameDay(word string) bool {
	words := []string{"existing", "staging", "runbook", "alert", "disaster", "cka", "exam", "gameday"}
	return slices.Contains(words, strings.TrimSuffix(strings.ToLower(word), "s"))
}

func describeGameDays() string {
	text := "\nA game day tests your runbook, alerts and people with one of these disasters:\n"
	for _, k := range gameday.Kinds() {
		text += fmt.Sprintf("  %-26s%s\n", k.Name, k.Title)
	}
	return text + `
A game day on your cluster:  etcdrill gameday DISASTER --inventory FILE
The restore task of the CKA: etcdrill gameday damaged-files --kubeadm
A drill on your cluster:
  etcdrill run NAME --driver ssh --inventory FILE --adopt prod --confirm prod`
}
