package rehearsal_test

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

func measureHeap() int64 {
	runtime.GC()
	runtime.GC() // pools keep their buffers for one cycle
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// It isn't parallel, because it measures the heap of the process.
//
//test:needs labs
func TestKeysAreFreedBeforeTheDrill(t *testing.T) {
	const keys, keySize = 10_000, 1000
	l := labtest.Up(t, 1, 0, nil)
	seed := action.Seed{Count: keys, Size: 1, Prefix: strings.Repeat("k", keySize)}
	testenv.Must(t, seed.Do(t.Context(), l.Env))
	dir := t.TempDir()
	put(t, dir, "nightly.db", saveSnapshot(t, l), time.Hour)

	for _, members := range []int{1, 3} {
		before := measureHeap()
		o := rehearsal.BackupTest{Source: dir, Members: members}
		o.RunDrill = func(context.Context, lab.Driver, *lab.Drill) (*lab.Report, error) {
			if kept := measureHeap() - before; kept > keys*keySize*3/4 {
				t.Errorf("%d members: %d bytes are kept, and all keys have %d", members, kept, keys*keySize)
			}
			return &lab.Report{Verdict: lab.Pass}, nil
		}
		expect(t, rehearse(t, o, false), lab.Pass, "restore pass")
	}
}
