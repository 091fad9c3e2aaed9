package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// A save that is killed, with any part of the file there, leaves no snapshot
// under any name, and what it leaves the next one deletes.
//
//test:needs labs
func TestSnapshotSaveKilled(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	b := here(t)
	b.must(t, "up", "save", "--members", "1")
	defer b.must(t, "down", "save")
	b.must(t, "do", "seed", "--count", "20000")
	store := filepath.Join(b.dir, "store")
	in := func() (scratch, named []string) {
		scratch, _ = filepath.Glob(filepath.Join(store, ".*"))
		named, _ = filepath.Glob(filepath.Join(store, "[^.]*"))
		return scratch, named
	}
	for _, size := range []int64{0, 1, 1 << 20, 5 << 20, 15 << 20} {
		save := startInBackground(t, b.command("snapshot", "save", "--store", store))
		for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(time.Millisecond) {
			var there int64 = -1
			scratch, _ := in()
			for _, s := range scratch {
				if info, err := os.Stat(s); err == nil {
					there = max(there, info.Size())
				}
			}
			if there >= size {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("no %d bytes in time: %s", size, save.said())
			}
		}
		save.kill()
		if scratch, named := in(); len(scratch) == 0 || len(named) > 0 || strings.Contains(save.said(), "verified") {
			t.Fatalf("killed with %d bytes there: %q, %q: %s", size, scratch, named, save.said())
		}
		if out := b.must(t, "snapshot", "list", "--store", store); !strings.Contains(out, "no snapshots") {
			t.Fatalf("killed with %d bytes there, and there is a snapshot: %s", size, out)
		}
	}
	b.must(t, "snapshot", "save", "--store", store)
	if scratch, named := in(); len(scratch) > 0 || len(named) != 2 {
		t.Fatalf("after one that was not killed: %q, %q", scratch, named)
	}
}
