package restore

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// Source is where the data of a restore comes from.
type Source string

const (
	fromFile     Source = "file" // of this machine
	fromStore    Source = "store"
	fromHost     Source = "host"     // a file on the node From
	fromSurvivor Source = "survivor" // the whole log of a member without a quorum; it stays on the hosts
	fromSwitch   Source = "switch"   // a cluster whose writes were stopped first, so that none is lost
	fromSalvage  Source = "salvage"  // the files of members that can't start, and File if it is given
	fromMoment   Source = "moment"   // the same files, up to Until
)

func (r *Restore) source() Source {
	switch {
	case r.Source != "":
		return r.Source
	case r.Salvage:
		return fromSalvage
	case r.Until != "":
		return fromMoment
	}
	return r.findFile()
}

// findFile says where File is.
func (r *Restore) findFile() Source {
	if r.From != "" {
		return fromHost
	}
	if _, err := os.Stat(r.File); errors.Is(err, fs.ErrNotExist) {
		return fromStore
	}
	return fromFile
}

func (r *Restore) isSalvaged() bool { return r.source() == fromSalvage || r.source() == fromMoment }

// ContinuesWith implements operation.Replacing. A snapshot that is made of the members' files is on all targets before any stops,
// so only a single target has the last copy.
func (r *Restore) ContinuesWith(m *lab.Node) bool {
	if r.source() == fromSurvivor {
		return m.Name == r.From
	}
	isOfHost := r.isSalvaged() || r.source() == fromHost
	return isOfHost && slices.Equal(plan.Targets(r.Decided.Nodes), []string{m.Name})
}

// withSnapshot calls do with the snapshot that is restored, as a file of this machine.
func (r *Restore) withSnapshot(ctx context.Context, e *lab.Env, do func(file string) error) error {
	switch {
	case !r.isSalvaged():
		return r.withFile(ctx, e, do)
	case r.File == "", r.isDataDir():
		return r.withSalvaged(ctx, e, "", do)
	}
	return r.withFile(ctx, e, func(file string) error { return r.withSalvaged(ctx, e, file, do) })
}

// readSource verifies the snapshot, and puts its content into the plan.
func (r *Restore) readSource(ctx context.Context, e *lab.Env) (db *datadir.Database, err error) {
	if r.source() == fromSurvivor {
		if r.summary == nil {
			return nil, errors.New("the survivor's data has not been saved")
		}
		r.Decided.Content = newContent(*r.summary)
		e.ExpectData(r.summary.Size)
		return r.summary.Database, nil
	}

	err = r.withSnapshot(ctx, e, func(file string) (err error) {
		e.ExpectFile(file)
		r.Decided.Content, db, err = readContent(r.File, file, r.Copy && !r.isSalvaged())
		if err != nil {
			return err
		}
		return r.checkSecrets(ctx, e, file, db)
	})
	return db, err
}
