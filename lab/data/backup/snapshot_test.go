package backup_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// up makes a lab for one test.
func up(t *testing.T, members int) *lab.Env { return labtest.Up(t, members, 0, nil).Env }

func store(t *testing.T, e *lab.Env, ref string) backup.Store {
	t.Helper()
	s, err := backup.OpenStore(e, ref)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func put(t *testing.T, e *lab.Env, kv ...string) {
	t.Helper()
	(&labtest.Lab{Env: e}).Put(t, kv...)
}

// readKeys reads a snapshot of the lab's store, or the cluster.
func readKeys(ctx context.Context, t *testing.T, e *lab.Env, snapshot string) etcd.Keys {
	t.Helper()
	keys, _, err := backup.ReadKeys(ctx, e, backup.Verify{Snapshot: snapshot})
	testenv.Must(t, err)
	return keys
}

// testFile verifies files of a snapshot without a lab.
func testFile(t *testing.T, good []byte) {
	alone, dir := &lab.Env{Cluster: &lab.Cluster{}}, t.TempDir()
	write := func(name string, data []byte) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	z.Write(good)
	z.Close()
	whole, copied := write("whole.db", good), write("copied.db", good[:len(good)-32])
	write("whole.json", []byte(`{"of": "another program"}`))
	for file, noChecksum := range map[string]bool{whole: false, copied: true, write("packed.db.gz", packed.Bytes()): false, write("packed.db", packed.Bytes()): false} {
		v := backup.Verify{Snapshot: file, Copy: true}
		if b, err := v.Do(t.Context(), alone); err != nil || b.Data.Keys != 3 || b.Data.NoChecksum != noChecksum || v.SameCluster {
			t.Errorf("%s: %+v, %v", file, b, err)
		}
	}
	for file, says := range map[string]string{
		write("end.db", good[:len(good)-5]):             "the trailer is truncated",
		write("half.db", good[:len(good)/2]):            "it is truncated",
		write("half.db.gz", packed.Bytes()[:100]):       "can't be unpacked",
		write("text", bytes.Repeat([]byte("no "), 999)): "something else",
	} {
		_, err := (&backup.Verify{Snapshot: file, Copy: true}).Do(t.Context(), alone)
		refused(t, err, says)
	}
	d, err := backup.Diff{Kind: backup.OfData}.Do(t.Context(), alone, whole, copied)
	if err != nil || len(d.Keys) > 0 || len(d.NoChecksum) != 1 || d.NoChecksum[0] != copied {
		t.Errorf("compared: %+v, %v", d, err)
	}
}

// refused wants a finding that says text.
func refused(t *testing.T, err error, text string) {
	t.Helper()
	var f *lab.Failure
	if !errors.As(err, &f) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want a refusal that says %q", err, text)
	}
}

// clean wants nothing left of what was tried, on hosts or in the store.
func clean(t *testing.T, e *lab.Env) {
	t.Helper()
	for _, m := range e.Nodes {
		if left, _ := filepath.Glob(filepath.Join(m.Host.Dir(), ".*")); len(left) > 0 {
			t.Errorf("left on %s: %q", m.Name, left)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(store(t, e, "").Dir, ".*")); len(left) > 0 {
		t.Errorf("left in the store: %q", left)
	}
}

//test:needs labs
func TestSnapshot(t *testing.T) {
	t.Parallel()
	e := up(t, 3)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	put(t, e, "Gabon", "Bona nit", "/registry/pods/default/a", "1", "/registry/pods/default/b", "2")
	kept := store(t, e, "")

	name, index, err := (&backup.SaveSnapshot{Label: "first"}).Do(ctx, e)
	if err != nil {
		t.Fatal(err)
	}
	side := index.Data
	clean(t, e)
	if side.Keys != 3 || side.Prefixes["/registry/pods/"] != 2 || side.Prefixes[""] != 1 || side.Led || side.Revision < side.Floor || side.Floor < 4 ||
		index.Highest < side.Revision || len(side.Members) != 3 || side.Storage == "" || len(index.CAs) != 1 {
		t.Errorf("index %+v", index)
	}
	if side.Boot == nil || side.Boot.Hash != side.Hash || side.Boot.Compared != "equal to the source's" || side.Boot.Keys != 3 {
		t.Errorf("booted %+v", side.Boot)
	}
	found, err := kept.Find(ctx, backup.OfData, "first")
	if err != nil || found.Name != name || found.Verify(ctx, "") != nil {
		t.Fatalf("%+v, %v", found, err)
	}
	for _, f := range []string{found.File, found.Index()} {
		if info, err := os.Stat(f); err != nil || info.Mode().Perm()&0o277 != 0 {
			t.Errorf("%s: others may read it, or it can be written to: %v", f, info.Mode())
		}
	}
	good := testenv.ReadFile(t, found.File)

	t.Run("another one", func(t *testing.T) {
		put(t, e, "Gabon", "Ambolo", "new", "1")
		second, index, err := (&backup.SaveSnapshot{Label: "second", Member: "m2", NoBoot: true}).Do(ctx, e)
		if err != nil || second == name || index.Data.Boot != nil || index.Data.Source != "m2" {
			t.Fatalf("%s, %v", second, err)
		}
		a := readKeys(ctx, t, e, "first")
		b := readKeys(ctx, t, e, backup.Latest)
		live := readKeys(ctx, t, e, backup.Live)
		if got := fmt.Sprint(backup.DiffKeys(a, b)); got != "[~ Gabon + new]" {
			t.Error(got)
		}
		if got := backup.DiffKeys(b, live); len(got) > 0 {
			t.Errorf("the cluster has not changed: %v", got)
		}
	})
	t.Run("verify", func(t *testing.T) {
		for _, v := range []backup.Verify{{Snapshot: "first", Boot: true}, {Snapshot: found.File}} {
			if got, err := v.Do(ctx, e); err != nil || got.Data.Keys != 3 || v.Boot && got.Data.Boot.Hash != side.Hash {
				t.Errorf("%+v: %+v, %v", v, got, err)
			}
		}
		file := filepath.Join(t.TempDir(), "one.db")
		for _, c := range []struct {
			data []byte
			says string
		}{
			{good[:len(good)-32], "trailer is truncated"},
			{nil, "an empty file"},
		} {
			if err := os.WriteFile(file, c.data, 0o600); err != nil {
				t.Fatal(err)
			}
			_, err := (&backup.Verify{Snapshot: file}).Do(ctx, e)
			refused(t, err, c.says)
		}
		for ref, says := range map[string]string{"third": "2 others", filepath.Dir(file): "has no snapshot", file + ".part": "never saved completely", file + "x": "does not exist"} {
			_, err := (&backup.Verify{Snapshot: ref}).Do(ctx, e)
			refused(t, err, says)
		}
		clean(t, e)
	})
	t.Run("file without a lab", func(t *testing.T) { testFile(t, good) })
	t.Run("export", func(t *testing.T) {
		to := filepath.Join(t.TempDir(), "out.db")
		if err := found.Export(ctx, to, "", backup.Packing{}); err != nil {
			t.Fatal(err)
		}
		if _, err := (&backup.Verify{Snapshot: to}).Do(ctx, e); err != nil {
			t.Error(err)
		}
		if err := found.Export(ctx, to, "", backup.Packing{}); !errors.Is(err, os.ErrExist) {
			t.Errorf("exported over another: %v", err)
		}
		if err := found.Export(ctx, to+".gz", "", backup.Packing{}); err == nil {
			t.Error("exported under a name that says something else")
		}
		packed := filepath.Join(t.TempDir(), "packed.db")
		if err := found.Export(ctx, packed, "", backup.Packing{Compress: true}); err == nil {
			t.Error("exported unpacked where a packed file was wanted")
		}
		archive, elsewhere := filepath.Join(t.TempDir(), "out.tar"), t.TempDir()
		if err := found.Export(ctx, archive, "", backup.Packing{}); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second time it is there already
			if got, err := (&backup.Import{Store: elsewhere}).Do(ctx, e, archive); err != nil || got != name {
				t.Errorf("imported %q, %v", got, err)
			}
		}
		if _, err := (&backup.Verify{Snapshot: "first", Store: elsewhere}).Do(ctx, e); err != nil {
			t.Error(err)
		}
		other := strings.Replace(string(testenv.ReadFile(t, strings.TrimSuffix(to, ".db")+".json")), side.SHA256, strings.Repeat("0", 64), 1)
		if err := os.WriteFile(strings.TrimSuffix(to, ".db")+".json", []byte(other), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := (&backup.Verify{Snapshot: to}).Do(ctx, e)
		refused(t, err, "not the one in its index")
	})
	t.Run("packed", func(t *testing.T) { testPacked(t, ctx, e) })
	t.Run("interrupted", func(t *testing.T) {
		short, cancel := context.WithCancel(ctx)
		defer cancel()
		go func() { // as soon as there is something that could be left
			defer cancel()
			for short.Err() == nil {
				if begun, _ := filepath.Glob(filepath.Join(kept.Dir, ".*")); len(begun) > 0 {
					return
				}
				time.Sleep(time.Millisecond)
			}
		}()
		if _, _, err := (&backup.SaveSnapshot{}).Do(short, e); err == nil {
			t.Error("it went on")
		}
		clean(t, e)
		if all, err := kept.List(ctx, backup.OfData); err != nil || len(all) != 2 {
			t.Errorf("%d snapshots, %v", len(all), err)
		}
	})
	t.Run("prune", func(t *testing.T) {
		second, err := kept.Find(ctx, backup.OfData, "second")
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(os.Remove(second.File), os.WriteFile(second.File, good[:5000], 0o400)); err != nil {
			t.Fatal(err)
		}
		pruned, err := (&backup.Prune{Kind: backup.OfData, Retention: backup.Retention{Keep: 1}}).Do(ctx, e, true)
		if err != nil || len(pruned.Kept) != 2 || len(pruned.Gone) != 0 {
			t.Errorf("the last good one would go: %v, %v", pruned, err)
		}
		if err := errors.Join(os.Remove(found.File), os.WriteFile(found.File, good[:6000], 0o400)); err != nil {
			t.Fatal(err)
		}
		_, err = (&backup.Prune{Kind: backup.OfData, Keep: 1}).Do(ctx, e, false)
		if err == nil || !strings.Contains(err.Error(), "no snapshot is valid") {
			t.Errorf("pruned without a good one: %v", err)
		}
		if all, err := kept.List(ctx, backup.OfData); err != nil || len(all) != 2 {
			t.Errorf("%d snapshots, %v", len(all), err)
		}
	})
}

// testPacked keeps snapshots compressed and encrypted, in a store of their own.
func testPacked(t *testing.T, ctx context.Context, e *lab.Env) {
	mine, to := keys(t)
	other, _ := keys(t)
	open, _ := keys(t)
	testenv.Must(t, os.Chmod(open, 0o644))
	dir := filepath.Join(t.TempDir(), "store")
	kept := store(t, e, dir)
	save := func(s backup.SaveSnapshot) backup.Entry {
		s.Store, s.NoBoot = dir, true
		if err := s.Valid(); err != nil {
			t.Fatal(err)
		}
		name, index, err := s.Do(ctx, e)
		if err != nil {
			t.Fatal(err)
		}
		found, err := kept.Find(ctx, backup.OfData, name)
		if err != nil || found.Backup.Data.SHA256 != index.Data.SHA256 {
			t.Fatal(found, err)
		}
		if found.Backup.Data.Size == int64(len(testenv.ReadFile(t, found.File))) {
			t.Errorf("%s is not packed", found.File)
		}
		return found
	}
	_, err := labtest.Connect(t, e.Cluster).Put(ctx, "customers/acme", "gold")
	testenv.Must(t, err)
	small := save(backup.SaveSnapshot{Compress: true})
	if err := small.Verify(ctx, ""); err != nil || !strings.HasSuffix(small.File, ".db.zst") {
		t.Errorf("%s: %v", small.File, err)
	}
	secret := save(backup.SaveSnapshot{Label: "secret", Compress: true, Recipients: []string{to}})
	if !strings.HasSuffix(secret.File, ".db.zst.age") || strings.Contains(string(testenv.ReadFile(t, secret.File)), "Ambolo") {
		t.Errorf("%s is not encrypted", secret.File)
	}
	const prefix = "customers/"
	showsPrefix := func(e backup.Entry) bool { return strings.Contains(string(testenv.ReadFile(t, e.Index())), prefix) }
	if !showsPrefix(small) || showsPrefix(secret) {
		t.Errorf("expected %s in the index of the plain snapshot, and only there", prefix)
	}
	if _, err := (&backup.Verify{Snapshot: "secret", Store: dir, Identity: mine, Boot: true}).Do(ctx, e); err != nil {
		t.Error(err)
	}
	refused(t, secret.Verify(ctx, ""), "is encrypted")
	refused(t, secret.Verify(ctx, other), "encrypted for another key")
	if err := secret.Verify(ctx, open); err == nil || !strings.Contains(err.Error(), "readable by others") {
		t.Errorf("a key that others may read: %v", err)
	}
	if err := secret.Verify(ctx, secret.Index()); err == nil || strings.Contains(err.Error(), "sha256") {
		t.Errorf("a key that is none: %v", err)
	}
	archive := filepath.Join(t.TempDir(), "plain.tar")
	if err := secret.Export(ctx, archive, mine, backup.Packing{}); err != nil {
		t.Fatal(err)
	}
	if _, err := (&backup.Import{Store: dir, Identity: mine}).Do(ctx, e, archive); err != nil {
		t.Error(err)
	}
	if _, err := (&backup.Import{Store: dir}).Do(ctx, e, archive); err == nil {
		t.Error("an encrypted snapshot that can't be read was taken for the same")
	}
	if _, err := os.Stat(secret.File); err != nil {
		t.Errorf("plain data took the place of encrypted data: %v", err)
	}
	to = filepath.Join(t.TempDir(), "plain.db")
	if err := secret.Export(ctx, to, mine, backup.Packing{}); err != nil {
		t.Fatal(err)
	}
	if _, err := (&backup.Verify{Snapshot: to}).Do(ctx, e); err != nil {
		t.Error(err)
	}
	for _, entry := range []backup.Entry{small, secret} {
		data := testenv.ReadFile(t, entry.File)
		for _, bad := range [][]byte{data[:len(data)/2], append(append([]byte(nil), data[:len(data)-9]...), "damaged.."...)} {
			if err := errors.Join(os.Remove(entry.File), os.WriteFile(entry.File, bad, 0o400)); err != nil {
				t.Fatal(err)
			}
			refused(t, entry.Verify(ctx, mine), "unpacked")
		}
	}
	if pruned, _ := (&backup.Prune{Kind: backup.OfData, Store: dir, Keep: 1, Identity: mine}).Do(ctx, e, false); len(pruned.Gone) > 0 {
		t.Error("pruned without a good one")
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != 4 {
		t.Errorf("in the store: %v, %v", files, err)
	}
	for _, r := range []string{"age1", "ssh-rsa x", mine} {
		if (&backup.SaveSnapshot{Recipients: []string{r}}).Valid() == nil {
			t.Errorf("%q is a recipient", r)
		}
	}
}

func TestObject(t *testing.T) {
	for key, want := range map[string]string{
		"/registry/pods/default/nginx":                              "pods/default/nginx",
		"/registry/namespaces/default":                              "namespaces/default",
		"/registry/services/specs/default/kubernetes":               "services/default/kubernetes",
		"/registry/services/endpoints/default/kubernetes":           "endpoints/default/kubernetes",
		"/registry/apiregistration.k8s.io/apiservices/v1.":          "apiservices.apiregistration.k8s.io/v1.",
		"/registry/cilium.io/ciliumnodes/m1":                        "ciliumnodes.cilium.io/m1",
		"/registry/leases/kube-node-lease/m1":                       "leases/kube-node-lease/m1",
		"/registry/health":                                          "",
		"Gabon":                                                     "",
		"compact_rev_key":                                           "",
		"/other/pods/default/nginx":                                 "",
		"/registry/clusterroles/system:controller:route-controller": "clusterroles/system:controller:route-controller",
	} {
		if got := backup.Object(key); got != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
}

func TestLabels(t *testing.T) {
	for label, ok := range map[string]bool{"before-upgrade": true, "a1": true, "latest": false, "-a": false, "a/b": false, "..": false, "A": false, strings.Repeat("a", 65): false} {
		if err := (&backup.SaveSnapshot{Label: label}).Valid(); (err == nil) != ok {
			t.Errorf("%q: %v", label, err)
		}
	}
	if (&backup.SaveSnapshot{Survivor: true}).Valid() == nil {
		t.Error("a survivor without a name")
	}
}

func TestSeen(t *testing.T) {
	c := &lab.Cluster{Dir: t.TempDir()}
	if n, err := backup.Highest(c); n != 0 || err != nil {
		t.Errorf("%d, %v", n, err)
	}
	for _, r := range []struct {
		cluster   string
		rev, more int64
		want      int64
	}{{"a", 5, 0, 5}, {"b", 3, 0, 5}, {"a", 3, 9, 9}, {"a", 1, 1, 9}} {
		look := []lab.Status{{Up: true, Cluster: r.cluster, Revision: r.rev}, {Cluster: "not up"}}
		if n, err := backup.Record(c, look, r.more); n != r.want || err != nil {
			t.Errorf("%+v: %d, %v", r, n, err)
		}
	}
	ids, err := backup.Clusters(c)
	if err != nil || strings.Join(ids, " ") != "a b" {
		t.Errorf("%q, %v", ids, err)
	}
	if n, err := backup.Highest(c); n != 9 || err != nil {
		t.Errorf("%d, %v", n, err)
	}
}
