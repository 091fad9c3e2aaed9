package state

import (
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// verifyCommitted returns a *lab.Failure if some of the members could elect a leader without
// entries that one of them knows to be committed, or if two of them know different entries at one
// place to be committed. A quorum had these entries once, so disks were replaced by older ones.
// voters is the number of voting members.
func verifyCommitted(places []Node, logs []datadir.Log, members []string, voters int) error {
	best := -1
	for i, p := range places {
		if slices.Contains(members, p.Name) && (best < 0 || logs[i].Commit > logs[best].Commit) {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	for i, p := range places {
		for j, other := range places[:i] {
			shared, known := logs[i].Shared(logs[j])
			if slices.Contains(members, p.Name) && slices.Contains(members, other.Name) && known && shared < min(logs[i].Commit, logs[j].Commit) {
				return lab.Failf("%s and %s have different histories. Both have committed entries up to %d, but only those up to %d are the same", other.Name, p.Name, min(logs[i].Commit, logs[j].Commit), shared)
			}
		}
	}
	last := logs[best].Commit
	var lack []string
	for i, p := range places {
		shared, known := logs[best].Shared(logs[i])
		if slices.Contains(members, p.Name) && (logs[i].End.Index < last || known && shared < last) {
			lack = append(lack, p.Name)
		}
	}
	if len(lack) < lab.Quorum(voters) {
		return nil
	}
	return lab.Failf("%s lack writes that %s knows to be committed, so their disks are out of date. Started together, they would delete these writes on %s",
		strings.Join(lack, ", "), places[best].Name, places[best].Name)
}
