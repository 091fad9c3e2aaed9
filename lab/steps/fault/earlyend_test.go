package fault_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

func findEnd(t *testing.T, f lab.Fault, e *lab.Env) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	evidence, err := f.(lab.EndFinder).FindEnd(ctx, e)
	if err != nil {
		t.Fatal(err)
	}
	return evidence
}

// awaitEnd requires that a fault notices that somebody else has undone it.
func awaitEnd(t *testing.T, f lab.Fault, e *lab.Env) {
	t.Helper()
	testenv.Until(t, 30*time.Second, "the end of the fault", func(context.Context) error {
		if findEnd(t, f, e) == "" {
			return errors.New("FindEnd doesn't see it")
		}
		return nil
	})
}

//test:needs labs
func TestFaultsNoticeTheirEnd(t *testing.T) {
	t.Parallel()
	b := newBed(t, spec(3, 0))
	faults := map[string]lab.Fault{
		"crash":       &fault.Crash{Member: on("m3")},
		"pause":       &fault.Pause{Member: on("m3")},
		"wipe":        &fault.Wipe{Member: on("m3")},
		"corrupt":     &fault.Corrupt{Member: on("m3"), What: "db-gone"},
		"cut":         &fault.Cut{Member: on("m3"), Shape: "isolate", Mode: "reject"},
		"take-port":   &fault.TakePort{Member: on("m3"), Port: "client"},
		"certificate": &fault.Certificate{Member: on("m3"), Pair: "client", How: "expired"},
	}
	if b.Capabilities.Lacks([]lab.Capability{lab.CapTrace}) == nil {
		faults["slow-disk"] = &fault.SlowDisk{Member: on("m3"), File: "wal", Call: "sync", Delay: 5 * time.Millisecond}
	}
	for name, f := range faults {
		t.Run(name, func(t *testing.T) {
			b := b.in(t)
			e := b.env(name)
			b.aim(f, e)
			heal := b.begin(f, e)
			if evidence := findEnd(t, f, e); evidence != "" {
				t.Errorf("it is active, but FindEnd says: %s", evidence)
			}
			heal()
			awaitEnd(t, f, e)
			b.ready(3)
		})
	}
}

//test:needs labs
func TestDiskFaultsSurviveARestart(t *testing.T) {
	t.Parallel()
	b := newBed(t, spec(1, 0))
	if why := b.Capabilities.Lacks([]lab.Capability{lab.CapTrace}); why != nil {
		t.Skip(why)
	}
	for _, f := range []lab.Fault{
		&fault.SlowDisk{Member: on("m1"), File: "wal", Call: "sync", Delay: 30 * time.Millisecond},
		&fault.FailDisk{Member: on("m1"), File: "wal", Call: "write", Error: "EIO"},
	} {
		e := b.env(f.Doc())
		b.aim(f, e)
		heal := b.begin(f, e)
		if err := b.Nodes[0].Etcd.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		b.start(t, "m1")
		until(t, f, e, lab.Active)
		heal()
	}
}

//test:needs labs
func TestWALOutsideTheDataDirectoryIsNotCalledGone(t *testing.T) {
	t.Parallel()
	b := newBed(t, spec(1, 0))
	b.Nodes[0].Etcd.WALDir = t.TempDir()
	f := &fault.Corrupt{Member: on("m1"), What: "wal-gone"}
	e := b.env("gone")
	b.aim(f, e)
	if err := f.Inject(t.Context(), e); err == nil || !strings.Contains(err.Error(), "has a wal-dir") {
		t.Errorf("got %v, want a refusal", err)
	}
}
