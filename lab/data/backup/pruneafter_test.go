package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// addNight stores a snapshot that nobody can decrypt.
func addNight(t *testing.T, s Store, night int, size int64, change func(*Backup)) (string, *Backup) {
	t.Helper()
	b := &Backup{Version: 1, ID: fmt.Sprint(night), Time: time.Date(2026, 1, night, 0, 0, 0, 0, time.UTC), Cluster: "ours", Data: &Snapshot{Revision: int64(night)}}
	b.sample = newModelCluster("ours", 1).save(b.Time).Backup.sample
	if change != nil {
		change(b)
	}
	file := testenv.TempFile(t, "data", make([]byte, size))
	name, err := s.add(t.Context(), b, part{dataExt + ageExt, file})
	testenv.Must(t, err)
	return name, b
}

func noCluster() *lab.Env { return &lab.Env{Cluster: &lab.Cluster{}} }

func TestPruneAfter(t *testing.T) {
	dir := t.TempDir()
	s, err := OpenStore(nil, dir)
	testenv.Must(t, err)
	for _, name := range []string{"etcd-snapshot-node-1767225600", "snapshot.db", "z.db", "z.json", "20260101-000000.000-r0.db"} {
		testenv.Must(t, os.WriteFile(filepath.Join(dir, name), []byte("{}"), 0o600))
	}
	old, _ := addNight(t, s, 1, 1, nil)
	addNight(t, s, 2, 1, func(b *Backup) { b.Cluster = "theirs" })
	addNight(t, s, 3, 1, func(b *Backup) { b.Label = "by-hand" })
	addNight(t, s, 4, 1, func(b *Backup) { b.Before = "restore" })
	addNight(t, s, 5, 1, func(b *Backup) { b.Data.Revision = 1000 }) // before the cluster lost its data
	addNight(t, s, 6, 1, nil)
	addNight(t, s, 7, 1, func(b *Backup) { b.sample = nil }) // of an earlier release
	_, saved := addNight(t, s, 8, 1, nil)
	before, err := s.ListFiles(t.Context())
	testenv.Must(t, err)
	lost := &Backup{ID: "lost", Cluster: "ours", Data: saved.Data}
	if pruned, err := (&Retention{Keep: 1}).PruneAfter(t.Context(), noCluster(), s, lost); err == nil || len(pruned.Gone) > 0 {
		t.Errorf("pruned %v although the new snapshot is not in the store: %v", pruned.Gone, err)
	}
	pruned, err := (&Retention{Keep: 2}).PruneAfter(t.Context(), noCluster(), s, saved)
	testenv.Must(t, err)
	want := slices.DeleteFunc(before, func(name string) bool { return strings.HasPrefix(name, old) })
	if got, err := s.ListFiles(t.Context()); err != nil || !slices.Equal(got, want) {
		t.Errorf("left %q, %v\nwant %q", got, err, want)
	}
	if len(pruned.Notes) != 1 || !strings.Contains(pruned.Notes[0], "not pruned: 2 snapshots") {
		t.Errorf("notes: %q", pruned.Notes)
	}
}

func TestHoldOutlivesTheSnapshotsThatShowTheLoss(t *testing.T) {
	s, err := OpenStore(nil, t.TempDir())
	testenv.Must(t, err)
	c := newModelCluster("ours", 100)
	night := 0
	saveNight := func() []Entry {
		night++
		_, saved := addNight(t, s, night, 1, func(b *Backup) { *b = *c.save(b.Time).Backup })
		_, err := (&Retention{Keep: 1}).PruneAfter(t.Context(), noCluster(), s, saved)
		testenv.Must(t, err)
		all, err := s.List(t.Context(), OfData)
		testenv.Must(t, err)
		return all
	}

	good := saveNight()[0].Name
	c.deleteIf(func(key string) bool { return strings.HasSuffix(key, "7") })
	for left := holdDays + 1; left > 0; left-- {
		all := saveNight()
		want := fmt.Sprintf("held for %s: about 10 keys were deleted after it", lab.Counted(min(left, holdDays), "more day"))
		if len(all) != 2 || all[0].Name != good || fmt.Sprint(all[0].Hold) != want || len(all[0].holdFiles) != 1 {
			t.Fatalf("night %d: the store has %+v, want %s, %s", night, all, good, want)
		}
	}
	saveNight()
	if files, err := os.ReadDir(s.Dir); err != nil || len(files) != 2 {
		t.Errorf("after the hold, the store has %v, %v", files, err)
	}
}

func TestDamagedHoldFileStillHolds(t *testing.T) {
	s, err := OpenStore(nil, t.TempDir())
	testenv.Must(t, err)
	held, _ := addNight(t, s, 1, 1, nil)
	testenv.Must(t, os.WriteFile(filepath.Join(s.Dir, holdPrefix(held)+"X"), []byte(`{"loss":`), 0o600))
	_, saved := addNight(t, s, 2, 1, nil)
	if pruned, err := (&Retention{Keep: 1}).PruneAfter(t.Context(), noCluster(), s, saved); err != nil || len(pruned.Gone) > 0 {
		t.Errorf("pruned %v, %v", pruned.Gone, err)
	}
}

// TestS3Locked uses a real bucket with Object Lock, in which ours come after more objects than one listing returns.
//
//test:needs s3
func TestS3Locked(t *testing.T) {
	testenv.IsolateAWS(t)
	root := t.TempDir()
	addr, _ := testenv.StartS3(t, "127.0.0.1", "--region", "moon-1", "posix", "--sidecar", t.TempDir(), "--versioning-dir", t.TempDir(), root)
	t.Setenv("AWS_REGION", "moon-1")
	t.Setenv("AWS_ENDPOINT_URL", "http://"+addr)
	s, err := OpenStore(nil, "s3://locked")
	testenv.Must(t, err)
	client := s.files.(*objects).client
	if at := client.EndpointURL().Host; at != addr {
		t.Fatalf("the endpoint is %s", at)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	testenv.Must(t, lab.Until(ctx, "a bucket", func(ctx context.Context) error {
		return client.MakeBucket(ctx, "locked", minio.MakeBucketOptions{ObjectLocking: true})
	}))
	for i := range 1100 {
		testenv.Must(t, os.WriteFile(filepath.Join(root, "locked", fmt.Sprintf("0-other-%d", i)), nil, 0o600))
	}
	held, _ := addNight(t, s, 1, 1, nil)
	free, _ := addNight(t, s, 2, 1, nil)
	on := minio.LegalHoldEnabled
	testenv.Must(t, client.PutObjectLegalHold(ctx, "locked", held+dataExt+ageExt, minio.PutObjectLegalHoldOptions{Status: &on}))
	_, saved := addNight(t, s, 3, 1, nil)
	pruned, err := (&Retention{Keep: 1}).PruneAfter(ctx, noCluster(), s, saved)
	gone := pruned.Gone
	if !errors.Is(err, ErrLocked) || !strings.Contains(err.Error(), "legal hold") || len(gone) != 1 || gone[0].Name != free {
		t.Errorf("pruned %v, %v", gone, err)
	}

	retained, _ := addNight(t, s, 6, 1, nil)
	governance, until := minio.Governance, time.Now().Add(time.Hour)
	retention := minio.PutObjectRetentionOptions{Mode: &governance, RetainUntilDate: &until}
	testenv.Must(t, client.PutObjectRetention(ctx, "locked", retained+indexExt, retention))
	if err := s.removeEntry(ctx, Entry{Name: retained}); !errors.Is(err, ErrLocked) {
		t.Errorf("deleting a retained snapshot: %v", err)
	}

	mode, days, unit := minio.Compliance, uint(1), minio.Days
	testenv.Must(t, client.SetObjectLockConfig(ctx, "locked", &mode, &days, &unit))
	large, _ := addNight(t, s, 4, largestPut+1, nil)
	addNight(t, s, 5, 1, nil)
	e, err := s.Find(ctx, OfData, large)
	testenv.Must(t, err)
	if err := s.removeEntry(ctx, e); !errors.Is(err, ErrLocked) {
		t.Errorf("deleting a locked snapshot: %v", err)
	}
	if names, err := s.ListFiles(ctx); err != nil || len(names) != 1100+5*2 {
		t.Errorf("%d objects, %v", len(names), err)
	}

	elsewhere, err := OpenStore(nil, "s3://locked?region=mars-1")
	testenv.Must(t, err)
	if _, err := elsewhere.List(ctx, OfData); err == nil || !strings.Contains(err.Error(), "moon-1") {
		t.Errorf("the wrong region: %v", err)
	}
}
