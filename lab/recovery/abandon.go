package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/data/salvage"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// Abandon gives up on an operation that can be neither resumed nor rolled back. It deletes nothing, and starts no member.
type Abandon struct {
	Access gate.Access

	state operation.State
}

// Plan says where the data is.
func (a *Abandon) Plan(ctx context.Context, e *lab.Env) (gate.Plan, error) {
	open, err := operation.Unfinished(e.Cluster)
	if err != nil {
		return gate.Plan{}, err
	}
	if open == nil {
		return gate.Plan{}, lab.Failf("%s has no unfinished operation", e.Title())
	}
	a.state = *open
	text := fmt.Sprintf("abandon %s\nNothing is undone or deleted, and stopped members stay stopped. It can't be resumed or rolled back "+
		"afterwards.\n", a.state)
	return gate.Plan{Name: "abandon", Steps: []string{a.state.ID}, Access: a.Access, Text: text}, ctx.Err()
}

// Apply first makes a snapshot on this machine of each copy, as far as it can. So `recover` can offer them, and none ends with
// etcdrill's directory on a host.
func (a *Abandon) Apply(ctx context.Context, permit gate.Permit) error {
	e := permit.Env()
	copies, _ := operation.FindCopies(ctx, e.Cluster, a.state) // DescribeCopies names the hosts that can't be read.
	for _, found := range copies {
		if err := a.saveHere(ctx, e, found); err != nil {
			e.Note("", "no snapshot could be saved of %s: %s", found, err)
		}
	}
	if err := operation.GiveUp(ctx, permit, a.state); err != nil {
		return err
	}
	e.Note("", "%s is abandoned, and the cluster may be half changed.\n%s\nTo see what the cluster needs now:\n  %s",
		a.state.ID, operation.DescribeCopies(ctx, e.Cluster, a.state), e.Etcdrill("recover"))
	return nil
}

// saveLimit is how long one snapshot may take, before lab.Cluster.Timeout adds time for the size of the data.
const saveLimit = 10 * time.Minute

func (a *Abandon) saveHere(ctx context.Context, e *lab.Env, found operation.Copy) error {
	ctx, cancel := e.WithTimeout(ctx, saveLimit)
	defer cancel()
	switch isHere := found.Node == ""; {
	case isHere && !found.IsSnapshot():
		return salvageCopy(ctx, found.Path)
	case !isHere && found.IsSnapshot():
		return fetchSnapshot(ctx, e, found, operation.CopiesDir(e.Cluster, a.state.ID))
	}
	return nil
}

func salvageCopy(ctx context.Context, dir string) error {
	files, err := salvage.Open(ctx, []string{dir}, salvage.Options{})
	if err != nil {
		return err
	}
	_, err = files.Save(ctx, dir+operation.SnapshotExt, 0)
	return errors.Join(err, files.Close())
}

func fetchSnapshot(ctx context.Context, e *lab.Env, found operation.Copy, dir string) error {
	to := filepath.Join(dir, path.Base(found.Path))
	if _, err := os.Stat(to); err == nil {
		return nil // Several hosts have the same one.
	}
	m, err := e.Node(found.Node)
	if err != nil {
		return err
	}
	file, err := backup.Fetch(ctx, m.Host, found.Path, dir)
	if err != nil {
		return err
	}
	if _, _, err := datadir.VerifyFile(found.Path, file); err != nil {
		return errors.Join(err, os.Remove(file))
	}
	return os.Rename(file, to)
}
