package gameday

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/gameday/keyspace"
)

// compareData tells whether the cluster is known to have the data that it should.
func (r *Recovered) compareData(ctx context.Context, e *lab.Env, s scene, a *lab.Acceptance) bool {
	evidence := keyspace.Evidence{Before: s.before.keys, Habits: s.habits, Routine: r.Routine,
		Ours: []string{cmp.Or(e.Spec.Target().KeyPrefix, "load/"), lab.OwnPrefix, lab.GameDayPrefix}}
	evidence.PlansEmpty = slices.Contains(r.Accept, emptyCluster)
	after, err := reading{before: &s.before}.read(ctx, e)
	if err == nil {
		evidence.After = after.keys
		err = s.readLogStart(ctx, e, &evidence)
	}
	if err != nil {
		a.NotChecked = append(a.NotChecked, "the keys, which can't be read: "+err.Error())
		return false
	}

	keys := evidence.Judge()
	a.Keys = &keys.KeyComparison
	a.StartedEmpty = keys.StartedEmpty
	if !r.judgeKeys(keys, a) {
		if len(a.Mistakes) > 0 {
			a.Mistakes = append(s.explainMissedRestore(), a.Mistakes...)
		}
		return false
	}
	if !keys.IsRecent && keys.Ownership == keyspace.Own {
		a.Snapshots = s.dateRestored(keys, after, r.snapshotTime())
	}
	a.Survivors = s.findSurvivors(e.Names()[:s.members])
	weighSurvivors(keys, a)
	compareUsers(s.before.users, after.users, a)
	return true
}

// judgeKeys adds the mistakes that an account shows, and returns the result of compareData.
func (r *Recovered) judgeKeys(keys keyspace.Account, a *lab.Acceptance) bool {
	had := lab.Counted(keys.Before, "key")
	mayStartEmpty := slices.Contains(r.Accept, emptyCluster)
	doubts := map[keyspace.Ownership]string{
		keyspace.NothingLasting: "it had no lasting keys",
		keyspace.TooFewBack:     "no key has its former revision, and most keys are not back",
		keyspace.Mixed:          "no key has its former revision, and the snapshot had keys that the cluster is not known to have had",
	}
	switch {
	case keys.StartedEmpty && (mayStartEmpty || keys.Ownership == keyspace.Foreign):
		a.Mistakes = newMistake(emptyCluster, "the cluster started empty. It had %s, and clients have written %s of them again",
			had, lab.FormatCount(keys.Same+keys.Rewritten+keys.Older))
		if mayStartEmpty { // an empty cluster begins at revision 1
			a.Tolerated = append(slices.Clone(a.Tolerated), lab.MistakeRevisionBack)
		}
		return mayStartEmpty
	case keys.Ownership == keyspace.Foreign:
		a.Mistakes = newMistake(foreignData, "the cluster has other data: only %d of its former %s can be recognised", keys.Same, had)
		return false
	case keys.Ownership != keyspace.Own:
		a.NotChecked = append(a.NotChecked, "that this is the cluster's own data, because "+doubts[keys.Ownership])
		return false
	}

	if expiring := keys.Expiring; expiring.Count > 0 {
		a.NotChecked = append(a.NotChecked, fmt.Sprintf(
			"who gave a lease to %s that had none, such as %s. If your applications did, name the prefix with --routine",
			lab.Counted(expiring.Count, "key"), strings.Join(expiring.Examples, ", ")))
	}
	lost := keys.Unexplained
	which := fmt.Sprintf("%s, such as %s", lab.Counted(lost.Count, "key"), strings.Join(lost.Examples, ", "))
	switch {
	case lost.Count == 0:
	case lost.Count == keys.Doubtful && !slices.Contains(r.Accept, keysMissing):
		a.NotChecked = append(a.NotChecked, "who deleted "+which+". If your applications did, name the prefix with --routine")
	default:
		a.Mistakes = newMistake(keysMissing, "neither a restore nor routine deletions explain the loss of %s", which)
	}
	return true
}

func (d *day) findSurvivors(members []string) *lab.Survivors {
	kept := slices.DeleteFunc(slices.Clone(members), func(name string) bool {
		return d.kind.harm.takesData() && slices.Contains(d.victims, name)
	})
	if len(kept) == 0 {
		return nil
	}
	return &lab.Survivors{Members: kept, Majority: 2*len(kept) > len(members)}
}

func weighSurvivors(keys keyspace.Account, a *lab.Acceptance) {
	if a.Survivors == nil || !keys.WentBack {
		return
	}
	a.Survivors.Keys = keys.Newer
	if !a.Survivors.Majority {
		return
	}
	what := "the latest writes"
	if keys.Newer > 0 {
		what += " to " + lab.Counted(keys.Newer, "key")
	}
	a.Mistakes = append(a.Mistakes, a.Survivors.NeedlessLoss(what))
}
