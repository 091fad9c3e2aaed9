package rehearsal

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"math"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// sample is enough of a snapshot to tell its cluster.
type sample struct {
	lab.RestoreTest
	db *datadir.Database // with a few thousand of its keys
}

func newSample(db *datadir.Database) *sample {
	const size = 2048
	s := &sample{db: &datadir.Database{Keys: etcd.Keys{}}}
	describeData(&s.RestoreTest, db)

	highest := math.MaxUint64 / uint64(1+len(db.Keys)/size)
	for key, v := range db.Keys {
		if hashKey(key, v) <= highest {
			s.db.Keys[key] = v
		}
	}
	return s
}

// continues tells whether two snapshots have a common history.
func (s *sample) continues(other *sample) bool {
	if s.Revision < other.Revision {
		return other.continues(s)
	}
	return compareContinuity(&other.RestoreTest, &s.RestoreTest, s.db).Verdict != lab.Fail
}

func shareMembers(a, b *lab.RestoreTest) bool {
	return slices.ContainsFunc(a.MemberIDs, func(id string) bool { return slices.Contains(b.MemberIDs, id) })
}

var errEmptyCluster = errors.New("it has no keys")

// readSample gives a candidate its sample and the time in it, or a problem.
func (o *BackupTest) readSample(ctx context.Context, c *candidate) {
	if c.sample != nil || c.problem != nil {
		return
	}
	s, err := o.fetchSnapshot(ctx, *c, &Result{})
	if s.SnapshotFile != nil {
		defer func() { _ = s.Close() }()
	}

	switch {
	case err != nil:
		c.problem = err
	case len(s.db.Keys) == 0:
		c.problem = errEmptyCluster
	default:
		c.learnFrom(s)
	}
}

// learnFrom samples a file, and replaces its time with that of its data if that has one.
func (c *candidate) learnFrom(s openSnapshot) {
	if c.sample == nil && len(s.db.Keys) > 0 {
		c.sample = newSample(s.db)
	}
	// etcdrill writes an index only for data that it has just got from a member.
	c.isTimeProved = s.index != nil && s.index.Time.Sub(c.taken).Abs() < clockTolerance
	if d := backup.DateByLeases(s.Path, s.db.Keys); !d.Taken.IsZero() {
		c.taken = d.Taken
		c.from = d.From
		c.isTimeProved = true
	}
}

// checkResources looks for the archive that OpenShift's restore needs beside the snapshot.
func (o *BackupTest) checkResources(ctx context.Context, c candidate) []lab.RestoreCheck {
	const name = "resources"
	stamp, ok := strings.CutPrefix(strings.TrimSuffix(path.Base(c.Name), ".db"), "snapshot_")
	isArchive := func(f backup.StoredFile) bool { return strings.HasPrefix(path.Base(f.Name), "static_kuberesources_") }
	if !ok || !slices.ContainsFunc(o.list.Files, isArchive) {
		return nil
	}

	archive := path.Join(path.Dir(c.Name), "static_kuberesources_"+stamp+".tar.gz")
	data, err := o.list.ReadSmallFile(ctx, archive)
	if err != nil {
		return []lab.RestoreCheck{checkOfError(name, err)}
	}
	files := countArchived(data)
	if files == 0 {
		return []lab.RestoreCheck{failed(name, "%s is missing, empty or damaged, and OpenShift's restore needs it", lab.ShowKey(archive))}
	}
	return []lab.RestoreCheck{passed(name, "%s has %s", lab.ShowKey(archive), lab.Counted(files, "file"))}
}

// countArchived counts the files in a .tar.gz. One that can't be read to its end has none.
func countArchived(data []byte) (files int) {
	unpacked, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return 0
	}
	archive := tar.NewReader(unpacked)
	for {
		switch h, err := archive.Next(); {
		case errors.Is(err, io.EOF):
			return files
		case err != nil:
			return 0
		case h.Size > 0:
			files++
		}
	}
}
