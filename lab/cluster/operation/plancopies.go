package operation

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// Uncopied has the members that need a copy before their stop and can't get one, each with the loss that this risks. See dataGuard.
type Uncopied map[string]string

// AddTo makes a plan give that up.
func (u Uncopied) AddTo(plan *gate.Plan) {
	for _, name := range slices.Sorted(maps.Keys(u)) {
		if !slices.Contains(plan.Loss.Writes, u[name]) {
			plan.Loss.Writes = append(plan.Loss.Writes, u[name])
			plan.Text += "it gives up " + u[name] + "\n"
		}
	}
}

// listConfirmed names the members whose loss somebody has confirmed.
func (u Uncopied) listConfirmed(permit gate.Permit) (names []string) {
	for name, loss := range u {
		if permit.IsConfirmed() && slices.Contains(permit.Plan().Loss.Writes, loss) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// findUncopied foresees which stops of an operation will need a copy.
func findUncopied(ctx context.Context, e *lab.Env, op Operation, steps []Step) Uncopied {
	isOfUse := func(m *lab.Node) bool { return continuesWith(op, m) }
	if !isGuarded(e) || !slices.ContainsFunc(listStopped(steps), isOfUse) {
		return nil
	}
	view := readQuorumView(ctx, e)
	return FindUncopied(ctx, e, listMembers(steps, func(s Step) []*lab.Node {
		stopped := slices.Concat(s.Stops, s.Restarts)
		var names []string
		for _, m := range stopped {
			names = append(names, m.Name)
		}
		losesQuorum := s.Forecast != nil && !s.Forecast.Quorate()
		return slices.DeleteFunc(stopped, func(m *lab.Node) bool {
			isSafe := !losesQuorum && view.keepsQuorum(m, names)
			return isSafe || !isOfUse(m)
		})
	}))
}

// FindUncopied tests whether the data of members could be copied to this machine before they are stopped.
func FindUncopied(ctx context.Context, e *lab.Env, members []*lab.Node) Uncopied {
	if !isGuarded(e) {
		return nil
	}
	uncopied := Uncopied{}
	var needed int64
	for _, m := range members {
		if why := findCopyObstacle(ctx, e, m, &needed); why != "" {
			const loss = "all data of %s if its stop deletes it, because no verified copy can be saved first (%s)"
			uncopied[m.Name] = fmt.Sprintf(loss, m.Name, why)
		}
	}
	return uncopied
}

// findCopyObstacle adds the size of the copy to needed. Its result is part of a confirmation code, so it has no figure.
func findCopyObstacle(ctx context.Context, e *lab.Env, m *lab.Node, needed *int64) string {
	if m.Etcd.DataDir == "" {
		return ""
	}
	ctx, cancel := e.WithTimeout(ctx, copyLimit)
	defer cancel()
	if process, err := m.Etcd.State(ctx); err != nil || !process.Running {
		return "" // A host that doesn't answer can't be stopped either.
	}
	pending, err := readPendingStop(ctx, m)
	if err == nil && pending == nil {
		return ""
	}
	var footprint datadir.Footprint
	if err == nil {
		footprint, err = pending.Place.ReadFootprint(ctx, m)
	}
	if err != nil {
		e.Note(m.Name, "its files can't be read: %s", err)
		return "its files can't be read"
	}

	*needed += footprint.Bytes
	if free, err := lab.ReadFreeSpace(e.HistoryDir()); err == nil && free < *needed {
		return "this machine has too little free space in " + e.HistoryDir()
	}
	e.ExpectData(footprint.Bytes)
	if err := retryFailedCopy(ctx, e, m, pending.Place); err != nil {
		e.Note(m.Name, "its files can't be copied: %s", err)
		return "the last attempt has failed, and so has another one"
	}
	return ""
}

// failureMark exists while the last attempt to copy a member's data has failed.
func failureMark(c *lab.Cluster, m *lab.Node) string {
	return filepath.Join(JournalDir(c), m.Name+".uncopied")
}

// retryFailedCopy tries a copy whose last attempt has failed, because nothing else tells whether the cause is gone.
func retryFailedCopy(ctx context.Context, e *lab.Env, m *lab.Node, place datadir.Place) error {
	mark := failureMark(e.Cluster, m)
	if _, err := os.Stat(mark); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	trial := CopiesDir(e.Cluster, fmt.Sprint(".trial-", os.Getpid()))
	if err := errors.Join(place.SaveFiles(ctx, e, m, filepath.Join(trial, m.Name)), os.RemoveAll(trial)); err != nil {
		return err
	}
	return os.RemoveAll(mark)
}
