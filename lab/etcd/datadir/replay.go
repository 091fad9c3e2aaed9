package datadir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// FetchSnapshot copies the database of a running member into a new file. It has all writes that the member has answered,
// because etcd commits before it sends a snapshot.
func FetchSnapshot(ctx context.Context, e *lab.Env, from *lab.Node, file string) error {
	ctx, cancel := e.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	ctx, stop := e.ShowProgress(ctx, from.Name, "copy the database")
	defer stop()
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = etcd.ReceiveSnapshot(ctx, e.Cluster, from, func(r io.Reader) error {
		_, _, err := VerifySnapshot("of "+from.Name, io.TeeReader(r, io.MultiWriter(f, lab.CountBytes(ctx, 0))))
		return err
	})
	return errors.Join(err, f.Close())
}

// Replayed is what a database has beside its changes.
type Replayed struct {
	Compacted int64   // even if that compaction has not finished
	Leases    []Lease // without their keys
	Users     Users
}

// Replay calls do with each change in a database file, the oldest first. A deletion has the version 0. The change is valid
// only during the call.
func Replay(file string, do func(*mvccpb.KeyValue)) (r Replayed, err error) {
	err = inDatabase(file, func(tx *bbolt.Tx) (err error) {
		keys := tx.Bucket([]byte("key"))
		meta := tx.Bucket([]byte("meta"))
		if keys == nil || meta == nil {
			return errors.New("it is no database of etcd")
		}
		r.Compacted = max(compactedAt(tx), revisionOf(meta.Get([]byte("scheduledCompactRev"))))
		if r.Leases, err = leases(tx, nil); err != nil {
			return err
		}
		if r.Users, err = readUsers(tx); err != nil {
			return err
		}

		var kv mvccpb.KeyValue
		return keys.ForEach(func(revision, record []byte) error {
			if err := proto.Unmarshal(record, &kv); err != nil {
				return fmt.Errorf("revision %d: %w", revisionOf(revision), err)
			}
			kv.ModRevision = revisionOf(revision)
			if len(kv.Key) > 0 { // a revision bump leaves a record without one (FE14)
				do(&kv)
			}
			return nil
		})
	})
	return r, err
}

// WasRestored tells that the raft snapshot of a restore is still there. It has term 1, in which no member ever leads.
func (f DataFiles) WasRestored() bool {
	return slices.ContainsFunc(f.snapshots, func(name string) bool { return strings.HasPrefix(name, "0000000000000001-") })
}
