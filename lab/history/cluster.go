package history

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
	"github.com/etcdrill/etcdrill/lab/salvage"
)

// Older says where a cluster's older snapshots are. A replay of the WAL starts from one of them.
type Older struct {
	Snapshot []string `doc:"older snapshots: files (with a slash), or names or labels in the store (default: the newest in the store)"`
	Store    string   `doc:"store: DIRECTORY, ssh://HOST/PATH or s3://BUCKET/PREFIX?endpoint=URL (default: the cluster's own store)"`
	Identity string   `doc:"file with age secret keys, for encrypted snapshots"`
	Foreign  bool     `doc:"allow a snapshot from another cluster"`
}

// Copy is what a running cluster knows of its past, in temporary files on this machine. Close deletes them.
type Copy struct {
	Now  *datadir.Database // the keys when it was copied
	Keys controlplane.Keys // of its API servers, where they can be read
	// Apart says that Extend got a snapshot which may have another history than the cluster, so Read uses only that.
	Apart bool

	e     *lab.Env
	dir   string
	wal   string // empty if it was not copied
	older []string
	done  []func() error
}

// CopyCluster copies the database of the leader, which has etcd's own history.
func CopyCluster(ctx context.Context, e *lab.Env) (_ *Copy, err error) {
	leader, _, err := etcd.WaitForLeader(ctx, e, e.Spec.Long(10*time.Second))
	if err != nil {
		return nil, fmt.Errorf("%w. `etcdrill recover` repairs a cluster that is down, and `etcdrill history` also reads data directories", err)
	}
	c := &Copy{e: e}
	if c.dir, err = backup.TempDir(os.TempDir()); err != nil {
		return nil, err
	}
	if err := c.receive(ctx, leader); err != nil {
		return nil, errors.Join(fmt.Errorf("can't copy the database of %s: %w", leader.Name, err), c.Close())
	}
	if c.Keys, err = controlplane.ReadKeys(ctx, e); err != nil {
		e.Note("", "can't read the encryption keys of the API servers: %s", err)
	}
	return c, nil
}

func (c *Copy) database() string { return filepath.Join(c.dir, "now.db") }

func (c *Copy) receive(ctx context.Context, from *lab.Node) error {
	ctx, cancel := c.e.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	ctx, stop := c.e.ShowProgress(ctx, from.Name, "copy the database")
	defer stop()
	f, err := os.OpenFile(c.database(), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	// etcd commits its database a little after it answers, but always before it sends a snapshot.
	err = etcd.ReceiveSnapshot(ctx, c.e.Cluster, from, func(r io.Reader) error {
		_, _, err := datadir.VerifySnapshot("of "+from.Name, io.TeeReader(r, io.MultiWriter(f, lab.CountBytes(ctx, 0))))
		return err
	})
	if err = errors.Join(err, f.Close()); err == nil {
		c.Now, err = datadir.ReadDatabase(c.database())
	}
	return err
}

// Close deletes the copies.
func (c *Copy) Close() error {
	err := os.RemoveAll(c.dir)
	for _, done := range c.done {
		err = errors.Join(err, done())
	}
	return err
}

// Decrypt is a Decrypter.
func (c *Copy) Decrypt(key string, value []byte) []byte {
	plain, _ := c.Keys.Decrypt(key, value)
	return plain
}

// Extend adds what reaches further back than etcd's own history: first a member's WAL, because that is being
// overwritten, and then older snapshots. Unless some are named, it opens the newest of the store, at most
// so many. If one of them is enough, it keeps only that. enough may be nil.
func (c *Copy) Extend(ctx context.Context, o Older, most int, enough func(*datadir.Database) bool) error {
	if err := c.copyWAL(ctx); err != nil {
		c.e.Note("", "continuing without a WAL: %s", err)
	}
	names := o.Snapshot
	if len(names) == 0 {
		var err error
		if names, err = c.listStored(ctx, o.Store, most); err != nil {
			return err
		}
	}
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && !info.IsDir() && o.Store == "" && filepath.Base(name) == name {
			name = "." + string(os.PathSeparator) + name
		}
		file, d, done, err := (&backup.Verify{Snapshot: name, Store: o.Store, Identity: o.Identity, Foreign: o.Foreign, Copy: true}).Open(ctx, c.e)
		if err != nil && len(o.Snapshot) > 0 {
			return err
		} else if err != nil {
			c.e.Note("", "skipping a snapshot: %s", err)
			continue
		}
		c.older, c.done = append(c.older, file), append(c.done, done)
		if len(o.Snapshot) > 0 && (o.Foreign || d.Revision > c.Now.Revision) {
			c.older, c.Apart = []string{file}, true
			c.e.Note("", "using only %s, because its revisions may not be those of this cluster", name)
			break
		}
		if len(o.Snapshot) == 0 && enough != nil && enough(d) {
			c.older = []string{file}
			break
		}
	}
	return ctx.Err()
}

func (c *Copy) copyWAL(ctx context.Context) error {
	if c.e.Spec.IsEndpointsOnly() {
		return errors.New("--endpoints gives no access to the files of the members")
	}
	ctx, cancel := c.e.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	dir := filepath.Join(c.dir, "member", "wal")
	up, err := etcd.FindAnswering(ctx, c.e)
	if err = errors.Join(err, os.MkdirAll(dir, 0o700)); err != nil {
		return err
	}
	from, err := datadir.CopyLongestWAL(ctx, up, dir)
	if err == nil {
		c.wal = dir
		c.e.Note(from.Name, "copied its WAL")
	}
	return err
}

// listStored names this cluster's snapshots in a store, the newest first. Automatic saves have a limit of their own,
// so that they don't displace the user's.
func (c *Copy) listStored(ctx context.Context, ref string, most int) (names []string, err error) {
	store, err := backup.OpenStore(c.e, ref)
	if err != nil {
		return nil, err
	}
	all, err := store.List(ctx, "")
	if err != nil {
		return nil, err
	}
	look := c.e.Look(ctx)
	var automatic []string
	for _, entry := range slices.Backward(all) {
		if b := entry.Backup; entry.Problem == nil && b.Data != nil && slices.ContainsFunc(look, func(s lab.Status) bool { return s.Cluster == b.Cluster }) {
			if entry.IsAutomatic() {
				automatic = append(automatic, entry.Name)
			} else {
				names = append(names, entry.Name)
			}
		}
	}
	names = slices.Concat(names[:min(len(names), most)], automatic[:min(len(automatic), most)])
	slices.Sort(names)
	slices.Reverse(names)
	if len(names) == 0 && ref != "" {
		c.e.Note("", "%s has no snapshot that etcdrill saved of this cluster. Name a file with `snapshot`", store.Where)
	}
	return names, nil
}

// Read calls read with the most complete history that the copies give. If the WAL or the older snapshots can't be
// used, it says why and calls read again without them. It returns what the history was made from.
func (c *Copy) Read(ctx context.Context, read func(Source) error) (from string, err error) {
	type way struct {
		name  string
		paths []string
	}
	var ways []way
	now, older := []string{c.database()}, lab.Counted(len(c.older), "older snapshot")
	if c.wal != "" && len(c.older) > 0 {
		ways = append(ways, way{"etcd's history, the WAL and " + older, slices.Concat(c.older, now, []string{c.wal})})
	} else if c.wal != "" {
		ways = append(ways, way{"etcd's history and the WAL", append(now, c.wal)})
	}
	if len(c.older) > 0 {
		ways = append(ways, way{"etcd's history and " + older, slices.Concat(c.older, now)}, way{"an older snapshot", c.older[:1]})
	}
	if ways = append(ways, way{"etcd's history", now}); c.Apart {
		ways = []way{{"an older snapshot", c.older}}
	}
	for i, w := range ways {
		var files *salvage.Files
		if files, err = salvage.Open(ctx, w.paths, salvage.Options{Copies: filepath.Dir(c.dir)}); err == nil {
			err = errors.Join(read(limited{files, c}), files.Close())
		}
		if from = w.name; err == nil || ctx.Err() != nil || i == len(ways)-1 {
			break
		}
		c.e.Note("", "can't use %s: %s", w.name, err)
	}
	return from, err
}

// limited leaves out what happened between the copy of the database and that of the WAL.
type limited struct {
	Source
	copy *Copy
}

func (l limited) History(ctx context.Context, do func(salvage.Change) error) (*salvage.Coverage, error) {
	return l.Source.History(ctx, func(c salvage.Change) error {
		if c.Revision > l.copy.Now.Revision && !l.copy.Apart {
			return nil
		}
		return do(c)
	})
}
