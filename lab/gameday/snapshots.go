package gameday

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/hostfs"
)

// etcd stores no times. So the age of a restored state is that of a snapshot file with its revision. The files are
// looked for before the runbook runs, because its copies are new.

//go:embed snapshots.sh
var snapshotsScript string

func findSnapshots(ctx context.Context, m *lab.Node) (all []lab.DatedSnapshot) {
	out, _ := m.Host.Run(ctx, hostfs.Script(snapshotsScript)) // without any, the age is reported as unknown
	for line := range strings.Lines(string(out.Stdout)) {
		age, file, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		ago, err := time.ParseDuration(age + "s")
		if err != nil {
			continue
		}
		if revision, err := datadir.SnapshotRevision(ctx, m, file); err == nil {
			taken := dateSnapshot(file, time.Now().Add(-ago))
			all = append(all, lab.DatedSnapshot{File: m.Name + ":" + file, Revision: revision, Time: taken})
		}
	}
	return all
}

// findLocalSnapshots looks at the arguments of a runbook, also after a "=", and beside the runbook.
func findLocalSnapshots(command []string) (all []lab.DatedSnapshot) {
	files, _ := filepath.Glob(filepath.Join(filepath.Dir(command[0]), "*.db"))
	for _, arg := range command[1:] {
		files = append(files, arg[strings.LastIndex(arg, "=")+1:])
	}
	for _, file := range files {
		info, err := os.Stat(file)
		if err != nil || !info.Mode().IsRegular() || info.Size()%512 != sha256.Size {
			continue
		}
		if revision, err := datadir.FileRevision(file); err == nil {
			all = append(all, lab.DatedSnapshot{File: file, Revision: revision, Time: dateSnapshot(file, info.ModTime())})
		}
	}
	return all
}

// dateSnapshot ignores the directories, which may have any date in their names. No file is newer than its last change.
func dateSnapshot(file string, modified time.Time) time.Time {
	if taken := backup.Date(filepath.Base(file), modified, time.Now()).Taken; taken.Before(modified) {
		return taken
	}
	return modified
}

// matchSnapshots lists those that can have been restored, the oldest first.
func matchSnapshots(all []lab.DatedSnapshot, c comparison) []lab.DatedSnapshot {
	all = slices.DeleteFunc(slices.Clone(all), func(s lab.DatedSnapshot) bool {
		return s.Revision < c.lastKept || s.Revision >= c.firstLost
	})
	slices.SortFunc(all, func(a, b lab.DatedSnapshot) int { return a.Time.Compare(b.Time) })
	return all
}
