package backup

import (
	"strings"
	"testing"
)

func TestLatestIsTheLastSaveOfTheUserAndOfOneCluster(t *testing.T) {
	ours := newModelCluster("ours", 5)
	twin := ours.clone()
	restored := ours.clone()
	restored.replaceByRestore(newModelCluster("ours", 0))
	ours.put("environment", "production")
	twin.put("environment", "staging")
	automatic := ours.save(atHour(9))
	automatic.Backup.Before = "restore"

	for name, c := range map[string]struct {
		oldestFirst []Entry
		want        string // in the name or the error
	}{
		"an automatic save is newer": {[]Entry{ours.save(atHour(1)), automatic}, "found 20261121-01"},
		"there is only that":         {[]Entry{automatic}, "no snapshot that you saved"},
		"two clusters save": {
			[]Entry{ours.save(atHour(1)), twin.save(atHour(2)), ours.save(atHour(3))}, "could be 20261121-03",
		},
		"the other one has stopped": {
			[]Entry{twin.save(atHour(1)), ours.save(atHour(2)), ours.save(atHour(3))}, "found 20261121-03",
		},
		"the cluster was restored": {[]Entry{ours.save(atHour(1)), restored.save(atHour(2))}, "found 20261121-02"},
	} {
		found, err := Store{}.findLatest(c.oldestFirst, OfData)
		got := "found " + found.Name
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestALabelOfSeveralSurvivorsMeansTheHighestRevision(t *testing.T) {
	survivor := func(cluster string, revision int64) Entry {
		return Entry{Backup: &Backup{Cluster: cluster, Data: &Snapshot{Revision: revision}}}
	}
	confirmed := func(revision int64) Entry {
		return Entry{Backup: &Backup{Cluster: "a", Data: &Snapshot{Revision: revision, Floor: revision}}}
	}
	for name, c := range map[string]struct {
		oldestFirst []Entry
		want        int64
	}{
		"the last survivor lags":    {[]Entry{survivor("a", 3), survivor("a", 4), survivor("a", 2)}, 4},
		"the cluster has gone back": {[]Entry{confirmed(9), confirmed(2)}, 2},
		"an earlier incident":       {[]Entry{survivor("a", 9), confirmed(1), survivor("a", 2)}, 2},
		"another cluster":           {[]Entry{survivor("b", 9), survivor("a", 2)}, 2},
	} {
		if got := chooseAmongLabelled(c.oldestFirst).Backup.revision(); got != c.want {
			t.Errorf("%s: got revision %d, want %d", name, got, c.want)
		}
	}
}
