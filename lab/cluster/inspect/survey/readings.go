package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// readings has what was read from a member's host. Each is nil until its read has worked, and is then not read again.
type readings struct {
	identity *datadir.Identity
	files    *datadir.DataFiles
	log      *datadir.Log
	members  *[]etcd.Listed // in its database
	said     *cause.Cause   // by its messages alone
	values   *datadir.StoredKeys

	changes map[changeRange][]datadir.StoredChange
	only    map[string]datadir.OnlyCopy // by the member that it was compared with
}

// changeRange is the last changes up to a revision.
type changeRange struct {
	upTo int64
	most int
}

func once[T any](kept **T, read func() (T, error)) (T, error) {
	if *kept != nil {
		return **kept, nil
	}
	value, err := read()
	if err == nil {
		*kept = &value
	}
	return value, err
}

func onceFor[K comparable, T any](kept *map[K]T, key K, read func() (T, error)) (T, error) {
	if value, isRead := (*kept)[key]; isRead {
		return value, nil
	}
	if *kept == nil {
		*kept = map[K]T{}
	}
	value, err := read()
	if err == nil {
		(*kept)[key] = value
	}
	return value, err
}

// NoteGap records why something about the member could not be read. err may be nil.
func (r *Record) NoteGap(err error) {
	if err != nil && r.Gap == "" {
		r.Gap, _, _ = strings.Cut(err.Error(), "\n")
	}
}

// SetSaid sets the Cause that the member's messages give.
func (r *Record) SetSaid(said cause.Cause) {
	r.Cause = said
	r.read.said = &said
}

// ReadIdentity sets Identity, and the IDs of a member that has not told them.
func (r *Record) ReadIdentity(ctx context.Context, m *lab.Node) (err error) {
	r.Identity, err = once(&r.read.identity, func() (datadir.Identity, error) {
		ids, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
		return cmp.Or(ids...), err
	})
	if r.Member == "" {
		r.Member = r.Identity.Member
		r.Cluster = r.Identity.Cluster
	}
	return err
}

// ReadFreeSpace sets Free and Size. It doesn't fail: what can't be read stays unknown.
func (r *Record) ReadFreeSpace(ctx context.Context, m *lab.Node) {
	r.Free, r.Size, _ = etcd.FreeSpace(ctx, m.Host, m.Etcd.DataDir)
}

// ReadStored sets Stored. It reads only a few pages.
func (r *Record) ReadStored(ctx context.Context, m *lab.Node) (err error) {
	r.Stored, err = once(&r.read.files, func() (datadir.DataFiles, error) {
		files, isBad, err := datadir.ReadOnBadDisk(func() (datadir.DataFiles, error) { return datadir.ReadDataFiles(ctx, m) })
		if !isBad {
			return files, err
		}
		files.Damage = err.Error()
		files.Database = true
		return files, nil
	})
	return err
}

// ReadStoredMembers returns the member list in its database.
func (r *Record) ReadStoredMembers(ctx context.Context, m *lab.Node) ([]etcd.Listed, error) {
	return once(&r.read.members, func() ([]etcd.Listed, error) {
		if members := r.Stored.Members(); !r.Runs() && len(members) > 0 {
			return members, nil
		}
		return datadir.DatabaseMembers(ctx, m)
	})
}

// CompleteMembers sets Members from its database, unless the member has told them. One that is blank or damaged is no error.
func (r *Record) CompleteMembers(ctx context.Context, m *lab.Node) (err error) {
	if len(r.Members) == 0 {
		r.Members, err = r.ReadStoredMembers(ctx, m)
	}
	if len(r.Stored.PeerURLs) == 0 || r.isDamage(err) {
		return nil
	}
	return err
}

// isDamage tells that a read has failed because of the database, and not because of its host.
func (r *Record) isDamage(err error) bool { return r.Stored.Damage != "" || datadir.IsDamage(err) }

// ReadFiles sets Stored. For a stopped member it also sets Data and Log, and lets the files correct the Cause that its messages have given.
func (r *Record) ReadFiles(ctx context.Context, m *lab.Node) error {
	if err := r.ReadStored(ctx, m); err != nil || r.Runs() {
		return err
	}
	r.Data = Missing
	if r.Stored.HasData() {
		r.Data = Present
	}
	err := r.readLog(ctx, m)
	if err == nil && r.Stored.IsBehind(r.Log) {
		err = r.rereadDatabase(ctx, m)
	}
	r.Cause = cause.Explain(r.Stored, r.Log, r.Cause)
	return err
}

// rereadDatabase is for a database that seems older than the log, as it also does if the member has run between the two reads.
// If the member has run yet again, the database is now ahead, and the log is the outdated read.
func (r *Record) rereadDatabase(ctx context.Context, m *lab.Node) error {
	r.read.files = nil
	if err := r.ReadStored(ctx, m); err != nil || !r.Stored.IsAhead(r.Log) {
		return err
	}
	r.read.log = nil
	return r.readLog(ctx, m)
}

// readLog leaves a log empty that is damaged or missing. One that could not be read is an error.
func (r *Record) readLog(ctx context.Context, m *lab.Node) (err error) {
	if !r.Stored.WAL {
		return nil
	}
	r.Log, err = once(&r.read.log, func() (datadir.Log, error) {
		read := r.Stored.ReadStoppedLog
		if r.Runs() {
			read = r.Stored.ReadLog
		}
		log, isBad, err := datadir.ReadOnBadDisk(func() (datadir.Log, error) { return read(ctx, m) })
		switch {
		case err == nil:
			return log, nil
		case errors.Is(err, datadir.ErrUnread) && !isBad:
			return datadir.Log{}, fmt.Errorf("log of %s: %w", m.Name, err)
		}
		return datadir.Log{Damaged: errors.Is(err, datadir.ErrDamagedWAL)}, nil
	})
	return err
}

// readChanges may return only some of them. A database that is known to be damaged leaves no gap.
func (r *Record) readChanges(ctx context.Context, m *lab.Node, upTo int64, most int) []datadir.StoredChange {
	changes, err := onceFor(&r.read.changes, changeRange{upTo, most}, func() ([]datadir.StoredChange, error) {
		return datadir.ReadChanges(ctx, m, upTo, most)
	})
	isThere := r.Stored.Database || r.Data == Present && r.Answer.Serves() // The files of one that serves may not have been listed.
	if isThere && !r.isDamage(err) {
		r.NoteGap(err)
	}
	return changes
}

// ReadOnlyCopy finds out from its files what the member has that one which serves never had.
func (r *Record) ReadOnlyCopy(ctx context.Context, c *lab.Cluster, m, serving *lab.Node) (datadir.OnlyCopy, error) {
	return onceFor(&r.read.only, serving.Name, func() (only datadir.OnlyCopy, err error) {
		err = retry(func() (err error) {
			only, err = datadir.FindStoredHistory(ctx, c, m, serving, r.Log)
			return err
		})
		return only, err
	})
}
