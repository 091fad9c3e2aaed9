package main

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// rehearse measures the whole command `rehearse --members 1` against etcdutl snapshot restore and the start of etcd.
func (b *bench) rehearse(ctx context.Context) error {
	spec := newSpec(1)
	spec.Quota = 8 << 30
	e, down, err := b.upFilled(ctx, "bench-rehearse", spec, 1, 1024)
	if err != nil {
		return err
	}
	defer down()
	m, file := e.Nodes[0], filepath.Join(b.dir, "rehearse.db")
	defer func() { _ = os.Remove(file) }()
	if _, err := etcd.Tool(ctx, e, m, "etcdctl", "snapshot", "save", file); err != nil {
		return err
	}
	if err := errors.Join(etcd.Stop(ctx, e, m), os.RemoveAll(m.Etcd.DataDir), addKeys(file, b.keys-1)); err != nil {
		return err
	}
	e.ExpectFile(file)
	var ours, floor []float64
	for range 3 {
		start := time.Now()
		err := restoreAndStart(ctx, e, file)
		floor = append(floor, since(start))
		if err := errors.Join(err, etcd.Stop(ctx, e, m), os.RemoveAll(m.Etcd.DataDir)); err != nil {
			return err
		}
		start = time.Now()
		if err := (&largeRun{bench: b}).prepare(ctx, "rehearse", file, "--members=1", "--out", filepath.Join(b.dir, "runs")); err != nil {
			return err
		}
		ours = append(ours, since(start))
	}
	row(fmt.Sprintf("rehearse --members 1, %s keys of 1 KiB (etcdutl, start)", lab.FormatCount(b.keys)), ours, floor, "s")
	return nil
}

// addKeys writes keys of 1 KiB straight into a snapshot, which is much quicker than through etcd.
func addKeys(file string, keys int) error {
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{NoSync: true, InitialMmapSize: keys * 2048})
	if err != nil {
		return err
	}
	var size int64
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 1024)
	for done := 0; done < keys && err == nil; {
		err = db.Update(func(tx *bbolt.Tx) error {
			bucket := tx.Bucket([]byte("key"))
			bucket.FillPercent = 0.9 // as etcd does
			last, _ := bucket.Cursor().Last()
			revision := int64(binary.BigEndian.Uint64(last))
			for end := min(keys, done+10_000); done < end; done++ {
				revision++
				_, _ = random.Read(value) // never fails
				record, err := proto.Marshal(&mvccpb.KeyValue{Key: fmt.Appendf(nil, "bench/%08d", done), Value: value, CreateRevision: revision, ModRevision: revision, Version: 1})
				if err == nil {
					err = bucket.Put(append(binary.BigEndian.AppendUint64(nil, uint64(revision)), "_\x00\x00\x00\x00\x00\x00\x00\x00"...), record)
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := errors.Join(err, db.View(func(tx *bbolt.Tx) error { size = tx.Size(); return nil }), db.Close(), os.Truncate(file, size)); err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	sum := sha256.New()
	if _, err = io.Copy(sum, f); err == nil {
		_, err = f.Write(sum.Sum(nil))
	}
	return errors.Join(err, f.Sync(), f.Close())
}
