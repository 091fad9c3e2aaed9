package datadir

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// PrepareSnapshot writes the snapshot that is restored in the place of another one, and returns
// the size of its database. file has a database, with or without a checksum.
//
// The new snapshot ends at a revision that is higher than any that clients know, and all of its
// revisions are compacted. So only the present keys are in it. It has no alarms, because they are
// about members that are gone (FE57). etcdutl can raise revisions too, but only from 3.5.10 on
// (FE15), and it keeps the history. Users in resets get these passwords.
func PrepareSnapshot(file, to string, revision int64, resets ...etcd.Login) (size int64, err error) {
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return 0, err
	}
	defer func() {
		if err = errors.Join(err, out.Close()); err != nil {
			err = errors.Join(err, os.Remove(to))
		}
	}()
	err = inWholeDatabase(file, withKeys(func(keys *bbolt.Bucket) (err error) {
		size, err = copyPresent(keys, to, revision, resets)
		return err
	}))
	if err != nil {
		return 0, err
	}
	// bbolt makes files larger than the database.
	if err := out.Truncate(size); err != nil {
		return 0, err
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, out); err != nil {
		return 0, err
	}
	_, err = out.Write(sum.Sum(nil))
	return size, err
}

// alarmBucket has the alarms of a database.
var alarmBucket = []byte("alarm")

// copyPresent copies a database without its history and its alarms, and returns the size of the
// new one.
func copyPresent(keys *bbolt.Bucket, to string, revision int64, resets []etcd.Login) (size int64, err error) {
	from := keys.Tx()
	present, last, err := markPresent(keys)
	if err != nil {
		return 0, err
	}
	if last >= revision {
		return 0, fmt.Errorf("%s is at revision %d, and should continue at %d", filepath.Base(to), last, revision)
	}
	options := &bbolt.Options{PageSize: from.DB().Info().PageSize, NoSync: true, NoGrowSync: true, InitialMmapSize: int(from.Size())}
	db, err := bbolt.Open(to, 0o600, options)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	err = from.ForEach(func(name []byte, b *bbolt.Bucket) error {
		keep := func(_, _ []byte) bool { return true }
		switch string(name) {
		case string(alarmBucket):
			keep = func(_, _ []byte) bool { return false }
		case "key":
			keep = func(_, _ []byte) bool {
				isPresent := present[0]
				present = present[1:]
				return isPresent
			}
		}
		return copyBucket(db, name, b, keep)
	})
	if err != nil {
		return 0, err
	}
	end := append(binary.BigEndian.AppendUint64(nil, uint64(revision)), "_\x00\x00\x00\x00\x00\x00\x00\x00"...)
	err = db.Update(func(tx *bbolt.Tx) error {
		meta, err := tx.CreateBucketIfNotExists([]byte("meta"))
		if err != nil {
			return err
		}
		for _, l := range resets {
			if err := resetPassword(tx, l); err != nil {
				return err
			}
		}
		// The compaction is done. If etcd repeated it at its start, it would need memory for each key.
		return errors.Join(
			tx.Bucket([]byte("key")).Put(end, nil),
			meta.Put([]byte("scheduledCompactRev"), end),
			meta.Put([]byte("finishedCompactRev"), end),
		)
	})
	if err != nil {
		return 0, err
	}
	err = db.View(func(tx *bbolt.Tx) error {
		size = tx.Size()
		return nil
	})
	return size, err
}

// markPresent tells for each record of the bucket of keys, in order, whether it is the present value of its key.
func markPresent(keys *bbolt.Bucket) (present []bool, last int64, err error) {
	newest := map[string]int{}
	err = keys.ForEach(func(rev, record []byte) error {
		last = revisionOf(rev)
		present = append(present, false)
		key, _, _, ok := keyValue(record)
		switch {
		case len(record) == 0: // what a revision bump leaves (FE14)
		case !ok:
			return fmt.Errorf("revision %d: its record cannot be read", last)
		case deleted(rev):
			delete(newest, string(key))
		default:
			newest[string(key)] = len(present) - 1
		}
		return nil
	})

	for _, at := range newest {
		present[at] = true
	}
	return present, last, err
}

// copyBucket copies the records of a bucket that keep wants.
func copyBucket(to *bbolt.DB, name []byte, from *bbolt.Bucket, keep func(k, v []byte) bool) error {
	const most = 2 << 20 // bytes in a transaction, which are in memory
	records := from.Cursor()
	k, v := records.First()
	for more := true; more; {
		err := to.Update(func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists(name)
			if err != nil {
				return err
			}
			b.FillPercent = 0.9 // as etcd does, because records come in order
			for n := 0; k != nil && n < most; k, v = records.Next() {
				if !keep(k, v) {
					continue
				}
				if err := b.Put(k, v); err != nil {
					return err
				}
				n += len(k) + len(v)
			}
			more = k != nil
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
