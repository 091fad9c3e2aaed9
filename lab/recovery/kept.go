package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Kept is old data or an old configuration that an operation has kept on a host.
type Kept struct {
	Node string
	Path string
	Data bool             // it is data
	Only []state.OnlyCopy `json:",omitempty"` // what only this data has

	token    string   // of the operation
	clusters []string // ids of the clusters that the operation has worked on
}

// FindKept lists what operations that began at a time or later have kept. If a host can't be
// reached, it returns what the others have beside the error.
func FindKept(ctx context.Context, e *lab.Env, since time.Time) ([]Kept, error) {
	past, err := operation.List(e.Cluster)
	if err != nil {
		return nil, err
	}
	found := make([][]Kept, len(e.Nodes))
	err = lab.Each(e.Nodes, func(i int, m *lab.Node) error {
		var all []Kept
		var earlier []state.OnlyCopy // of the operation before, if this one continues it
		for _, s := range past {
			p, err := readPlan(s)
			if err != nil {
				return err
			}
			only := slices.DeleteFunc(p.only, func(o state.OnlyCopy) bool { return o.Member != m.Name })
			for _, k := range p.kept(m) {
				if k.Data {
					k.Only = slices.Concat(earlier, only)
				}
				if !s.Began.Before(since) {
					all = append(all, k)
				}
			}
			if earlier = nil; s.Name == quorum.SurvivorPart {
				earlier = only // the restore after it replaces the data
			}
		}
		if len(all) == 0 {
			return nil
		}
		var paths []string
		for _, k := range all {
			paths = append(paths, k.Path)
		}
		there, err := control.PathsExist(ctx, m, paths...)
		if err != nil {
			if errors.Is(err, lab.ErrNoHost) {
				return nil
			}
			return err
		}
		for n, k := range all {
			if there[n] {
				found[i] = append(found[i], k)
			}
		}
		return nil
	})
	return slices.Concat(found...), err
}

// Discard deletes the old data and configurations that finished operations have kept. It first calls
// confirm with all of that, and with the writes that only this data has. confirm may be nil. Discard is refused
// while an operation is unfinished, because a rollback may need the data.
func Discard(ctx context.Context, e *lab.Env, confirm func([]Kept) error) error {
	if err := operation.RefuseUnfinished(e.Cluster); err != nil {
		return err
	}
	kept, unreached := FindKept(ctx, e, time.Time{})
	if confirm != nil {
		if err := addOnlyCopies(ctx, e, kept); err != nil {
			return err
		}
		if err := confirm(kept); err != nil {
			return err
		}
	}
	return errors.Join(unreached, lab.Each(e.Nodes, func(_ int, m *lab.Node) error {
		var paths []string
		for _, k := range kept {
			if k.Node == m.Name {
				paths = append(paths, k.Path)
			}
		}
		if len(paths) == 0 {
			return nil
		}
		return control.RemoveData(ctx, e, m, paths...)
	}))
}

// ListDiscarded lists what Discard would delete.
func ListDiscarded(ctx context.Context, e *lab.Env) ([]Kept, error) {
	kept, err := FindKept(ctx, e, time.Time{})
	return kept, errors.Join(err, addOnlyCopies(ctx, e, kept))
}

// addOnlyCopies reads kept data to find the writes that the cluster lacks. Plans can't know all of these,
// because clients write until the members stop.
func addOnlyCopies(ctx context.Context, e *lab.Env, kept []Kept) error {
	past, err := restore.ListRestores(e.Cluster)
	if err != nil {
		return err
	}
	return lab.Each(e.Nodes, func(_ int, m *lab.Node) error {
		for i, k := range kept {
			if k.Node != m.Name || !k.Data {
				continue
			}
			var by *restore.Restore
			if at := slices.IndexFunc(past, func(r *restore.Restore) bool { return r.Decided.Token == k.token }); at >= 0 {
				by = past[at]
			}
			if only := restore.ReadOnlyCopy(ctx, m, k.Path, k.clusters, by, past); only.Any() || only.Unknown != "" {
				kept[i].Only = append(k.Only, state.OnlyCopy{Member: m.Name, OnlyCopy: only, Kept: true})
			}
		}
		return ctx.Err()
	})
}

// planContent is what the plan of any operation says about data that it keeps.
type planContent struct {
	tokens   []string // part of the names of all files that it keeps
	only     []state.OnlyCopy
	clusters []string
}

// kept lists all that the operation may have kept on a host.
func (p planContent) kept(m *lab.Node) (out []Kept) {
	for _, token := range p.tokens {
		was := state.Cluster{Token: token}
		for _, why := range []string{control.Before, control.Undone, control.Left, control.Back} {
			out = append(out, Kept{Node: m.Name, Path: was.DataAside(m, why), Data: true, token: token, clusters: p.clusters}, Kept{Node: m.Name, Path: was.ConfigAside(m, why)})
		}
	}
	return out
}

func readPlan(s operation.State) (out planContent, err error) {
	var plan any
	if err = json.Unmarshal(s.Plan, &plan); err == nil {
		err = out.read(plan)
	}
	if err != nil {
		err = fmt.Errorf("operation %s: %w", s.ID, err)
	}
	return out, err
}

func (p *planContent) read(plan any) error {
	switch plan := plan.(type) {
	case []any:
		for _, x := range plan {
			if err := p.read(x); err != nil {
				return err
			}
		}
	case map[string]any:
		for key, x := range plan {
			if token, ok := x.(string); ok && key == "Token" && token != "" {
				p.tokens = append(p.tokens, token)
			}
			if id, ok := x.(string); ok && key == "Cluster" {
				p.clusters = append(p.clusters, id)
			}
			if _, ok := x.([]any); ok && key == "Only" {
				var only []state.OnlyCopy
				data, err := json.Marshal(x)
				if err == nil {
					err = json.Unmarshal(data, &only)
				}
				if err != nil {
					return err
				}
				p.only = append(p.only, only...)
				continue
			}
			if err := p.read(x); err != nil {
				return err
			}
		}
	}
	return nil
}
