package keyspace

import (
	"math"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// Evidence is what a game day has seen of the keys.
type Evidence struct {
	// Before ends with a write of a unique value below one of Ours. If that has survived, the data did not go back.
	Before, After *State
	Habits        Habits
	// Founded says that the present raft log began with an empty cluster, and not with a restore.
	Founded bool
	// PlansEmpty says that the team means to start empty. Then a founded cluster is not taken for an old data directory.
	PlansEmpty bool
	// Inherited is a revision that the data had at least when that log began.
	Inherited int64
	Ours      []string // the prefixes of etcdrill's own keys
	Routine   []string // prefixes below which the user expects deletions
}

// Account says what happened to the keys.
type Account struct {
	lab.KeyComparison
	Ownership Ownership

	WentBack     bool
	StartedEmpty bool
	// IsRecent says that the data has writes of this game day, which date it better than any file.
	IsRecent bool
	// The restored state has the revision Reaches, and lacks FirstLost.
	Reaches, FirstLost int64
	// HasRestoredValues says that no compaction has removed restored values that were overwritten since.
	HasRestoredValues bool

	Newer       int // keys that were lost by going back
	Unexplained lab.KeyClass
	Doubtful    int // of those, clients may have deleted so many
	// Expiring are the keys that had no lease and have one now, so that they may be about to go.
	Expiring lab.KeyClass
}

// judgement is an account in the making.
type judgement struct {
	Evidence
	Account
	origin

	deleted map[string]int64 // the last deletion of each key in the present history
	gone    map[group]goneKeys
	classes map[string]lab.KeyClass
}

// Judge takes time and memory in proportion to the number of keys.
func (e Evidence) Judge() Account {
	j := &judgement{Evidence: e, deleted: map[string]int64{}, gone: map[group]goneKeys{}, classes: map[string]lab.KeyClass{}}
	j.FirstLost = math.MaxInt64
	for _, d := range e.After.deletions {
		j.deleted[d.key] = d.revision
	}
	j.findOrigin()

	for key, was := range e.Before.keys {
		switch now, there := e.After.keys[key]; {
		case j.isOurs(key):
		case there:
			j.addPresent(key, was, now)
		default:
			j.addGone(key, was)
		}
	}
	j.judgeDeleted()
	j.countReturned()

	j.Unexplained = j.classes[lab.KeysUnexplained]
	j.Ownership = j.findOwnership()
	j.listClasses()
	return j.Account
}

func hasPrefix(key string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

func (e *Evidence) isOurs(key string) bool { return hasPrefix(key, e.Ours) }

// isAdded tells that a present key is one of the user's, and was not there at the disaster.
func (e *Evidence) isAdded(key string) bool { return !e.Before.has(key) && !e.isOurs(key) }

func (e *Evidence) isShortLived(key string) bool {
	switch kube.ParseKey(key).Resource {
	case "pods", "events", "leases", "endpointslices", "jobs", "certificatesigningrequests", "volumeattachments":
		return true
	}
	return hasPrefix(key, e.Routine)
}

func (j *judgement) addPresent(key string, was, now version) {
	if was.lease == 0 && now.lease != 0 && !j.isShortLived(key) {
		j.Expiring.Count++
		j.Expiring.Examples = addExamples(j.Expiring.Examples, key)
	}
	switch {
	case now.sum == was.sum:
		j.Same++
		j.count(lab.KeysUnchanged, key)
	case j.isWrittenSince(was, now):
		j.Rewritten++
		j.count(lab.KeysWritten, key)
	case was.modified > j.Reaches:
		j.Older++
		j.FirstLost = min(j.FirstLost, was.modified)
		j.count(lab.KeysNewer, key)
	default:
		j.Older++
		j.count(lab.KeysUnexplained, key)
	}
}

func (j *judgement) isWrittenSince(was, now version) bool {
	if j.hasRevisions {
		return now.modified > was.modified
	}
	mayBeImported := now.writes == 1 && now.lease == 0 && was.modified > j.Reaches
	return now.modified > j.restoredUpTo && !mayBeImported
}

func (j *judgement) addGone(key string, was version) {
	isNewer := was.created > j.Reaches && j.findDeletion(key, was) == 0
	switch {
	case was.lease != 0 && !j.After.Leases[was.lease]:
		j.Transient++
		j.count(lab.KeysExpired, key)
	case isNewer && (was.lease != 0 || j.isShortLived(key)):
		j.Transient++
		j.count(lab.KeysNewer, key)
	case isNewer:
		j.Missing++
		j.count(lab.KeysNewer, key)
		mayBeDeletedSince := !j.HasRestoredValues && j.Habits.of(key).isEstablished()
		if !mayBeDeletedSince {
			j.FirstLost = min(j.FirstLost, was.created)
		}
	case j.isShortLived(key):
		j.addBlamed(key, clients)
	default:
		j.addDeleted(key, was)
	}
}

func (j *judgement) countReturned() {
	for key, now := range j.After.keys {
		isRestored := j.hasRevisions && now.modified <= j.Reaches
		if isRestored && j.isAdded(key) {
			j.Returned++
		}
	}
}

func (j *judgement) count(class, key string) {
	c := j.classes[class]
	c.Count++
	c.Examples = addExamples(c.Examples, key)
	j.classes[class] = c
}

// addExamples keeps the first keys in sorted order, so that the order of a map doesn't show.
func addExamples(examples []string, keys ...string) []string {
	const most = 5
	for _, key := range keys {
		if at, _ := slices.BinarySearch(examples, key); at < most {
			examples = slices.Insert(examples, at, key)
		}
	}
	return examples[:min(len(examples), most)]
}

func showKeys(keys []string) (shown []string) {
	for _, key := range keys {
		shown = append(shown, lab.ShowKey(key))
	}
	return shown
}

func (j *judgement) listClasses() {
	newer := j.classes[lab.KeysNewer]
	lost := addExamples(slices.Clone(j.Unexplained.Examples), newer.Examples...)
	j.Newer = newer.Count
	if j.Missing+j.Older > 0 {
		j.Examples = showKeys(lost)
	}
	if j.Ownership != Own || j.StartedEmpty && j.PlansEmpty { // then no snapshot explains a loss
		j.classes[lab.KeysUnexplained] = lab.KeyClass{Count: j.Unexplained.Count + newer.Count, Examples: lost}
		delete(j.classes, lab.KeysNewer)
	}
	j.Unexplained.Examples = showKeys(j.Unexplained.Examples)
	j.Expiring.Examples = showKeys(j.Expiring.Examples)

	for _, name := range []string{lab.KeysUnchanged, lab.KeysWritten, lab.KeysNewer, lab.KeysExpired, lab.KeysRoutine, lab.KeysUnexplained} {
		if c := j.classes[name]; c.Count > 0 {
			j.KeyComparison.Before += c.Count
			j.Classes = append(j.Classes, lab.KeyClass{Name: name, Count: c.Count, Examples: showKeys(c.Examples)})
		}
	}
}
