package recovery_test

import (
	"context"
	"fmt"
	"path"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/move"
)

// revision is that of the cluster that serves.
func (b *bench) revision() (rev int64) {
	b.t.Helper()
	b.Client(b.t, func(ctx context.Context, cli *clientv3.Client) error {
		r, err := cli.Get(ctx, "x")
		if err == nil {
			rev = r.Header.Revision
		}
		return err
	})
	return rev
}

// kept are the names of what operations keep until it is discarded.
var kept = []string{"*before-*", "*left-*", "*undone-*", "*back-*"}

// left lists what an operation may have forgotten on the hosts.
func (b *bench) left(patterns ...string) string {
	b.t.Helper()
	var out []string
	for _, m := range b.Nodes {
		for _, p := range patterns {
			out = append(out, strings.Fields(b.onHost(m, "find", m.Host.Dir(), "-name", p))...)
		}
	}
	return strings.Join(out, " ")
}

// The data and the configuration of a member that left are kept until they are discarded.
//
//test:needs labs
func TestDiscard(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 1)
	b.Put(t, "key", "value")
	for _, to := range []string{"m2", "m1"} {
		if err := operation.Run(t.Context(), b.Env, "switch", &move.Switch{To: []string{to}, Method: "stretch"}, operation.Options{}); err != nil {
			t.Fatal(err)
		}
	}
	if left := strings.Fields(b.left(kept...)); len(left) != 4 {
		t.Errorf("kept %q, want data and configuration of each host", left)
	}
	for range 2 {
		if err := gate.PassUnasked(t.Context(), b.Env, &recovery.Discard{}); err != nil {
			t.Error(err)
		}
	}
	if left := b.left(kept...); left != "" {
		t.Errorf("left after all was discarded: %s", left)
	}
	b.Has(t, "key", "value")
}

// Nested temporary directories make the path long, as a user's home and the name of a drill may do.
//
//test:needs labs
func TestSwitchBySnapshotOnHostsWhoseDirectoriesAreTooDeepForASocket(t *testing.T) {
	t.Setenv("GOTMPDIR", t.TempDir())
	t.Run("nested", switchInDeepDirectories)
}

func switchInDeepDirectories(t *testing.T) {
	b := up(t, 1, 1)
	if dir := b.Nodes[0].Host.Dir(); len(dir+"/door") <= 103 {
		t.Fatalf("%s is too short for this test", dir)
	}
	b.Put(t, "kept", "1")
	if err := operation.Run(t.Context(), b.Env, "switch", &move.Switch{To: []string{"m2"}, Method: "snapshot"}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	b.Has(t, "kept", "1")
	if left := b.left("door*"); left != "" {
		t.Errorf("left: %s", left)
	}
}

//test:needs labs
func TestSwitchBySnapshot(t *testing.T) {
	t.Parallel()
	b := up(t, 2, 2)
	b.Put(t, "kept", "1")
	old, _ := b.cluster()
	there := func(o operation.Options, change func(*move.Switch)) error {
		op := &move.Switch{To: []string{"m3", "m4"}, Method: "snapshot"}
		if change != nil {
			change(op)
		}
		if err := op.Valid(); err != nil {
			t.Fatal(err)
		}
		return operation.Run(t.Context(), b.Env, "switch", op, o)
	}

	b.refused(there(operation.Options{}, func(s *move.Switch) { s.To = []string{"m2", "m3"} }), "needs other hosts")
	for _, s := range []move.Switch{
		{To: []string{"m3"}, Method: "magic"},
		{To: []string{"m3"}, Method: "stretch", Bump: true},
		{To: []string{"m3", "m3"}, Method: "snapshot"},
		{Method: "snapshot"},
	} {
		if drill.Check(&s) == nil {
			t.Errorf("%+v is taken for good", s)
		}
	}

	// A write slips in between the snapshot and the stop: it is seen, and kept.
	err := there(operation.Options{Written: func(n int) error {
		if n != 6 { // the plan, two steps, and the beginning of the third
			return nil
		}
		m := b.Nodes[0]
		_, err := m.Host.Run(t.Context(), lab.Cmd{Argv: []string{path.Join(m.Etcd.Bin, "etcdctl"), "--endpoints=unix://" + path.Join(m.Host.Dir(), "door"), "put", "slipped", "in"}})
		return err
	}}, nil)
	b.says(err, "accepted a write after the snapshot", "all steps were undone")
	b.serves(old, 2)
	b.Has(t, "slipped", "in")

	before := b.revision()
	if err := there(operation.Options{}, nil); err != nil {
		t.Fatal(err)
	}
	first, voters := b.cluster()
	if first == old || voters != 2 || b.revision() != before {
		t.Errorf("cluster %x at revision %d with %d voters, want another one than %x at %d with 2", first, b.revision(), voters, old, before)
	}
	b.Has(t, "kept", "1")
	b.Has(t, "slipped", "in")
	if said := b.Notes(); !strings.Contains(said, fmt.Sprintf("has the same data as the old members at revision %d", before)) || !strings.Contains(said, "the cluster accepted no writes for") {
		t.Errorf("it did not say how it went:\n%s", said)
	}

	// And back, onto the hosts that were left, far above.
	b.Put(t, "kept", "2")
	b.Notes()
	if err := there(operation.Options{}, func(s *move.Switch) { s.To, s.Bump = []string{"m1", "m2"}, true }); err != nil {
		t.Fatal(err)
	}
	if said := b.Notes(); strings.Contains(said, "are lost") {
		t.Errorf("a switch loses no write:\n%s", said)
	}
	if now, _ := b.cluster(); now == first || now == old || b.revision() < 1_000_000_000 {
		t.Errorf("cluster %x at revision %d, want one that never was, above a billion", now, b.revision())
	}
	b.Has(t, "kept", "2")
	if left := b.left("door", "switch-*", "restore-*", "*.open-*"); left != "" {
		t.Errorf("left: %s", left)
	}
	if err := gate.PassUnasked(t.Context(), b.Env, &recovery.Discard{}); err != nil {
		t.Error(err)
	}
	if left := b.left(kept...); left != "" {
		t.Errorf("left after all was discarded: %s", left)
	}
}
