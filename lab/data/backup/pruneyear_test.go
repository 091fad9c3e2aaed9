package backup

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// A year simulates the nightly jobs of three clusters that share a store. Two of them are twins, with the same
// cluster ID, address and first key. Its checks use only what really happened to the clusters, never a sample.
type year struct {
	random *rand.Rand
	rule   Retention
	prune  pruner
	jobs   []*nightlyJob
	store  []Entry
	today  int
}

type pruner func(rule Retention, store []Entry, saved Entry) (choice, error)

type nightlyJob struct {
	*modelCluster
	contents map[string]*modelCluster // of its stored snapshots, by name
	newest   *modelCluster
	saved    int // how often

	failsUntil, clockWrongUntil int
	clockError                  int // in days

	deletions []massDeletion
	lossesAt  []int // the value of saved at each mass deletion and restore

	restores, wrongClocks, heldAtRestores int
}

type massDeletion struct {
	day     int
	keys    []string // those that the last snapshot had
	wasSeen bool     // a snapshot was saved since
}

func newYear(seed uint64, prune pruner) *year {
	y := &year{random: rand.New(rand.NewPCG(seed, 121)), prune: prune}
	rules := []Retention{{Keep: 1}, {Keep: 3}, {Daily: 7}, {Hourly: 2, Daily: 2, Weekly: 3}}
	y.rule = rules[y.random.IntN(len(rules))]
	first := newModelCluster("twin", 1)
	for i := range 3 {
		job := &nightlyJob{modelCluster: first.clone(), contents: map[string]*modelCluster{}}
		job.fill(fmt.Sprintf("settings/of-%d/", i), 5+y.random.IntN(5))
		y.jobs = append(y.jobs, job)
	}
	y.jobs[2].id = "single"
	return y
}

func (y *year) chance(percent float64) bool { return y.random.Float64()*100 < percent }

func (y *year) run() error {
	for y.today = range 365 {
		for i, job := range y.jobs {
			y.work(job)
			if err := y.runJob(job); err != nil {
				return fmt.Errorf("day %d, cluster %d, rule %+v: %w", y.today, i, y.rule, err)
			}
		}
		for i, job := range y.jobs {
			if err := y.check(job); err != nil {
				return fmt.Errorf("day %d, cluster %d, rule %+v: %w", y.today, i, y.rule, err)
			}
		}
	}
	return nil
}

// work is a day in the life of a cluster.
func (y *year) work(job *nightlyJob) {
	if len(job.keys) < 60 {
		job.fill(fmt.Sprintf("apps/%d/", y.random.Uint32()), 10+y.random.IntN(20))
	}
	for range y.random.IntN(20) {
		job.put("counter", fmt.Sprint(y.random.Uint32()))
	}
	if job.newest == nil {
		return
	}
	switch {
	case y.chance(2):
		y.deleteMany(job)
	case y.chance(0.5):
		y.restore(job)
	}
}

// deleteMany deletes an application's prefix, or between a fifth and nine tenths of all keys.
func (y *year) deleteMany(job *nightlyJob) {
	names := slices.Sorted(maps.Keys(job.keys))
	percent := 20 + 70*y.random.Float64()
	victim := names[y.random.IntN(len(names))]
	prefix := victim[:strings.LastIndex(victim, "/")+1]
	isPrefix := y.chance(50) && strings.HasPrefix(prefix, "apps/")
	deleted := job.deleteIf(func(key string) bool {
		if isPrefix {
			return strings.HasPrefix(key, prefix)
		}
		return !strings.HasPrefix(key, "settings/") && y.chance(percent)
	})

	last := job.newest
	deleted = slices.DeleteFunc(deleted, func(key string) bool { return last.keys[key].Key == nil })
	job.lossesAt = append(job.lossesAt, job.saved)
	if 10*len(deleted) >= len(last.keys) || isPrefix && len(deleted) >= 10 {
		job.deletions = append(job.deletions, massDeletion{day: y.today, keys: deleted})
	}
}

func (y *year) restore(job *nightlyJob) {
	names := slices.Sorted(maps.Keys(job.contents))
	from := job.contents[names[y.random.IntN(len(names))]]
	if y.chance(50) {
		job.replaceByRestore(from)
	} else { // by etcdutl, with the same configuration
		job.keys = maps.Clone(from.keys)
		job.revision = from.revision
	}
	job.deletions = slices.DeleteFunc(job.deletions, func(d massDeletion) bool { return !d.wasSeen })

	job.restores++
	job.heldAtRestores += y.countRecentLosses(job)
	job.lossesAt = append(job.lossesAt, job.saved)
}

func (y *year) runJob(job *nightlyJob) error {
	if y.chance(0.5) {
		job.failsUntil = y.today + y.random.IntN(60)
	}
	if y.today < job.failsUntil || y.chance(5) {
		return nil
	}
	if y.today >= job.clockWrongUntil {
		job.clockError = 0
	}
	if job.clockError == 0 && y.chance(0.5) {
		job.clockError = []int{-20_000, -400, -40, 40, 400, 4000}[y.random.IntN(6)]
		job.clockWrongUntil = y.today + 1 + y.random.IntN(40)
		job.wrongClocks++
	}

	saved := job.save(time.Date(2026, 1, 1+y.today+job.clockError, 3, 0, 0, 0, time.UTC))
	job.newest = job.clone()
	job.contents[saved.Name] = job.newest
	job.saved++
	for i := range job.deletions {
		job.deletions[i].wasSeen = true
	}

	y.store = append(y.store, saved)
	chosen, err := y.prune(y.rule, y.store, saved)
	y.store = slices.DeleteFunc(y.store, chosen.deletes)
	for i, e := range y.store {
		if h, isHeld := chosen.holds[e.Name]; isHeld {
			y.store[i].Hold = &h
		}
	}
	for _, job := range y.jobs {
		maps.DeleteFunc(job.contents, func(name string, _ *modelCluster) bool { return chosen.gone[name] })
	}
	return err
}

func (y *year) ruleSize() int { return y.rule.Keep + y.rule.Hourly + y.rule.Daily + y.rule.Weekly }

// countRecentLosses counts those for which a snapshot may still be held.
func (y *year) countRecentLosses(job *nightlyJob) (n int) {
	ruleDays := max(y.rule.Keep, y.rule.Daily, 7*y.rule.Weekly)
	for _, at := range job.lossesAt {
		if job.saved-at <= ruleDays+holdDays+2 {
			n++
		}
	}
	return n
}

func (y *year) check(job *nightlyJob) error {
	stored := slices.Collect(maps.Values(job.contents))
	if job.newest != nil && !slices.Contains(stored, job.newest) {
		// If the revision and the clock have both gone back, nothing shows which snapshot is the newest.
		allKeys := massDeletion{keys: slices.Collect(maps.Keys(job.newest.keys))}
		if job.wrongClocks == 0 || !slices.ContainsFunc(stored, allKeys.isUndoneBy) {
			return errors.New("its newest snapshot is gone")
		}
	}

	job.deletions = slices.DeleteFunc(job.deletions, func(d massDeletion) bool { return y.today > d.day+30 })
	for _, d := range job.deletions {
		if !slices.ContainsFunc(stored, d.isUndoneBy) {
			return fmt.Errorf("the deletion of day %d can't be undone", d.day)
		}
	}

	// The cluster from before a restore may live on elsewhere, and dates that go back may be those of a restore. So each of these
	// events may leave a rule's worth of snapshots for good, and may cause one hold a day.
	most := y.ruleSize() + y.countRecentLosses(job)
	if doubts := job.restores + job.wrongClocks; doubts > 0 {
		most = y.ruleSize()*(1+doubts) + job.heldAtRestores + Hold{}.daysLeft()
	}
	if len(stored) > most {
		return fmt.Errorf("it has %d snapshots, and needs at most %d", len(stored), most)
	}
	return nil
}

func (d massDeletion) isUndoneBy(snapshot *modelCluster) bool {
	return !slices.ContainsFunc(d.keys, func(key string) bool { return snapshot.keys[key].Key == nil })
}

func pruneAfterSave(rule Retention, store []Entry, saved Entry) (choice, error) {
	return rule.chooseAfter(store, saved.Backup)
}

func pruneWholeStore(rule Retention, store []Entry, _ Entry) (choice, error) {
	return (&Prune{Retention: rule}).choose(store, acceptAll)
}

// TestAYearOfPruningLosesNothing runs 1,000 seeds with ALL=1.
func TestAYearOfPruningLosesNothing(t *testing.T) {
	t.Parallel()
	seeds := uint64(4)
	if os.Getenv("ALL") != "" {
		seeds = 1000
	}
	for n := range seeds {
		seed := testenv.Seed() + n
		prune := []pruner{pruneAfterSave, pruneWholeStore}[seed%2]
		if err := newYear(seed, prune).run(); err != nil {
			t.Errorf("seed %d: %s", seed, err)
		}
	}
}

func TestAYearCatchesWrongPruning(t *testing.T) {
	t.Parallel()
	byRuleAlone := func(rule Retention, l line) choice {
		c := newChoice(l)
		for i, keep := range rule.selectByRule(l) {
			c.gone[l[i].Name] = !keep
		}
		return c
	}
	for want, prune := range map[string]pruner{
		"its newest snapshot is gone": func(rule Retention, store []Entry, saved Entry) (choice, error) {
			isUnrelated := func(e Entry) bool {
				return e.Backup.Cluster != saved.Backup.Cluster || e.Backup.revision() > saved.Backup.revision()
			}
			return byRuleAlone(rule, slices.DeleteFunc(slices.Clone(store), isUnrelated)), nil
		},
		"can't be undone": func(rule Retention, store []Entry, saved Entry) (choice, error) {
			return byRuleAlone(rule, newLineage(store).lineTo(saved)), nil
		},
		"needs at most": func(Retention, []Entry, Entry) (choice, error) { return choice{}, nil },
	} {
		isCaught := slices.ContainsFunc([]uint64{1, 2, 3, 4, 5}, func(seed uint64) bool {
			err := newYear(seed, prune).run()
			return err != nil && strings.Contains(err.Error(), want)
		})
		if !isCaught {
			t.Errorf("no seed says: %s", want)
		}
	}
}
