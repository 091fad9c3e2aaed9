package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

// removal is the only way in which backups leave a store.
type removal struct {
	store  Store
	choose func(context.Context) (choice, error)

	chosen              choice
	kept, planned, gone []Entry
}

// A choice says which backups are to leave a store. Its maps have their names.
type choice struct {
	all    []Entry
	judged map[string]bool // a retention rule was applied to them
	gone   map[string]bool
	holds  map[string]Hold
	notes  []string
}

func newChoice(all []Entry) choice {
	return choice{all: all, judged: map[string]bool{}, gone: map[string]bool{}, holds: map[string]Hold{}}
}

// add follows a selection for those backups of some lines for which applies is true.
func (c choice) add(s selection, lines []line, applies func(Entry) bool) {
	for _, e := range slices.Concat(lines...) {
		if !applies(e) {
			continue
		}
		c.judged[e.Name] = true
		if h, isHeld := s.holds[e.Name]; isHeld {
			c.holds[e.Name] = h
		}
		if !s.keeps(e) {
			c.gone[e.Name] = true
		}
	}
}

func (c choice) deletes(e Entry) bool { return c.gone[e.Name] }

func (r *removal) describe(gone []Entry) Pruned {
	p := Pruned{Kept: r.kept, Gone: gone, Notes: r.chosen.notes}
	for _, e := range r.kept {
		if h, isHeld := r.chosen.holds[e.Name]; isHeld {
			p.Notes = append(p.Notes, fmt.Sprintf("%s is %s", e.Name, h))
		}
	}
	return p
}

// Delete deletes the backup of a name from a store, and returns it. See OpenStore and Store.Find.
func Delete(ctx context.Context, e *lab.Env, ref string, kind Kind, name string) (Entry, error) {
	store, err := OpenStore(e, ref)
	if err != nil {
		return Entry{}, err
	}
	r := &removal{store: store, choose: func(ctx context.Context) (choice, error) {
		found, err := store.Find(ctx, kind, name)
		return choice{all: []Entry{found}, gone: map[string]bool{found.Name: true}}, err
	}}

	if err := gate.PassToStore(ctx, e, store.Dir, r); err != nil {
		return Entry{}, err
	}
	if len(r.gone) == 0 {
		return Entry{}, lab.Failf("an unfinished operation restores %s. End it first, with `%s` or `%s`",
			r.kept[0].Name, lab.StepCommand("resume"), lab.StepCommand("rollback"))
	}
	return r.gone[0], nil
}

// Plan spares the backup that an unfinished operation restores.
func (r *removal) Plan(ctx context.Context, e *lab.Env) (gate.Plan, error) {
	needed, err := findNeeded(e)
	if err != nil {
		return gate.Plan{}, err
	}
	if r.chosen, err = r.choose(ctx); err != nil {
		return gate.Plan{}, err
	}

	plan := gate.Plan{Name: "delete"}
	r.kept = nil
	r.planned = nil
	for _, entry := range r.chosen.all {
		if !r.chosen.deletes(entry) || entry.Name == needed {
			r.kept = append(r.kept, entry)
			continue
		}
		r.planned = append(r.planned, entry)
		plan.Items = append(plan.Items, entry.Name)
	}
	return plan, nil
}

// findNeeded names the source of the cluster's unfinished restore, if the command is about a cluster.
func findNeeded(e *lab.Env) (string, error) {
	if e.HistoryDir() == "" {
		return "", nil
	}
	open, err := operation.Unfinished(e.Cluster)
	if open == nil {
		return "", err
	}
	var restore struct{ File string }
	err = json.Unmarshal(open.Plan, &restore)
	return restore.File, err
}

// Apply continues after backups that are locked, and then returns an error that matches ErrLocked.
func (r *removal) Apply(ctx context.Context, _ gate.Permit) error {
	// The holds come first, because the backups that show their losses may be among those to delete.
	for _, e := range r.kept {
		if h, isHeld := r.chosen.holds[e.Name]; isHeld {
			if err := r.store.writeHold(ctx, e, h); err != nil {
				return err
			}
		}
	}

	var locked error
	for _, e := range r.planned {
		switch err := r.store.removeEntry(ctx, e); {
		case errors.Is(err, ErrLocked):
			locked = cmp.Or(locked, err)
		case err != nil:
			return err
		default:
			r.gone = append(r.gone, e)
		}
	}

	if locked != nil {
		left := len(r.planned) - len(r.gone)
		return fmt.Errorf("%d of %d can't be deleted yet, such as %w. Try again after the lock has ended", left, len(r.planned), locked)
	}
	return nil
}
