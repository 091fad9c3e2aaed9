package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// Content is what is in a snapshot.
type Content struct {
	SHA256   string // of the file
	Size     int64
	Revision int64
	Last     int64 // where etcdutl begins to count a revision bump, see etcd.Database
	Keys     int64
	Index    uint64   `json:",omitempty"` // of the last log entry in it; 0 in journals of older versions
	IDs      []string // of the members it lists, hexadecimal
	// HashKV of all members at Revision, and their compact revision, if writes were
	// stopped before the snapshot. Otherwise 0.
	Hash      uint32 `json:",omitempty"`
	Compacted int64  `json:",omitempty"`

	Users  []string `json:",omitempty"`
	Roles  []string `json:",omitempty"`
	Leases int      `json:",omitempty"`

	Grants      []string `json:",omitempty"` // see datadir.Users.ListGrants
	AuthEnabled bool     `json:",omitempty"`
}

// readContent verifies and reads a snapshot, or the copy of a database, in a file of this
// machine.
func readContent(name, file string, asCopy bool) (c Content, db *datadir.Database, err error) {
	if asCopy {
		if err = datadir.VerifyCopy(name, file); err == nil {
			c.SHA256, c.Size, err = lab.HashFile(file)
		}
	} else {
		c.SHA256, c.Size, err = datadir.VerifyFile(name, file)
	}
	if err != nil {
		return Content{}, nil, err
	}
	if db, err = datadir.ReadDatabase(file); err != nil {
		return Content{}, nil, lab.Failf("snapshot %s is not an etcd database: %s", name, err)
	}
	summary := datadir.Summary{SHA256: c.SHA256, Size: c.Size, Count: int64(len(db.Keys)), Database: db, Grants: db.Users.ListGrants()}
	return newContent(summary), db, nil
}

func newContent(s datadir.Summary) Content {
	db := s.Database
	c := Content{SHA256: s.SHA256, Size: s.Size, Revision: db.Revision, Last: db.Last, Keys: s.Count, Index: db.Index,
		Users: db.Users.Names(), Roles: db.Users.Roles, Leases: len(db.Leases), Grants: s.Grants, AuthEnabled: db.Users.Enabled}
	for _, m := range db.Members {
		c.IDs = append(c.IDs, m.HexID())
	}
	return c
}

// ReadRemoteContent is readContent for a snapshot on a host.
func ReadRemoteContent(ctx context.Context, e *lab.Env, m *lab.Node, file string) (Content, error) {
	summary, err := datadir.Summarize(ctx, e, m, file)
	if err != nil {
		return Content{}, err
	}
	return newContent(summary), nil
}

// makeAbsolute makes paths of this machine absolute, because an operation may be
// resumed from another directory. URLs stay as they are.
func makeAbsolute(paths ...*string) error {
	for _, p := range paths {
		if *p == "" || strings.Contains(*p, "://") {
			continue
		}
		abs, err := filepath.Abs(*p)
		if err != nil {
			return err
		}
		*p = abs
	}
	return nil
}

// withFile calls do with File as a file of this machine. If it is on a host, that is a temporary copy.
func (r *Restore) withFile(ctx context.Context, e *lab.Env, do func(file string) error) error {
	switch r.findFile() {
	case fromStore:
		return r.withStoredSnapshot(ctx, e, do)
	case fromHost:
		return r.withFetched(ctx, e, do)
	}

	f, err := backup.OpenSnapshotFile(ctx, r.File, r.Identity)
	if err != nil {
		return err
	}
	r.File = f.From
	r.newer = f.Newer
	if err = makeAbsolute(&r.File, &r.Identity); err == nil {
		err = do(f.Path)
	}
	return errors.Join(err, f.Close())
}

func (r *Restore) withFetched(ctx context.Context, e *lab.Env, do func(file string) error) error {
	m, err := e.Node(r.From)
	if err != nil {
		return err
	}
	there := path.Join(m.Host.Dir(), r.File)
	if r.isMemberFile() {
		there = r.File
	}
	file, err := backup.Fetch(ctx, m.Host, there, os.TempDir())
	if errors.Is(err, fs.ErrNotExist) && !r.isMemberFile() {
		return fmt.Errorf("snapshot %s is not in etcdrill's directory on %s", r.File, r.From)
	}
	if err != nil {
		return err
	}
	return errors.Join(do(file), os.Remove(file))
}

// withStoredSnapshot is withFile for a snapshot of the store.
func (r *Restore) withStoredSnapshot(ctx context.Context, e *lab.Env, do func(file string) error) error {
	if err := makeAbsolute(&r.Store, &r.Identity); err != nil {
		return err
	}
	store, err := backup.OpenStore(e, r.Store)
	if err != nil {
		return err
	}
	entry, err := store.Find(ctx, backup.OfData, r.File)
	switch {
	case ctx.Err() != nil:
		return err
	case err != nil:
		return fmt.Errorf("%w. It is not a file on this machine either. For a file on a host, name the host with `from`", err)
	}
	if warning := entry.WarnIfAutomatic(); warning != "" && r.Decided.Token == "" {
		r.newer = []string{warning}
	}
	r.File = entry.Name // after a resume, `latest` could be another snapshot
	file, done, err := entry.Open(ctx, r.Identity)
	if err != nil {
		return err
	}
	return errors.Join(do(file), done())
}

// describeLeases lists the leases of a snapshot, with their keys.
func describeLeases(leases []datadir.Lease) string {
	var out []string
	for _, l := range leases {
		out = append(out, fmt.Sprintf("%s (%s, keys: %s)", etcd.HexID(uint64(l.ID)), l.TTL, cmp.Or(lab.JoinFirst(l.Keys, 3), "none")))
	}
	return lab.JoinFirst(out, 10)
}

// ReadStoredRevision reads the revision of the database of a stopped member as etcdutl counts it: without
// what was compacted.
func ReadStoredRevision(ctx context.Context, e *lab.Env, m *lab.Node) (int64, error) {
	s, err := datadir.DigestOnHost(ctx, e, m, datadir.DatabasePath(m.Etcd.DataDir))
	return s.Revision, err
}
