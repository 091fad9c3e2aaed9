package action

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

// BackupSave saves a backup of the lab; see backup.Save.
type BackupSave struct {
	backup.Save
	Identity string `yaml:"new-identity" json:",omitempty" below:"yes" doc:"generate an age key in this file in the lab's directory, and add it to the recipients"`
}

func (*BackupSave) Doc() string { return "Save a backup of all nodes" }

func (a *BackupSave) Do(ctx context.Context, e *lab.Env) error {
	save := a.Save
	if a.Identity != "" { // a drill file must have no key in it
		recipient, err := backup.NewIdentity(filepath.Join(e.Dir, a.Identity))
		if err != nil {
			return err
		}
		save.Recipients = append([]string{recipient}, save.Recipients...)
	}
	_, _, err := save.Do(ctx, e)
	return err
}

// BackupExport writes a backup into one archive.
type BackupExport struct {
	Backup string `doc:"backup name, a label that is unique to one backup, or latest (default: latest)"`
	Store  string `doc:"store: DIRECTORY, ssh://HOST/PATH or s3://BUCKET/PREFIX?endpoint=URL (default: the lab's store)"`
	File   string `need:"yes" below:"yes" doc:"archive file to create under the lab's directory"`

	Compress   bool     `doc:"compress it (zstd)"`
	Recipients []string `doc:"encrypt it with age to these public keys"`
}

// ReadsInput tells the engine that a missing backup is no finding.
func (*BackupExport) ReadsInput() bool { return true }

func (a *BackupExport) packing() backup.Packing {
	return backup.Packing{Compress: a.Compress, Recipients: a.Recipients}
}

func (a *BackupExport) Valid() error {
	return a.packing().Valid()
}

func (*BackupExport) Doc() string { return "Export a backup to an archive" }

func (a *BackupExport) Do(ctx context.Context, e *lab.Env) error {
	_, found, err := backup.FindOfHosts(ctx, e, a.Store, cmp.Or(a.Backup, backup.Latest))
	if err != nil {
		return err
	}
	return found.Export(ctx, filepath.Join(e.Dir, a.File), "", a.packing())
}

// BackupImport takes a backup from an archive.
type BackupImport struct {
	File string `need:"yes" below:"yes" doc:"archive file under the lab's directory"`
	backup.Import
}

func (*BackupImport) Doc() string { return "Import a backup from an archive" }

func (a *BackupImport) Do(ctx context.Context, e *lab.Env) error {
	name, err := a.Import.Do(ctx, e, filepath.Join(e.Dir, a.File))
	if err == nil {
		e.Note("", "backup %s is now in the store", name)
	}
	return err
}

// BackupPrune deletes old backups; see backup.Prune.
type BackupPrune struct{ backup.Prune }

func (*BackupPrune) Doc() string { return "Delete old backups" }

func (a *BackupPrune) Do(ctx context.Context, e *lab.Env) error {
	return prune(ctx, e, a.Prune, backup.OfHosts)
}

// SnapshotPrune deletes old snapshots; see backup.Prune.
type SnapshotPrune struct{ backup.Prune }

func (*SnapshotPrune) Doc() string { return "Delete old snapshots" }

func (a *SnapshotPrune) Do(ctx context.Context, e *lab.Env) error {
	return prune(ctx, e, a.Prune, backup.OfData)
}

func prune(ctx context.Context, e *lab.Env, p backup.Prune, kind backup.Kind) error {
	p.Kind = kind
	pruned, err := p.Do(ctx, e, false)
	if err != nil {
		return err
	}
	for _, note := range pruned.Notes {
		e.Note("", "%s", note)
	}
	e.Note("", "%d %ss deleted, %d kept", len(pruned.Gone), kind, len(pruned.Kept))
	return nil
}

// BackupDelete deletes one backup.
type BackupDelete struct {
	Backup string `need:"yes" doc:"backup name, a label that is unique to one backup, or latest"`
	Store  string `doc:"store: DIRECTORY, ssh://HOST/PATH or s3://BUCKET/PREFIX?endpoint=URL (default: the lab's store)"`
}

func (*BackupDelete) Doc() string { return "Delete a backup" }

func (a *BackupDelete) Do(ctx context.Context, e *lab.Env) error {
	deleted, err := backup.Delete(ctx, e, a.Store, backup.OfHosts, a.Backup)
	if err == nil {
		e.Note("", "backup %s is deleted", deleted.Name)
	}
	return err
}
