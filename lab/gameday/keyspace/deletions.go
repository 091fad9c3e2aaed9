package keyspace

import "github.com/etcdrill/etcdrill/lab"

// few is how many deletions need no more evidence than that clients are at work nearby.
const few = 5

// blame says who has deleted some keys.
type blame int

const (
	clients blame = iota
	either
	repair
)

// goneKeys are keys that are judged together, and that neither a restore nor the end of a lease has removed.
type goneKeys struct {
	keys       []string
	habit      habit
	had        int // keys of the group before the disaster
	unrecorded int // their deletion is not in the history
	old        int // they are from before the game day
	overtaken  int // a younger key of their kind was deleted before the disaster
}

// group is the keys of one kind, all with a lease, or those of a directory that are of no routine kind.
type group struct {
	kind
	leased, others bool
}

func (j *judgement) groupOf(key string, was version) (group, habit) {
	if was.lease != 0 {
		return group{leased: true}, habit{second: few}
	}
	k, h := j.Habits.find(key)
	if h.isEstablished() {
		return group{kind: k}, h
	}
	return group{kind: kind{dir: k.dir}, others: true}, j.Habits.dirs[k.dir]
}

// addDeleted puts a key off until all of its group are known.
func (j *judgement) addDeleted(key string, was version) {
	id, h := j.groupOf(key, was)
	at := j.findDeletion(key, was)
	isQuiet := id.others && h.keys == 0
	if isQuiet || j.After.batches[at] > h.usualBatch() {
		j.addBlamed(key, repair)
		return
	}

	g := j.gone[id]
	g.keys = append(g.keys, key)
	g.habit = h
	if at == 0 {
		g.unrecorded++
	}
	if was.created <= j.Habits.began {
		g.old++
	}
	if was.created < h.newest {
		g.overtaken++
	}
	j.gone[id] = g
}

// findDeletion returns the revision at which a key was deleted since the disaster, or 0.
func (j *judgement) findDeletion(key string, was version) int64 {
	if at := j.deleted[key]; at > was.created || !j.hasRevisions {
		return at
	}
	return 0
}

func (j *judgement) judgeDeleted() {
	if len(j.gone) == 0 {
		return
	}
	for key, was := range j.Before.keys {
		id, _ := j.groupOf(key, was)
		if g, found := j.gone[id]; found {
			g.had++
			j.gone[id] = g
		}
	}

	for id, g := range j.gone {
		who := clients
		switch {
		case id.others:
			who = g.blameOthers(id.kind, j.WentBack)
		case id.leased && g.unrecorded > 2*few, !id.leased && g.exceedsHabit():
			who = either
		}
		for _, key := range g.keys {
			j.addBlamed(key, who)
		}
	}
}

// exceedsHabit keeps some deleted users from excusing the loss of all. A queue may be emptied, because its oldest keys go first.
func (g goneKeys) exceedsHabit() bool {
	const margin = 10
	isMostGone := 2*len(g.keys) > g.had
	lacksPrecedent := g.overtaken > g.habit.keys || g.unrecorded > few
	lostLongLived := g.overtaken > few && isMostGone && lacksPrecedent
	isWatched := g.habit.active && g.unrecorded == 0
	return lostLongLived || !isWatched && len(g.keys) > margin*g.habit.keys
}

// blameOthers judges keys in a directory in which clients have deleted only other kinds.
func (g goneKeys) blameOthers(in kind, wentBack bool) blame {
	excusedOld := few
	if in.isFlat() {
		excusedOld = 0
	}
	switch {
	case g.unrecorded > few, g.unrecorded > 0 && wentBack:
		return repair
	case g.habit.active && g.old <= excusedOld:
		return clients
	case g.old <= few, g.habit.active && !in.isFlat():
		return either
	}
	return repair
}

func (j *judgement) addBlamed(key string, who blame) {
	if who == clients {
		j.Transient++
		j.count(lab.KeysRoutine, key)
		return
	}
	j.Missing++
	j.count(lab.KeysUnexplained, key)
	if who == either {
		j.Doubtful++
	}
}
