package action_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

// read asks the cluster, past all actions.
func (b *bench) read(t *testing.T, key string, opts ...clientv3.OpOption) *clientv3.GetResponse {
	t.Helper()
	r, err := labtest.Connect(t, b.Cluster).Get(testenv.Within(t, 30*time.Second), key, opts...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

//test:needs labs
func TestData(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0, nil)

	t.Run("put through every member", func(t *testing.T) {
		b.must(t, &action.Put{}, "key=Gabon", "value=Bona nit", "through=all")
		b.Has(t, "Gabon", "Bona nit")
		commands := b.Commands()
		if len(commands) != 3 {
			t.Fatalf("%d commands journaled, want one per member", len(commands))
		}
		if line := lab.Quote(commands[1].Argv); !strings.Contains(line, "etcdctl --endpoints="+b.Nodes[1].Etcd.LocalURL) || !strings.HasSuffix(line, "put -- Gabon 'Bona nit'") {
			t.Errorf("the journal does not show what an operator would type: %s", line)
		}
		b.must(t, &action.Put{}, "key=-dash", "value=--prefix", "through=m2")
		b.Has(t, "-dash", "--prefix")
		b.Notes()
	})
	t.Run("get", func(t *testing.T) {
		b.must(t, &action.Get{}, "key=Gabon", "through=m3", "serializable=true")
		if n := b.Notes(); !strings.Contains(n, `"Bona nit"`) {
			t.Errorf("journal: %s", n)
		}
		b.must(t, &action.Get{}, "key=nowhere")
		if n := b.Notes(); !strings.Contains(n, "nowhere does not exist") {
			t.Errorf("journal: %s", n)
		}
	})
	t.Run("txn", func(t *testing.T) {
		key := `k "quoted" ü`
		b.must(t, &action.Txn{}, "key="+key, "then=one \\ two")
		b.Has(t, key, `one \ two`)
		b.must(t, &action.Txn{}, "key="+key, "then=not this", "else=three")
		b.Has(t, key, "three")
		b.must(t, &action.Txn{}, "key="+key, "is=three", "then=four")
		b.Has(t, key, "four")
		b.must(t, &action.Txn{}, "key="+key, "is=three", "then=five")
		b.Has(t, key, "four")
		v := &action.Txn{Also: map[string]string{"t/2": "b", "t/3": `"c"`}}
		b.must(t, v, "key=t/1", "then=a", "read="+key, "read-revision=2")
		r := b.read(t, "t/", clientv3.WithPrefix())
		if r.Count != 3 || string(r.Kvs[2].Value) != `"c"` || r.Kvs[0].ModRevision != r.Kvs[2].ModRevision {
			t.Errorf("written in one transaction: %v", r.Kvs)
		}
		b.must(t, &action.Txn{}, "key=t/1", "guard=t/", "prefix=true", "is=a", "then=all", "else=not all")
		b.must(t, &action.Txn{}, "key=t/2", "guard=t/2", "prefix=true", "is=b", "then=one")
		b.Has(t, "t/1", "not all")
		b.Has(t, "t/2", "one")
		b.refused(t, "future revision", &action.Txn{}, "key=t/4", "then=a", "read=t/1", "read-revision=1000000")
		b.Has(t, "t/4", "")
	})
	t.Run("etcdctl with input", func(t *testing.T) {
		b.must(t, &action.Etcdctl{}, "args=put,typed", "input=Bon dia")
		b.Has(t, "typed", "Bon dia")
	})
	t.Run("delete", func(t *testing.T) {
		for i := range 3 {
			b.must(t, &action.Put{}, fmt.Sprintf("key=d/%d", i), "value=x")
		}
		b.must(t, &action.Delete{}, "key=d/1")
		if n := b.read(t, "d/", clientv3.WithPrefix()).Count; n != 2 {
			t.Errorf("%d keys left, want 2", n)
		}
		b.must(t, &action.Delete{}, "key=d/", "prefix=true", "through=m1, m2")
		if n := b.read(t, "d/", clientv3.WithPrefix()).Count; n != 0 {
			t.Errorf("%d keys left, want none", n)
		}
	})
	t.Run("seed", func(t *testing.T) {
		b.must(t, &action.Seed{}, "count=300", "size=4KiB", "prefix=s/")
		r := b.read(t, "s/", clientv3.WithPrefix())
		if r.Count != 300 || string(r.Kvs[299].Key) != "s/00000299" {
			t.Fatalf("%d keys, the last %q", r.Count, r.Kvs[len(r.Kvs)-1].Key)
		}
		seen := map[string]bool{}
		for _, kv := range r.Kvs {
			if len(kv.Value) != 4096 || seen[string(kv.Value)] {
				t.Fatalf("%s: %d bytes, or a value seen before", kv.Key, len(kv.Value))
			}
			seen[string(kv.Value)] = true
		}
		b.must(t, &action.Seed{}, "count=100", "size=16", "prefix=single/", "single=true", "through=m1")
		if now := b.read(t, "single/", clientv3.WithPrefix()); now.Count != 100 || now.Header.Revision != r.Header.Revision+100 {
			t.Errorf("%d single keys made the revision %d of %d", now.Count, now.Header.Revision, r.Header.Revision)
		}
	})
	t.Run("lease", func(t *testing.T) {
		b.must(t, &action.Lease{}, "name=a", "ttl=60s", "key=leased", "value=v")
		if r := b.read(t, "leased"); r.Kvs[0].Lease == 0 || string(r.Kvs[0].Value) != "v" {
			t.Errorf("%v", r.Kvs[0])
		}
		b.must(t, &action.Keepalive{}, "name=a")
		b.must(t, &action.Revoke{}, "name=a")
		b.Has(t, "leased", "")
		b.fails(t, "has expired", &action.Keepalive{}, "name=a")
	})
	t.Run("compact and defrag", func(t *testing.T) {
		b.must(t, &action.Delete{}, "key=s/", "prefix=true")
		rev := b.read(t, "x").Header.Revision
		b.must(t, &action.Compact{}, fmt.Sprintf("revision=%d", rev-1))
		b.refused(t, "required revision has been compacted", &action.Compact{}, "revision=3")
		b.refused(t, "future revision", &action.Compact{}, "revision=1000000")
		b.must(t, &action.Compact{}, "physical=true")
		b.must(t, &action.Compact{}) // nothing new: done already
		b.Notes()
		before := b.status(t, "m1").DBSize
		b.must(t, &action.Defrag{})
		if after := b.status(t, "m1").DBSize; after >= before {
			t.Errorf("database of m1: %d bytes, %d after the defragmentation", before, after)
		}
		var order []string
		for _, c := range b.Commands() {
			order = append(order, c.Host)
		}
		if want := b.leader(t); len(order) != 3 || order[2] != want {
			t.Errorf("defragmented in the order %v, want the leader %s last", order, want)
		}
		b.must(t, &action.Disarm{})
	})
	t.Run("snapshot", func(t *testing.T) {
		b.must(t, &action.Snapshot{}, "member=m2", "file=backup/one.db")
		file, err := backup.Fetch(t.Context(), b.Nodes[1].Host, "backup/one.db", t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := datadir.VerifyFile("one.db", file); err != nil {
			t.Error(err)
		}
		rev, err := datadir.FileRevision(file)
		if now := b.read(t, "x").Header.Revision; err != nil || rev < now {
			t.Errorf("revision %d, %v, want %d", rev, err, now)
		}
		b.fails(t, "already exists", &action.Snapshot{}, "member=m2", "file=backup/one.db")
		b.must(t, &action.Snapshot{}, "member=m2", "file=backup/one.db", "replace=true")
	})
	t.Run("snapshot store", func(t *testing.T) {
		b.must(t, &action.Put{}, "key=below/one", "value=1")
		b.must(t, &action.SnapshotSave{}, "label=kept", "no-boot=true")
		if n := b.Notes(); !strings.Contains(n, "-kept: ") {
			t.Errorf("journal: %s", n)
		}
		b.must(t, &action.SnapshotVerify{}, "snapshot=kept", "boot=true")
		b.must(t, &action.SnapshotVerify{}, "snapshot=backup/one.db", "member=m2")
		b.must(t, &action.RestorePrefix{}, "snapshot=kept", "prefix=below/")
		b.refused(t, "has no key that begins with", &action.RestorePrefix{}, "snapshot=kept", "prefix=nobody/")
		b.must(t, &action.SnapshotPrune{}, "keep=1")
		if said := b.Notes(); !strings.Contains(said, "deleted, 1 kept") {
			t.Errorf("pruned, and said: %s", said)
		}
		for _, bad := range []interface{ Valid() error }{&action.SnapshotPrune{}, &action.RestorePrefix{}} {
			if bad.Valid() == nil {
				t.Errorf("%T without an argument is taken", bad)
			}
		}
		b.refused(t, `no snapshot is named "lost"`, &action.SnapshotVerify{}, "snapshot=lost")
		b.refused(t, "does not exist on m2", &action.SnapshotVerify{}, "snapshot=backup/two.db", "member=m2")
		b.must(t, &action.Etcdutl{}, "member=m2", "args=hashkv,backup/one.db")
		b.refused(t, "the file is damaged", &action.SnapshotVerify{}, "snapshot=backup/one.db", "member=m2")
		b.refused(t, "sha256", &action.Etcdutl{}, "member=m2", "args=snapshot,restore,backup/one.db,--data-dir,nowhere")
		b.refused(t, `want an answer with "nothing"`, &action.Etcdutl{}, "member=m2", "args=version", "says=nothing")
	})
	t.Run("a tool that exits 0 is not believed", func(t *testing.T) { believe(t, b) })
}

// believe gives the members an etcdctl that says yes to everything and does
// nothing: no action may take that for done.
func believe(t *testing.T, b *bench) {
	bin := t.TempDir()
	rev := b.read(t, "x").Header.Revision
	script := fmt.Sprintf("#!/bin/sh\necho '{\"header\":{\"revision\":%d},\"succeeded\":true,\"ID\":77}'\n", rev)
	if err := testenv.WriteProgram(filepath.Join(bin, "etcdctl"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	liar := *b.Cluster
	liar.Nodes = nil
	for _, m := range b.Nodes {
		lying := *m
		lying.Etcd.Bin = bin
		liar.Nodes = append(liar.Nodes, &lying)
	}
	env := *b.Env
	env.Cluster = &liar
	fake := &bench{Lab: &labtest.Lab{Env: &env}}
	follower := b.other(b.leader(t)).Name
	for _, c := range []struct {
		name   string
		action lab.Action
		args   []string
		says   string
	}{
		{"put", &action.Put{}, []string{"key=never", "value=x"}, `want "x", got nothing`},
		{"delete", &action.Delete{}, []string{"key=Gabon"}, "want nothing"},
		{"delete prefix", &action.Delete{}, []string{"key=Ga", "prefix=true"}, "want none, got 1"},
		{"txn", &action.Txn{}, []string{"key=never", "then=x"}, `want "x", got nothing`},
		{"lease", &action.Lease{}, []string{"name=z", "ttl=60s", "value=v"}, `want "v", got nothing`},
		{"member-remove", &action.MemberRemove{}, []string{"member=" + follower}, "member list"},
		{"member-update", &action.MemberUpdate{}, []string{"member=" + follower, "url=wrong"}, "member list"},
		{"move-leader", &action.MoveLeader{}, []string{"to=" + follower}, "want " + follower},
		{"compact", &action.Compact{}, nil, "can still be read"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b.must(t, &action.Put{}, "key=Gabon", "value=Bona nit") // something below to compact
			fake.refused(t, c.says, c.action, c.args...)
		})
	}
	t.Run("snapshot", func(t *testing.T) {
		fake.fails(t, "cannot be read", &action.Snapshot{}, "member=m1", "file=never.db")
	})
}

func TestBadArguments(t *testing.T) {
	for _, c := range []struct {
		action lab.Action
		args   []string
		says   string
	}{
		{&action.Seed{}, []string{"count=0"}, "count"},
		{&action.Seed{}, []string{"size=2MiB"}, "size"},
		{&action.Lease{}, []string{"name=a", "ttl=1500ms"}, "whole seconds"},
		{&action.MemberAdd{}, []string{"url=there"}, "own or wrong"},
		{&action.MemberUpdate{}, []string{"member=m1", "url=there"}, "own, lab or wrong"},
		{&action.Start{}, []string{"member=m1", "state=old"}, "new or existing"},
		{&action.Reconfigure{}, []string{"member=m1"}, "set: expected at least one"},
		{&action.Reconfigure{Set: map[string]string{"a name": "x"}}, []string{"member=m1"}, "name of an etcd setting"},
		{&action.Reconfigure{Set: map[string]string{"name": "x"}}, []string{"rolling=true", "restart=false"}, "rolling"},
		{&action.Compact{}, []string{"revision=-1"}, "revision"},
		{&action.Snapshot{}, []string{"file=/etc/passwd"}, "relative"},
		{&action.Snapshot{}, []string{"file=../x"}, "relative"},
		{&action.Snapshot{}, []string{"file=a/../../x"}, "relative"},
		{&action.SnapshotSave{}, []string{"label=a/b"}, "lowercase"},
		{&action.SnapshotSave{}, []string{"survivor=true"}, "name the member"},
		{&action.SnapshotVerify{}, []string{"member=m1", "snapshot=/etc/passwd"}, "relative"},
		{&action.SnapshotVerify{}, []string{"member=m1", "store=/s"}, "expected one of them"},
		{&action.Etcdutl{}, []string{"member=m1"}, "args: expected at least one"},
		{&action.Watch{}, []string{"name=a", "key=k", "from-revision=-1"}, "from-revision"},
		{&action.Watch{}, []string{"name=a", "key=k", "keepalive=5s"}, "at most every 10s"},
		{&action.Watch{}, []string{"name=a", "key=k", "copies=0"}, "copies"},
		{&action.Txn{}, []string{"key=a", "then=b", "read-revision=3"}, "with read only"},
		{&action.Txn{}, []string{"key=a", "then=b", "also=a=c"}, "keys other than"},
		{&action.Txn{}, []string{"key=a", "then=b", "prefix=true"}, "with guard and is"},
		{&action.Etcdctl{}, []string{"args=put,a", "input=b", "password=c"}, "one of them"},
		{&action.Renew{}, []string{"pair=root"}, "server, peer, client or ca"},
		{&action.Renew{}, []string{"by=both"}, "old or new"},
		{&action.Renew{}, []string{"lasts=10ms"}, "at least 1s"},
		{&action.Trust{}, []string{"ca=all"}, "old, new or both"},
	} {
		err := labtest.Fill(c.action, c.args...)
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%T %v: got %v, want it refused with %q", c.action, c.args, err, c.says)
		}
	}
}
