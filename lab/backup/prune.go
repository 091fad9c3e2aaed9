package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Prune deletes old backups of one kind. It keeps all that one of its fields selects,
// those that etcdrill saved before an operation, and those without a readable index.
// It always keeps the newest valid one, which it verifies first. If none is valid, it
// deletes nothing.
type Prune struct {
	Kind  Kind   `yaml:"-"`
	Store string `doc:"store: DIRECTORY, ssh://HOST/PATH or s3://BUCKET/PREFIX?endpoint=URL (default: the cluster's own store)"`
	Retention

	Automatic bool   `doc:"also delete the ones that etcdrill saved before an operation"`
	Identity  string `doc:"file with age secret keys, to verify encrypted snapshots"`
}

func (p *Prune) Valid() error {
	if err := ValidStore(p.Store); err != nil {
		return err
	}
	return p.Retention.Valid()
}

// Retention selects the backups to keep.
type Retention struct {
	Keep   int `min:"0" doc:"keep the last N"`
	Hourly int `min:"0" doc:"keep the last one of each of the last N hours"`
	Daily  int `min:"0" doc:"keep the last one of each of the last N days"`
	Weekly int `min:"0" doc:"keep the last one of each of the last N weeks"`
}

func (p *Retention) Valid() error {
	if p.Keep+p.Hourly+p.Daily+p.Weekly == 0 {
		return lab.KeyErrorf("{keep}, {hourly}, {daily}, {weekly}: expected at least one of them, to say what to keep")
	}
	return nil
}

// bucket is a unit of time. The last backup of each one is kept.
type bucket struct {
	keep int
	name func(t time.Time) string
}

func (p *Retention) buckets() []bucket {
	return []bucket{
		{p.Hourly, func(t time.Time) string { return t.Format("2006-01-02 15") }},
		{p.Daily, func(t time.Time) string { return t.Format("2006-01-02") }},
		{p.Weekly, func(t time.Time) string {
			year, week := t.ISOWeek()
			return fmt.Sprintf("%d week %d", year, week)
		}},
	}
}

// stay tells which backups to keep. saved has their times, the oldest first. Backups
// without a time are kept.
func (p *Retention) stay(saved []time.Time) []bool {
	keep := make([]bool, len(saved))
	left := p.Keep
	for i, t := range slices.Backward(saved) {
		if keep[i] = left > 0 || t.IsZero(); !t.IsZero() { // a file of another tool takes no place of ours
			left--
		}
	}
	for _, b := range p.buckets() {
		seen := map[string]bool{}
		for i, t := range slices.Backward(saved) {
			if name := b.name(t); !t.IsZero() && !seen[name] && len(seen) < b.keep {
				seen[name], keep[i] = true, true
			}
		}
	}
	return keep
}

// choose divides backups into those to keep and those to delete. sound verifies one of
// them.
func (p *Prune) choose(all []Entry, sound func(Entry) error) (stay, gone []Entry, err error) {
	saved := make([]time.Time, len(all))
	for i, e := range all {
		if e.Backup != nil {
			saved[i] = e.Backup.Time.UTC()
		}
	}
	keep := p.stay(saved)
	for i, e := range all {
		keep[i] = keep[i] || e.Backup != nil && e.Backup.Before != "" && !p.Automatic
	}
	if !slices.Contains(keep, false) {
		return all, nil, nil
	}
	var why error
	found := false
	for i, e := range slices.Backward(all) {
		if err := sound(e); err != nil {
			why = errors.Join(err, why)
			continue
		}
		keep[i], found = true, true
		break
	}
	if !found {
		return nil, nil, fmt.Errorf("nothing is deleted, because no %s is valid: %w", p.Kind, why)
	}
	for i, e := range all {
		if keep[i] {
			stay = append(stay, e)
		} else {
			gone = append(gone, e)
		}
	}
	return stay, gone, nil
}

// Do deletes the backups, or with dry only lists them.
func (p *Prune) Do(ctx context.Context, e *lab.Env, dry bool) (stay, gone []Entry, err error) {
	store, err := OpenStore(e, p.Store)
	if err != nil {
		return nil, nil, err
	}
	all, err := store.List(ctx, p.Kind)
	if err != nil {
		return nil, nil, err
	}
	stay, out, err := p.choose(all, func(e Entry) error { return e.Verify(ctx, p.Identity) })
	if err != nil || dry {
		return stay, out, err
	}
	gone, err = store.removeAll(ctx, out)
	return stay, gone, err
}

// PruneAfter deletes the predecessors of a snapshot that was just saved and verified, so it needs no secret key. These
// have its cluster and its label, and no higher revision: a cluster that has lost its data keeps its ID.
func (p *Retention) PruneAfter(ctx context.Context, store Store, saved *Backup) (gone []Entry, err error) {
	all, err := store.List(ctx, OfData)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(e Entry) bool {
		return e.Problem != nil || e.Backup.Cluster != saved.Cluster || e.Backup.Label != saved.Label || e.Backup.revision() > saved.revision()
	})
	_, out, err := (&Prune{Kind: OfData, Retention: *p}).choose(all, func(e Entry) error {
		if e.Backup.ID != saved.ID {
			return fmt.Errorf("%s is not the one that was just saved", e.Name)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return store.removeAll(ctx, out)
}

// removeAll deletes backups. It continues after those that are locked, and then returns an error that matches ErrLocked.
func (s Store) removeAll(ctx context.Context, all []Entry) (gone []Entry, err error) {
	var locked error
	for _, e := range all {
		switch err := s.Remove(ctx, e); {
		case errors.Is(err, ErrLocked):
			locked = cmp.Or(locked, err)
		case err != nil:
			return gone, err
		default:
			gone = append(gone, e)
		}
	}
	if locked != nil {
		return gone, fmt.Errorf("%d of %d can't be deleted yet, such as %w. Prune again after the lock has ended", len(all)-len(gone), len(all), locked)
	}
	return gone, nil
}
