package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Discard deletes the old data and configurations that finished operations have kept. It is refused while an
// operation is unfinished, because a rollback may need the data.
type Discard struct {
	// FindMore lists data that something else than an operation has kept. It may be nil.
	FindMore func(context.Context, *lab.Env) []Kept

	kept      []Kept
	local     []string // directories of this machine, see operation.CopiesDir
	unreached error
}

// Plan lists that data, with the writes that only it has.
func (d *Discard) Plan(ctx context.Context, e *lab.Env) (gate.Plan, error) {
	if err := operation.RefuseUnfinished(e.Cluster); err != nil {
		return gate.Plan{}, err
	}
	d.kept, d.unreached = FindKept(ctx, e, time.Time{})
	if len(d.kept) == 0 && d.unreached != nil {
		return gate.Plan{}, d.unreached
	}
	if err := addOnlyCopies(ctx, e, d.kept); err != nil {
		return gate.Plan{}, err
	}
	if err := d.addLostCluster(ctx, e); err != nil {
		return gate.Plan{}, err
	}

	if d.FindMore != nil {
		d.kept = append(d.kept, d.FindMore(ctx, e)...)
	}

	for _, name := range listWithoutHost(ctx, e) {
		e.Note("", "%s is out of reach, so any old data stays there until a later discard", name)
	}
	if err := d.findLocal(e); err != nil {
		return gate.Plan{}, err
	}
	if len(d.kept)+len(d.local) == 0 {
		e.Note("", "found no old data to delete")
		return gate.Plan{Name: "discard"}, nil
	}

	plan := gate.Plan{Name: "discard", Steps: []string{"delete the old data"}}
	for _, k := range d.kept {
		place := k.Path + " on " + k.Node
		plan.Items = append(plan.Items, place)
		plan.Text += "delete " + place
		for _, only := range k.Only {
			plan.Loss.Writes = append(plan.Loss.Writes, fmt.Sprintf("%s: %s", place, only))
			plan.Text += ": " + only.String()
		}
		plan.Text += "\n"
	}
	for _, dir := range d.local {
		place := dir + " on this machine"
		plan.Items = append(plan.Items, place)
		plan.Loss.Writes = append(plan.Loss.Writes, "any writes that are only in "+place)
		plan.Text += "delete " + place + ": it may have writes that the cluster lacks\n"
	}
	slices.Sort(plan.Items)
	return plan, nil
}

// findLocal finds the copies on this machine. Operations keep those only if the originals may be gone.
func (d *Discard) findLocal(e *lab.Env) error {
	past, err := operation.List(e.Cluster)
	d.local = nil
	for _, s := range past {
		if len(operation.ListLocalCopies(e.Cluster, s)) > 0 {
			d.local = append(d.local, operation.CopiesDir(e.Cluster, s.ID))
		}
	}
	return err
}

// listWithoutHost names the members that FindKept passes over, such as one whose Pod is pending.
func listWithoutHost(ctx context.Context, e *lab.Env) (names []string) {
	for _, m := range e.Nodes {
		if _, err := control.PathsExist(ctx, m, m.Etcd.DataDir); errors.Is(err, lab.ErrNoHost) {
			names = append(names, m.Name)
		}
	}
	return names
}

// addLostCluster marks all old data as a possible only copy unless the cluster serves: what it had may be gone since.
func (d *Discard) addLostCluster(ctx context.Context, e *lab.Env) error {
	if etcd.ServesNow(ctx, e.Cluster) == nil {
		return nil
	}
	for i, k := range d.kept {
		if k.Data {
			unknown := datadir.OnlyCopy{Unknown: "the cluster is not serving"}
			d.kept[i].Only = append(k.Only, state.OnlyCopy{Member: k.Node, OnlyCopy: unknown, Kept: true})
		}
	}
	return ctx.Err()
}

// Apply deletes what Plan has listed. If a host could not be reached, that is an error after the others are done.
func (d *Discard) Apply(ctx context.Context, permit gate.Permit) error {
	e := permit.Env()
	for _, dir := range d.local {
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
	return errors.Join(d.unreached, lab.Each(e.Nodes, func(_ int, m *lab.Node) error {
		var paths []string
		for _, k := range d.kept {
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
