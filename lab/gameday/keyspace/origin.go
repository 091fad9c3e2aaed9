package keyspace

import "slices"

// coincidences is how many keys may look as before by chance, as when a service registers again.
const coincidences = 2

// origin is how the present data relates to that before the disaster.
type origin struct {
	// hasRevisions says that both have one history. Otherwise only values can be compared, as after an import.
	hasRevisions bool
	// hasOurWrite says that one of etcdrill's own writes has survived. No other cluster has their values.
	hasOurWrite bool
	// bumped says that nothing up to the revision of the disaster was written since.
	bumped bool
	// restoredUpTo is the last present revision that may have come with a snapshot.
	restoredUpTo int64
}

func (j *judgement) findOrigin() {
	firstWrite := j.findOurFirstWrite()
	j.bumped = !j.Founded && j.After.Compacted > j.Before.Revision && firstWrite > j.Before.Revision
	switch {
	case j.bumped:
		j.restoredUpTo = min(firstWrite-1, j.After.Compacted)
	case !j.Founded:
		j.restoredUpTo = firstWrite - 1
	}
	j.HasRestoredValues = j.After.Compacted < firstWrite

	j.matchRevisions()
	if !j.hasRevisions {
		j.matchValues()
	}
	j.WentBack = !j.hasOurWrite || j.Reaches < j.Before.Revision
	j.IsRecent = j.hasOurWrite && j.Reaches > j.Habits.began
	j.StartedEmpty = !j.hasRevisions && (len(j.After.puts) == 0 || j.After.puts[0] > j.restoredUpTo)
}

// findOurFirstWrite returns the revision of the first key that the probe has added since the disaster.
func (j *judgement) findOurFirstWrite() int64 {
	first := j.After.Revision + 1
	for key, now := range j.After.keys {
		if j.isOurs(key) && !j.Before.has(key) {
			first = min(first, now.created)
		}
	}
	return first
}

func (j *judgement) matchRevisions() {
	var same, related, alien int
	for key, now := range j.After.keys {
		was, known := j.Before.keys[key]
		isLater := j.bumped && now.modified > j.Before.Revision
		switch {
		case !known:
		case was.isSameWrite(now):
			same++
			j.Reaches = max(j.Reaches, now.modified)
			j.hasOurWrite = j.hasOurWrite || j.isOurs(key)
		case was.created == now.created && was.modified != now.modified:
			related++
		case !isLater && !j.isOurs(key) && !j.comesAndGoes(key, was):
			alien++
		}
	}

	// Clients begin with the same keys in any cluster, and so at the same revisions.
	isRefilled := j.Founded && (j.PlansEmpty || same <= coincidences)
	isChance := isRefilled || same+related <= coincidences && j.measureLikeness().unknown > 0
	j.Reaches = max(j.Reaches, j.findLastRestoredPut())
	mostlyMatches := same+related >= max(1, alien) && !isChance
	j.hasRevisions = j.hasOurWrite || mostlyMatches && !j.contradictsHistory()
}

// findLastRestoredPut returns the newest write that can't have been made since the disaster, or 0.
func (j *judgement) findLastRestoredPut() int64 {
	limit := j.Before.Revision
	if !j.bumped {
		limit = min(limit, j.Inherited)
	}
	restored, _ := slices.BinarySearch(j.After.puts, limit+1)
	if restored == 0 {
		return 0
	}
	return j.After.puts[restored-1]
}

// contradictsHistory finds a restored key that the cluster provably never had. Two clusters that one script has set up
// have their first revisions in common.
func (j *judgement) contradictsHistory() bool {
	deleted := map[string]bool{}
	for _, d := range j.Before.deletions {
		deleted[d.key] = true
	}
	for key, now := range j.After.keys {
		isOnRecord := now.created > j.Before.Compacted && now.created <= j.Reaches
		if isOnRecord && j.isAdded(key) && !deleted[key] {
			return true
		}
	}
	return false
}

// matchValues finds how far an import reaches, in the revisions from before the disaster.
func (j *judgement) matchValues() {
	j.Reaches = 0
	var created []int64
	for key, now := range j.After.keys {
		was, known := j.Before.keys[key]
		switch {
		case !known || was.sum != now.sum:
		case j.isOurs(key):
			j.hasOurWrite = j.hasOurWrite || was.modified == j.Before.Revision
		case j.isWitness(key, was):
			created = append(created, was.created)
		}
	}
	slices.Sort(created)
	switch {
	case j.hasOurWrite:
		j.Reaches = j.Before.Revision
	case len(created) > coincidences:
		j.Reaches = created[len(created)-1-coincidences]
	}
}

func (j *judgement) comesAndGoes(key string, v version) bool {
	return v.lease != 0 || j.isShortLived(key) || j.Habits.of(key).active
}

// isWitness tells that no client is known to write a key again by itself.
func (j *judgement) isWitness(key string, v version) bool {
	return !v.refreshed && !j.comesAndGoes(key, v)
}
