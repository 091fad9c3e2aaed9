package keyspace

// Ownership says whose data a cluster has.
type Ownership int

// The answers.
const (
	Own Ownership = iota
	Foreign
	// TooFewBack is the data of an old export, or what clients have written again.
	TooFewBack
	// Mixed has the cluster's values, and came with keys that the cluster is not known to have had.
	Mixed
	// NothingLasting says that the cluster had no keys by which it could be recognised.
	NothingLasting
)

// likeness counts lasting keys, where revisions can't be compared.
type likeness struct {
	had       int
	equal     int
	different int
	restored  int // they are equal, and came with a snapshot
	unknown   int // they came with a snapshot, and the cluster is not known to have had them
}

func (j *judgement) findOwnership() Ownership {
	if j.hasRevisions || j.hasOurWrite {
		return Own
	}
	l := j.measureLikeness()
	isNoneLost := j.Missing+j.Older == 0
	hasNoWitness := l.had == 0 && (j.Same == 0 || j.Transient > 0)
	isAllBack := j.Same > 0 && isNoneLost && l.equal >= l.different
	isMostBack := l.equal > 1 && 2*l.equal >= l.had
	isOldExport := l.restored > coincidences && l.equal >= l.different && j.Unexplained.Count == 0
	hasOtherKeys := l.unknown > 0 && (j.Before.Compacted == 0 || 10*l.unknown > l.equal)

	switch {
	case hasNoWitness && isNoneLost:
		return NothingLasting
	case isAllBack, (isMostBack || isOldExport) && !hasOtherKeys:
		return Own
	case isMostBack || isOldExport:
		return Mixed
	case l.equal <= coincidences, l.equal < l.different, hasOtherKeys, j.Unexplained.Count > 0:
		return Foreign
	}
	return TooFewBack
}

func (j *judgement) measureLikeness() (l likeness) {
	for key, was := range j.Before.keys {
		now, there := j.After.keys[key]
		isRestored := there && now.modified <= j.restoredUpTo
		isRefreshedSince := was.refreshed && there && !isRestored
		if j.isOurs(key) || j.comesAndGoes(key, was) || isRefreshedSince {
			continue
		}
		l.had++
		switch {
		case !there:
		case now.sum != was.sum:
			l.different++
		case isRestored:
			l.equal++
			l.restored++
		default:
			l.equal++
		}
	}
	for key, now := range j.After.keys {
		isNew := now.created <= j.restoredUpTo && j.isAdded(key)
		if isNew && !j.comesAndGoes(key, now) && j.Habits.of(key).keys == 0 {
			l.unknown++
		}
	}
	return l
}
