// Package backup saves, keeps and verifies snapshots and backups.
//
// A [Backup] has the data of the cluster, the configuration of each host, the members
// with their ids, and certificates. A snapshot is a backup with data only. The data is
// an ordinary snapshot for etcdutl, NAME.db. The index, NAME.json, describes
// everything. Both are in a [Store]: a directory, a directory on a host, or a bucket.
//
// [SaveSnapshot] checks the cluster, verifies the file, and starts a throwaway member
// from it to compare keys and hash with the source. [Save] adds the hosts. If the
// cluster doesn't serve, Save archives the data directories of stopped members, makes
// a snapshot of the member with the longest log, and lists what is missing. Private
// keys are only stored encrypted.
//
// [Verify] verifies that a snapshot can be restored in a lab. [Diff] compares two
// backups, or one with the present lab. [Prune] deletes old backups, but never a
// cluster's last valid one, and holds the last one before a large loss of keys.
// [Entry.Export] and [Import] copy a backup as one archive. Package recovery restores
// backups.
//
// A save that is killed leaves no backup, and the next save or `gc` removes its
// temporary files.
package backup
