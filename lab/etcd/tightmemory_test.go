package etcd_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// The members are those of two clusters, so that they can have different values at the same revision.
//
//test:needs labs
func TestMembersWithTightMemoryAreComparedByTheirKeys(t *testing.T) {
	t.Parallel()
	plain := func(s *lab.Spec) { s.TLS = "off" }
	one := labtest.Up(t, 1, 0, plain)
	other := labtest.Up(t, 1, 0, plain)
	tight := one.Nodes[0]
	compare := func(wantEqual, wantOfKeys bool) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		hashes, err := etcd.Hashes(ctx, one.Cluster, tight, other.Nodes[0])
		if err != nil {
			t.Fatal(err)
		}
		if hashes[0].Revision != hashes[1].Revision || etcd.Equal(hashes) != wantEqual {
			t.Errorf("got %s, want one revision, and equal: %t", etcd.Describe(hashes), wantEqual)
		}
		if hashes[0].OfKeys != wantOfKeys || hashes[1].OfKeys != wantOfKeys {
			t.Errorf("got %+v, want hashes of keys: %t", hashes, wantOfKeys)
		}
	}

	one.Put(t, "color", "blue")
	other.Put(t, "color", "blue")
	tight.Etcd.MemoryLimit = 1 << 30
	compare(true, false)

	tight.Etcd.MemoryLimit = 1
	compare(true, true)
	if _, err := etcd.HashAt(t.Context(), one.Cluster, tight, 2); !errors.Is(err, etcd.ErrNotComparable) {
		t.Errorf("etcd was asked for its hash: %v", err)
	}

	one.Put(t, "size", "small")
	other.Put(t, "size", "large")
	compare(false, true)
}
