package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
)

// Prune deletes old backups of one kind. It applies its rule to each cluster's line of backups, and holds the last one
// before a large loss of keys. It keeps what it can't place in a line, and by default what etcdrill saved before an
// operation. It always keeps the newest valid backup of a line, which it verifies first. If a line has none, it deletes nothing.
type Prune struct {
	Kind  Kind   `yaml:"-"`
	Store string `doc:"store: DIRECTORY, ssh://HOST/PATH or s3://BUCKET/PREFIX?endpoint=URL (default: the cluster's own store)"`
	Retention

	Automatic bool   `doc:"also delete the ones that etcdrill saved before an operation"`
	Identity  string `input:"path" doc:"file with age secret keys, to verify encrypted snapshots"`
}

func (p *Prune) Valid() error {
	if err := ValidStore(p.Store); err != nil {
		return err
	}
	return p.Retention.Valid()
}

// Pruned is what pruning has done, or would do.
type Pruned struct {
	Kept, Gone []Entry
	// Notes explain what stays although the retention rule has no place for it.
	Notes []string
}

// choose divides backups into those to keep and those to delete. sound verifies one of them.
func (p *Prune) choose(all []Entry, sound func(Entry) error) (choice, error) {
	c := newChoice(all)
	own := newLineage(slices.DeleteFunc(slices.Clone(all), Entry.IsAutomatic)).lines()
	c.add(p.selectFrom(own), own, func(Entry) bool { return true })
	lines := own
	if p.Automatic {
		withAutomatic := newLineage(all).lines()
		c.add(p.selectFrom(withAutomatic), withAutomatic, Entry.IsAutomatic)
		lines = slices.Concat(own, withAutomatic)
	}

	for _, l := range lines {
		if !slices.ContainsFunc(l, c.deletes) {
			continue
		}
		valid, err := findNewestValid(l, sound)
		if err != nil {
			return choice{}, fmt.Errorf("nothing is deleted, because no %s is valid: %w", p.Kind, err)
		}
		delete(c.gone, l[valid].Name)
	}
	return c, nil
}

// chooseAfter prunes the line of a snapshot that was just saved, but keeps what another line needs.
func (p *Retention) chooseAfter(all []Entry, saved *Backup) (choice, error) {
	all = slices.DeleteFunc(slices.Clone(all), func(e Entry) bool {
		return e.Problem != nil || e.IsAutomatic() || e.Backup.Label != saved.Label
	})
	i := slices.IndexFunc(all, func(e Entry) bool { return e.Backup.ID == saved.ID && e.hasSample() })
	if i < 0 {
		return choice{}, errors.New("nothing is deleted, because the store doesn't list the new snapshot")
	}

	lineage := newLineage(all)
	own := lineage.lineTo(all[i])
	others := slices.DeleteFunc(lineage.lines(), func(l line) bool { return l.last().Name == own.last().Name })
	c := newChoice(all)
	c.add(p.selectFrom(append(others, own)), []line{own}, func(Entry) bool { return true })
	return c, nil
}

// findNewestValid takes an automatic save only if none of the user's is valid.
func findNewestValid(all []Entry, sound func(Entry) error) (int, error) {
	var problems error
	var automatic, own []int
	for i, e := range slices.Backward(all) {
		if e.IsAutomatic() {
			automatic = append(automatic, i)
		} else {
			own = append(own, i)
		}
	}

	for _, i := range slices.Concat(own, automatic) {
		err := sound(all[i])
		if err == nil {
			return i, nil
		}
		problems = errors.Join(err, problems)
	}
	return 0, problems
}

// Do deletes the backups, or with dry only lists them.
func (p *Prune) Do(ctx context.Context, e *lab.Env, dry bool) (Pruned, error) {
	store, err := OpenStore(e, p.Store)
	if err != nil {
		return Pruned{}, err
	}
	r := &removal{store: store, choose: func(ctx context.Context) (choice, error) {
		all, err := store.List(ctx, p.Kind)
		if err != nil {
			return choice{}, err
		}
		notes := p.addMissingSamples(ctx, all)
		c, err := p.choose(all, func(e Entry) error { return e.Verify(ctx, p.Identity) })
		c.notes = notes
		return c, cmp.Or(ctx.Err(), err)
	}}

	if dry {
		_, err = r.Plan(ctx, e)
		return r.describe(r.planned), err
	}
	err = gate.PassToStore(ctx, e, store.Dir, r)
	return r.describe(r.gone), err
}

// addMissingSamples reads the data of automatic saves, and of backups whose index has no sample because an earlier release
// wrote it. It returns a note for each one that can't be read, and therefore stays.
func (p *Prune) addMissingSamples(ctx context.Context, all []Entry) (notes []string) {
	for _, e := range all {
		isSpared := e.IsAutomatic() && !p.Automatic
		if isSpared || e.Problem != nil || e.hasSample() {
			continue
		}
		if err := e.readMissingSample(ctx, p.Identity); err != nil {
			notes = append(notes, fmt.Sprintf("%s stays, because its data can't be compared with later %ss: %s", e.Name, p.Kind, err))
		}
	}
	return notes
}

func (e Entry) readMissingSample(ctx context.Context, identity string) error {
	file, done, err := e.Open(ctx, identity)
	if err != nil {
		return err
	}
	e.Backup.sample, err = readSample(file, e.Backup.revision(), "")
	return errors.Join(err, done())
}

// PruneAfter deletes the predecessors of a snapshot that was just saved and verified, if they have its label. It reads
// only indexes, so it needs no secret key.
func (p *Retention) PruneAfter(ctx context.Context, e *lab.Env, store Store, saved *Backup) (Pruned, error) {
	r := &removal{store: store, choose: func(ctx context.Context) (choice, error) {
		all, err := store.List(ctx, OfData)
		if err != nil {
			return choice{}, err
		}
		c, err := p.chooseAfter(all, saved)
		c.notes = explainUnrelated(c, saved)
		return c, err
	}}
	err := gate.PassToStore(ctx, e, store.Dir, r)
	return r.describe(r.gone), err
}

// explainUnrelated tells a backup job that its store may grow.
func explainUnrelated(c choice, saved *Backup) []string {
	unrelated := 0
	for _, e := range c.all {
		if e.Backup.Cluster == saved.Cluster && !c.judged[e.Name] {
			unrelated++
		}
	}
	if unrelated == 0 {
		return nil
	}
	return []string{fmt.Sprintf("not pruned: %s with this cluster ID, because nothing shows that the new one continues the same data",
		lab.Counted(unrelated, "snapshot"))}
}
