package check

import (
	"context"
	"os"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

// Snapshot asks about snapshots in a store.
type Snapshot struct {
	lab.Zeros
	Snapshot string `zero:"no" input:"snapshot" doc:"snapshot name or label, latest, or a file path; it must be valid"`
	Live     string `oneof:"true false" zero:"no" doc:"whether it matches the cluster's current keys, users and roles: true or false"`
	Store    string `doc:"store: DIRECTORY, ssh://HOST/PATH or s3://BUCKET/PREFIX?endpoint=URL (default: the lab's store)"`
	Stored   int    `default:"-1" doc:"number of snapshots in the store"`
	Identity string `input:"path" doc:"file with age secret keys, for an encrypted snapshot"`
}

func (s *Snapshot) Valid() error {
	switch {
	case s.Stored < -1:
		return errNegativeCount
	case s.Snapshot == "" && s.Stored < 0:
		return lab.KeyErrorf("expected {snapshot} or {stored}")
	case s.Snapshot == "" && s.Live != "":
		return lab.KeyErrorf("{live}: expected with {snapshot}")
	}
	return nil
}

func (*Snapshot) Doc() string { return "Verify a snapshot, or compare it with the cluster" }

// Holds looks at the store, and with live at the cluster.
func (s *Snapshot) Holds(ctx context.Context, e *lab.Env) error {
	store, err := countStored(ctx, e, s.Store, backup.OfData, s.Stored)
	if err != nil || s.Snapshot == "" {
		return err
	}
	name := s.Snapshot
	if !strings.ContainsRune(name, os.PathSeparator) {
		found, err := store.Find(ctx, backup.OfData, s.Snapshot)
		if err == nil {
			err = found.Problem
		}
		if err != nil {
			return err
		}
		if name = found.Name; found.Backup.Data.Boot == nil {
			return &lab.InconclusiveError{What: "no member was booted from snapshot " + name + " when it was saved, so it may not be valid"}
		}
	}
	want, live := parseYesNo(s.Live)
	if !live {
		_, _, err := backup.ReadKeys(ctx, e, backup.Verify{Snapshot: name, Store: s.Store, Identity: s.Identity})
		return err
	}
	d, err := backup.Diff{Kind: backup.OfData, Store: s.Store, Identity: s.Identity}.Do(ctx, e, name, backup.Live)
	if err != nil {
		return err
	}
	return sameAsLive("snapshot "+name, d.Lines(), want)
}
