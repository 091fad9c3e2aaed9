package datadir

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// The list is right while a database is written all the time, and however bbolt stores it.
func TestDatabaseMembers(t *testing.T) {
	for _, size := range []int{4096, 16384} {
		for _, n := range []int{3, 12, 80} { // in the page of the buckets, in one page, in several
			t.Run(fmt.Sprintf("%d members in pages of %d bytes", n, size), func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				file := filepath.Join(dir, "member", "snap", "db")
				if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
					t.Fatal(err)
				}
				db, err := bbolt.Open(file, 0o600, &bbolt.Options{PageSize: size, NoSync: true})
				if err != nil {
					t.Fatal(err)
				}
				defer db.Close()
				var want []string
				write := func(bucket, key, value string) {
					err := db.Update(func(tx *bbolt.Tx) error {
						b, err := tx.CreateBucketIfNotExists([]byte(bucket))
						if err != nil {
							return err
						}
						return b.Put([]byte(key), []byte(value))
					})
					if err != nil && !t.Failed() { // a test that has failed closes the database
						t.Error(err)
					}
				}
				for i := range n {
					name := fmt.Sprintf("m%02d", i)
					record, err := json.Marshal(map[string]any{"id": i + 1, "name": name, "peerURLs": []string{"https://10.0.0.1:2380"}, "isLearner": i == 1})
					if err != nil {
						t.Fatal(err)
					}
					write("members", etcd.HexID(uint64(i)+1000), string(record))
					want = append(want, name)
				}
				ctx, cancel := context.WithCancel(t.Context())
				written := make(chan struct{})
				go func() {
					defer close(written)
					for i := 0; ctx.Err() == nil; i++ {
						write("key", fmt.Sprintf("%08d", i%5000), fmt.Sprintf("%0500d", i))
						time.Sleep(100 * time.Millisecond) // as etcd does
					}
				}()
				m := &lab.Node{Name: "m1", Host: testenv.Host{}, Etcd: lab.Etcd{DataDir: dir}}
				for range 5 {
					got, err := DatabaseMembers(t.Context(), m)
					var names []string
					for _, x := range got {
						names = append(names, x.Name)
					}
					slices.Sort(names)
					if err != nil || !slices.Equal(names, want) || !slices.ContainsFunc(got, func(x etcd.Listed) bool { return x.Learner && x.ID == 2 }) {
						t.Fatalf("%v: %v", err, names)
					}
				}
				cancel()
				<-written
			})
		}
	}
}
