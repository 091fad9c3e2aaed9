package datadir

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// FindStoredHistory finds out from its files what a member that doesn't run has that a running one
// never had.
//
// If the logs of both have the last committed entry in common, there is nothing. That takes a file of
// each. If they have parted, the log says what was written. If the running one has deleted that part
// of its log, the last changes in the database of the stopped one are looked up in the running one.
//
// log is that of the stopped one, or empty if it has not been read.
func FindStoredHistory(ctx context.Context, c *lab.Cluster, stopped, running *lab.Node, log Log) (OnlyCopy, error) {
	var only OnlyCopy
	one, err := haveOneCluster(ctx, stopped, running)
	if err != nil {
		return only, err
	}
	if one == nil {
		return findPartedChanges(ctx, c, stopped, running), ctx.Err()
	}
	if log.End == (Position{}) {
		log, err = DataFiles{}.ReadStoppedLog(ctx, stopped)
	}
	if err != nil {
		only = findPartedChanges(ctx, c, stopped, running)
		only.Unknown = fmt.Sprintf("the log of %s can't be read (%s)", stopped.Name, err)
		if errors.Is(err, ErrUnread) {
			return only, errors.New(only.Unknown)
		}
		return only, ctx.Err()
	}
	if *one {
		other, err := readLogAt(ctx, running, log.Commit)
		if err != nil {
			return only, err
		}
		if shared, known := log.Shared(other); known && shared >= log.Commit {
			return only, nil
		}
		if other, err = ReadStoredLog(ctx, running); err != nil {
			return only, err
		}
		// If already the first entries differ, the members have parted before.
		if shared, known := log.Shared(other); known && shared >= max(log.first(), other.first()) {
			return only, only.addEntries(ctx, stopped, shared+1, log.Commit)
		}
	}
	l := &lookup{running: running, one: *one}
	if err := l.compare(ctx, c, stopped); err != nil {
		only.Unknown = fmt.Sprintf("the database of %s can't be compared (%s)", stopped.Name, err)
		if !IsDamage(err) {
			return only, errors.New(only.Unknown)
		}
		return only, ctx.Err()
	}
	// A member that was killed has committed entries that its database lacks.
	rest := &l.only
	if !l.parted && l.one {
		rest = &OnlyCopy{}
	}
	err = rest.addEntries(ctx, stopped, readApplied(ctx, stopped).Applied+1, log.Commit)
	if rest != &l.only && rest.Count > 0 {
		l.only.Unknown = fmt.Sprintf("%s has deleted the part of its log that would tell whether the last %s of %s were there", running.Name, rest, stopped.Name)
	}
	return l.only, err
}

// findPartedChanges is for a member without a usable log. It finds nothing unless its database proves another history.
func findPartedChanges(ctx context.Context, c *lab.Cluster, stopped, running *lab.Node) OnlyCopy {
	l := &lookup{running: running, one: true}
	if err := l.compare(ctx, c, stopped); err != nil || !l.parted {
		return OnlyCopy{}
	}
	return l.only
}

// haveOneCluster tells whether two members have data of one cluster. It returns nil if the first
// one has no data.
func haveOneCluster(ctx context.Context, stopped, running *lab.Node) (*bool, error) {
	ids, err := StoredIdentities(ctx, stopped, stopped.Etcd.DataDir)
	if err != nil || !ids[0].HasData() {
		return nil, err
	}
	now, err := StoredIdentities(ctx, running, running.Etcd.DataDir)
	if err != nil {
		return nil, err
	}
	return new(ids[0].IsKnown() && ids[0].Cluster == now[0].Cluster), nil
}

// lookup looks up the last changes in the database of a stopped member in a running one.
type lookup struct {
	running   *lab.Node
	one       bool // both are of the same cluster
	cli       *clientv3.Client
	last      int64 // revision of the stopped member
	compacted bool  // the running one has compacted the revisions that are asked for
	only      OnlyCopy
	parted    bool // there is a change that the running member never had
	met       bool // there is a change that the running member had too
}

// mostLookups is how many changes are looked up.
const mostLookups = 10_000

func (l *lookup) compare(ctx context.Context, c *lab.Cluster, stopped *lab.Node) error {
	d, err := openStoredDatabase(ctx, stopped)
	if err != nil {
		return err
	}
	if l.last, err = d.revision(); err != nil {
		return err
	}
	if l.cli, err = etcd.Local(c, l.running); err != nil {
		return err
	}
	defer l.cli.Close()
	n := 0
	var failed error
	err = d.backwards("key", func(rev, record []byte) bool {
		if len(record) == 0 {
			return true // what a revision bump leaves (FE14)
		}
		key, value, _, ok := keyValue(record)
		if !ok {
			failed = errDamagedPage
			return false
		}
		n++
		failed = l.ask(ctx, string(key), etcd.Value{Revision: revisionOf(rev), Sum: etcd.Sum(value)}, deleted(rev))
		return failed == nil && !l.met && n < mostLookups
	})
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	switch {
	case !l.parted && l.one && l.only.Count > 0:
		// That is normal for a member that was down for long.
		l.only = OnlyCopy{Unknown: fmt.Sprintf("%s has compacted the revisions that would tell whether the last %s of %s were there", l.running.Name, l.only, stopped.Name)}
	case !l.met && n == mostLookups:
		l.only.Unknown = fmt.Sprintf("only the last %d changes were compared", n)
	}
	return nil
}

// ask looks up one change. The last one of a key comes first.
func (l *lookup) ask(ctx context.Context, key string, v etcd.Value, gone bool) error {
	if !l.compacted {
		r, err := l.cli.Get(ctx, key, clientv3.WithRev(v.Revision), clientv3.WithSerializable())
		switch {
		case errors.Is(err, rpctypes.ErrCompacted):
			l.compacted = true
		case errors.Is(err, rpctypes.ErrFutureRev):
			l.parted = true
			l.only.add(key)
			return nil
		case err != nil:
			return err
		case len(r.Kvs) == 0 && gone:
			// It had the deletion too if it had the key until then.
			r, err = l.cli.Get(ctx, key, clientv3.WithRev(v.Revision-1), clientv3.WithKeysOnly(), clientv3.WithSerializable())
			if err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
				return err
			}
			if l.met = err == nil && len(r.Kvs) > 0; !l.met {
				l.only.add(key)
			}
			return nil
		default:
			same := !gone && len(r.Kvs) > 0 && r.Kvs[0].ModRevision == v.Revision
			l.met = same && etcd.Sum(r.Kvs[0].Value) == v.Sum
			l.parted = l.parted || !same // other bytes at the same revision may be damage
		}
	}
	if l.compacted {
		r, err := l.cli.Get(ctx, key, clientv3.WithSerializable())
		if err != nil {
			return err
		}
		if len(r.Kvs) > 0 {
			now := r.Kvs[0]
			l.met = !gone && now.ModRevision == v.Revision && etcd.Sum(now.Value) == v.Sum
			// The stopped member would have a newer value of that time too.
			l.parted = l.parted || !l.met && now.ModRevision <= l.last && !l.only.seen[etcd.Sum([]byte(key))]
		}
	}
	if !l.met {
		l.only.add(key)
	}
	return nil
}
