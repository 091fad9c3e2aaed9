package operation

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// This file has what a dataGuard does after a stop.

// pendingStop is a stop after which the files have not been seen yet.
type pendingStop struct {
	Step     string // of the operation
	Place    datadir.Place
	Identity datadir.Identity
	Applied  uint64 // the last log entry that its database had
	Copy     string // the data directory on this machine; empty if none was made
	Owner    string // of the files
	// MayServe says that the member may have acknowledged writes after the copy was made.
	MayServe bool
	// Deleted says that the stop has deleted the files, so that those in their place may be only a part.
	Deleted bool
}

// The endings of the files in dataGuard.dir.
const (
	pendingExt = ".stopping" // after the name of a member
	neededExt  = ".needed"   // after the name of a copy whose original was deleted
)

// readPendingStop returns nil for a member without data.
func readPendingStop(ctx context.Context, m *lab.Node) (*pendingStop, error) {
	place, err := datadir.FindPlace(ctx, m)
	if err != nil {
		return nil, err
	}
	files, err := place.ReadFiles(ctx, m)
	if err != nil || !files.WAL || !files.Database {
		return nil, err
	}
	is, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
	if err != nil {
		return nil, err
	}
	return &pendingStop{Place: place, Identity: is[0], Applied: files.Applied}, nil
}

// settleAll ends the stops that an error or the death of etcdrill has left open.
func (g *dataGuard) settleAll(ctx context.Context) error {
	return lab.Each(g.e.Nodes, func(_ int, m *lab.Node) error { return g.settle(ctx, m) })
}

// settle makes sure that a member has its files after a stop. If it still runs, the stop stays pending, because it may be under way.
func (g *dataGuard) settle(ctx context.Context, m *lab.Node) error {
	pending, err := g.readPending(m)
	if pending == nil {
		return err
	}
	process, err := m.Etcd.State(ctx)
	if err == nil && !process.Running {
		// The process ends before the commands that its supervisor runs afterwards. A second stop waits for those.
		err = m.Etcd.Stop(ctx)
	}
	if err != nil {
		return g.refuseUnread(ctx, m, pending, err)
	}
	return g.checkFiles(ctx, m, pending, process.Running)
}

// refuseUnread forgets the stop of a member that needed no copy, because operations must get past a host that has died.
func (g *dataGuard) refuseUnread(ctx context.Context, m *lab.Node, pending *pendingStop, cause error) error {
	unread := fmt.Errorf("can't tell whether the stop of %s has left its data: %w", m.Name, cause)
	if pending.Copy != "" || ctx.Err() != nil {
		return unread
	}
	g.e.Note("", "%s", unread)
	return os.Remove(g.pendingFile(m))
}

// dropOutdated forgets the stops of other steps than the one that has begun. Another machine has gone on from those, and may have
// moved the data on purpose.
func (g *dataGuard) dropOutdated(s State) error {
	return lab.Each(g.e.Nodes, func(_ int, m *lab.Node) error {
		pending, err := g.readPending(m)
		if pending == nil || pending.Step == s.Begun {
			return err
		}
		return errors.Join(g.markNeeded(pending), os.Remove(g.pendingFile(m)))
	})
}

func (g *dataGuard) checkFiles(ctx context.Context, m *lab.Node, pending *pendingStop, runs bool) error {
	now, err := readPendingStop(ctx, m)
	switch {
	case err != nil:
		return g.refuseUnread(ctx, m, pending, err)
	case pending.isHeldBy(now) && runs:
		return nil
	case pending.isHeldBy(now) && !pending.Deleted:
		return g.release(ctx, m)
	case runs:
		return errors.Join(lab.Failf("%s has lost its data in a stop, and was started without it", m.Name), g.markNeeded(pending))
	}
	return g.putBack(ctx, m, pending, now)
}

// isHeldBy tells that the files that are there now have all that the member had before its stop.
func (p *pendingStop) isHeldBy(now *pendingStop) bool {
	return now != nil && now.Identity == p.Identity && now.Applied >= p.Applied
}

// putBack prefers the pinned files, because only those have the writes between the copy and the stop.
func (g *dataGuard) putBack(ctx context.Context, m *lab.Node, pending, now *pendingStop) error {
	hasOtherData := now != nil && now.Identity.IsKnown() && now.Applied > 0 && !pending.Deleted
	if hasOtherData {
		return errors.Join(lab.Failf("%s has lost its data in a stop, and has other data now", m.Name), g.markNeeded(pending))
	}
	pending.Deleted = true
	if err := errors.Join(g.markNeeded(pending), g.writePending(m, pending)); err != nil {
		return err
	}
	ctx, end := g.beginCopy(ctx, m, "put its data back")
	defer end()
	verify := func(unwritten error) error {
		if unwritten != nil {
			return unwritten
		}
		now, err := readPendingStop(ctx, m)
		if err == nil && !pending.isHeldBy(now) {
			err = errors.New("its files were overwritten")
		}
		return err
	}

	from := "the files that etcdrill has held open"
	err := verify(datadir.PutBackPinned(ctx, m))
	switch {
	case err == nil || pending.Copy == "":
	case pending.MayServe:
		err = fmt.Errorf("%w. The copy in %s is not used, because it may lack the last acknowledged writes", err, pending.Copy)
	default:
		from = "the copy in " + pending.Copy
		err = verify(pending.Place.PutBackFiles(ctx, m, pending.Copy, pending.Owner))
	}
	if err != nil {
		return fmt.Errorf("the stop of %s has deleted its data, and that could not be put back: %w", m.Name, err)
	}
	g.e.Note(m.Name, "its stop has deleted its data in %s. etcdrill has put all of it back, from %s. "+
		"Find out what deletes it, because the next stop will do so again", m.Etcd.DataDir, from)
	return g.release(ctx, m)
}

func (g *dataGuard) markNeeded(pending *pendingStop) error {
	if pending.Copy == "" {
		return nil
	}
	return writeLocal(pending.Copy+neededExt, nil)
}

// release forgets a stop.
func (g *dataGuard) release(ctx context.Context, m *lab.Node) error {
	if err := os.Remove(g.pendingFile(m)); err != nil {
		return err
	}
	if err := datadir.Unpin(ctx, m); err != nil {
		g.e.Note(m.Name, "processes named sleep may hold its files open for a day: %s", err)
	}
	return nil
}

// finish cleans up after an operation that has ended. If all is well, it deletes the copies whose originals were never deleted.
func (g *dataGuard) finish(ctx context.Context, isWell bool) (err error) {
	for _, m := range g.e.Nodes {
		if pending, _ := g.readPending(m); pending != nil { // That stop has never happened.
			err = errors.Join(err, g.release(ctx, m))
		}
	}
	files, _ := os.ReadDir(g.dir) // Most operations make no copy.
	for _, file := range files {
		dir := filepath.Join(g.dir, file.Name())
		_, unmarked := os.Stat(dir + neededExt)
		isSpare := isWell && file.IsDir() && errors.Is(unmarked, fs.ErrNotExist)
		switch {
		case isSpare || strings.HasSuffix(dir, ".part"):
			err = errors.Join(err, os.RemoveAll(dir))
		case file.IsDir():
			g.e.Note("", "a copy of the old data stays in %s, until `%s`", dir, g.e.Etcdrill("operations", "--discard"))
		}
	}
	_ = os.Remove(g.dir) // It stays if it has a copy.
	return err
}

func (g *dataGuard) pendingFile(m *lab.Node) string { return filepath.Join(g.dir, m.Name+pendingExt) }

func (g *dataGuard) writePending(m *lab.Node, pending *pendingStop) error {
	data, err := json.Marshal(pending)
	if err != nil {
		return err
	}
	return writeLocal(g.pendingFile(m), data)
}

// readPending returns nil if no stop of a member is pending.
func (g *dataGuard) readPending(m *lab.Node) (*pendingStop, error) {
	data, err := os.ReadFile(g.pendingFile(m))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	pending := new(pendingStop)
	if err == nil {
		err = json.Unmarshal(data, pending)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", g.pendingFile(m), err)
	}
	return pending, nil
}

func writeLocal(file string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return lab.ReplaceFile(file, 0o600, bytes.NewReader(data), true)
}
