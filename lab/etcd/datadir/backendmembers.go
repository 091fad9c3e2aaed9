package datadir

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// DatabaseMembers reads the member list in the database of a running member. 3.6 starts with this
// list, and 3.5 with another one, so the two can differ (FE49).
//
// etcd locks its database, so bbolt can't open it. But bbolt writes into the pages of a transaction only
// in the second one after it. So the list of buckets is right if it was read before that. The bucket of
// members changes only with them. So its pages are right if the list of buckets still names them later.
func DatabaseMembers(ctx context.Context, m *lab.Node) ([]etcd.Listed, error) {
	return ReadMembers(ctx, m, DatabasePath(m.Etcd.DataDir))
}

// ReadMembers is DatabaseMembers for any database on the host of a node.
func ReadMembers(ctx context.Context, m *lab.Node, file string) ([]etcd.Listed, error) {
	tries, cancel := context.WithTimeout(ctx, databaseLimit) // a try is not cut short, because the host may be far away
	defer cancel()
	var out []etcd.Listed
	err := lab.Until(tries, "the member list in the database of "+m.Name, func(context.Context) error {
		d, bucket, err := findMembers(ctx, m, file)
		if errors.Is(err, errNoDatabase) || errors.Is(err, errNoMembers) || errors.As(err, new(*lab.ExitError)) {
			cancel() // waiting doesn't help
		}
		if err != nil {
			return err
		}
		out = nil
		var damaged error
		err = d.elements(bucket, func(_, record []byte) bool {
			x, err := memberOf(record)
			out, damaged = append(out, x), err
			return err == nil
		})
		if err = errors.Join(err, damaged); err != nil {
			return err
		}
		if binary.LittleEndian.Uint64(bucket) == 0 { // A small bucket has no pages, and was read with the list of buckets.
			return nil
		}
		_, again, err := findMembers(ctx, m, file)
		if err == nil && !bytes.Equal(bucket, again) {
			err = errors.New("the members changed in the meantime")
		}
		return err
	})
	return out, err
}

// databaseLimit is enough for many tries: etcd ends at most ten transactions in a second.
const databaseLimit = 10 * time.Second

// findMembers finds the record of the bucket of members.
func findMembers(ctx context.Context, m *lab.Node, file string) (d *storedDatabase, bucket []byte, err error) {
	if d, err = openDatabaseFile(ctx, m, file); err != nil {
		return nil, nil, err
	}
	if bucket, err = d.find("members"); err != nil {
		return nil, nil, err
	}
	now, err := openDatabaseFile(ctx, m, file)
	switch {
	case err != nil:
		return nil, nil, err
	case now.last > d.last+1:
		return nil, nil, errors.New("it was written in the meantime")
	case bucket == nil:
		return nil, nil, fmt.Errorf("%s: %w", m.Name, errNoMembers)
	}
	return d, bucket, nil
}

var errNoMembers = errors.New("its database lists no members")
