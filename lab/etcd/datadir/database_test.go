package datadir_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/lease/leasepb"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// write is one change in a database of these tests; an empty value deletes, and
// without a key it is what a revision bump leaves.
type write struct{ key, value string }

// database makes a file as etcd writes it, of changes from revision 2 on.
func database(t testing.TB, writes []write, meta datadir.Bucket) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "db")
	keys := datadir.Bucket{}
	for i, w := range writes {
		keys.AddChange(t, i+2, w.key, w.value, 77)
	}
	datadir.WriteBuckets(t, file, map[string]datadir.Bucket{
		"key":     keys,
		"lease":   {string(binary.BigEndian.AppendUint64(nil, 77)): datadir.Marshal(t, &leasepb.Lease{ID: 77, TTL: 30})},
		"meta":    meta,
		"members": {"2a": []byte(`{"id":42,"peerURLs":["http://10.0.0.21:2380"],"name":"m1"}`)},
	})
	return file
}

func TestReadDatabase(t *testing.T) {
	file := database(t, []write{{"a", "1"}, {"b", "1"}, {"a", "2"}, {"b", ""}, {"c", "1"}, {"c", ""}, {"c", "9"}, {}},
		datadir.Bucket{"finishedCompactRev": datadir.EncodeRevision(3), "storageVersion": []byte("3.7.0")})
	if err := datadir.CheckPages(file); err != nil {
		t.Error(err)
	}
	d, err := datadir.ReadDatabase(file)
	if err != nil {
		t.Fatal(err)
	}
	want := etcd.Keys{"a": {Revision: 4, Sum: etcd.Sum([]byte("2"))}, "c": {Revision: 8, Sum: etcd.Sum([]byte("9"))}}
	if !maps.Equal(d.Keys, want) || d.Revision != 9 || d.Compacted != 3 || d.Storage != "3.7" {
		t.Errorf("%+v", d)
	}
	if len(d.Members) != 1 || d.Members[0].HexID() != "2a" || d.Members[0].Name != "m1" {
		t.Errorf("members %+v", d.Members)
	}
	if len(d.Leases) != 1 || d.Leases[0].ID != 77 || d.Leases[0].TTL != 30*time.Second || !slices.Equal(d.Leases[0].Keys, []string{"a", "c"}) {
		t.Errorf("leases %+v", d.Leases)
	}
	data := testenv.ReadFile(t, file)
	recs, err := datadir.ReadRecords(file, "c")
	if err != nil || len(recs) != 1 || string(recs["c"].Value) != "9" || recs["c"].Lease != 77 {
		t.Errorf("%+v, %v", recs, err)
	}
	// Pages that make no sense are told of, and end nobody's process.
	hit := 0
	for _, page := range []int{2, 3, 4, 5, 6} {
		if (page+1)*4096 > len(data) {
			break
		}
		torn := testenv.TempFile(t, "torn", slices.Concat(data[:page*4096], bytes.Repeat([]byte{0xff}, 4096), data[(page+1)*4096:]))
		if _, err := datadir.ReadDatabase(torn); err == nil {
			continue // nothing is on that page any more
		}
		hit++
		if err := datadir.CheckPages(torn); err == nil || !strings.Contains(err.Error(), "are corrupt") {
			t.Errorf("page %d: %v", page, err)
		}
	}
	if hit == 0 {
		t.Error("no page was hit")
	}
	name, places, err := datadir.ValueAt(file, "c", data)
	if err != nil || name != "c" || len(places) == 0 {
		t.Fatalf("%q, %v, %v", name, places, err)
	}
	for _, at := range places {
		if data[at] != '9' {
			t.Errorf("at %d there is %q", at, data[at])
		}
	}
	if _, _, err := datadir.ValueAt(file, "b", data[:0]); err != nil {
		t.Error(err) // it had one, long ago
	}
	if _, _, err := datadir.ValueAt(file, "never", data); err == nil {
		t.Error("a value of a key that never was")
	}

	for _, damage := range []func([]byte) []byte{
		func(d []byte) []byte { return nil },
		func(d []byte) []byte { return []byte(strings.Repeat("no database", 9000)) },
		func(d []byte) []byte { copy(d[4*4096:], strings.Repeat("x", 4096)); return d },
	} {
		bad := testenv.TempFile(t, "bad", damage(bytes.Clone(data)))
		if _, err := datadir.ReadDatabase(bad); err == nil {
			if err := datadir.CheckPages(bad); err == nil {
				t.Error("anything goes for a database")
			}
		}
	}
}

func TestPrefixes(t *testing.T) {
	keys := func(names ...string) etcd.Keys {
		k := etcd.Keys{}
		for _, n := range names {
			k[n] = etcd.Value{}
		}
		return k
	}
	got := keys("/registry/pods/default/a", "/registry/pods/default/b", "/registry/leases/x", "seed/1", "a/b/c", "a/b/d/e", "Gabon", "/top").Prefixes()
	want := map[string]int64{"/registry/pods/": 2, "/registry/leases/": 1, "seed/": 1, "a/b/": 2, "": 2}
	if !maps.Equal(got, want) {
		t.Errorf("%v", got)
	}
	users, all := etcd.Keys{}, etcd.Keys{}
	for i := range 1500 {
		users[fmt.Sprintf("users/%d/name", i)] = etcd.Value{}
		all[fmt.Sprintf("%d/name", i)] = etcd.Value{}
	}
	if got := users.Prefixes(); !maps.Equal(got, map[string]int64{"users/": 1500}) {
		t.Errorf("many second elements: %d groups", len(got))
	}
	if got := all.Prefixes(); !maps.Equal(got, map[string]int64{"": 1500}) {
		t.Errorf("many first elements: %d groups", len(got))
	}
}

// BenchmarkReadDatabase reads 100,000 keys of 1 KiB: a tenth of what one
// million take.
func BenchmarkReadDatabase(b *testing.B) {
	writes := make([]write, 100_000)
	value := strings.Repeat("v", 1<<10)
	for i := range writes {
		writes[i] = write{fmt.Sprintf("/registry/pods/default/pod-%08d", i), value}
	}
	file := database(b, writes, nil)
	b.ReportAllocs()
	for b.Loop() {
		d, err := datadir.ReadDatabase(file)
		if err != nil || len(d.Keys) != len(writes) {
			b.Fatal(len(d.Keys), err)
		}
	}
}

// Before 3.5.15 a compaction at a deletion removes it. The store is no younger
// for that, and etcdutl still counts from the last change that is there.
func TestRevisionAfterCompactedDeletion(t *testing.T) {
	file := database(t, []write{{"a", "1"}}, datadir.Bucket{"finishedCompactRev": binary.BigEndian.AppendUint64(nil, 7)})
	d, err := datadir.ReadDatabase(file)
	if err != nil || d.Revision != 7 || d.Last != 2 {
		t.Errorf("%+v, %v, want revision 7, the last change at 2", d, err)
	}
	if rev, err := datadir.FileRevision(file); err != nil || rev != 7 {
		t.Errorf("revision %d, %v, want 7", rev, err)
	}
}

// Only the present value of a key says what it needs.
func TestReadEncrypted(t *testing.T) {
	const box = "k8s:enc:secretbox:v1:"
	d, err := datadir.ReadDatabase(database(t, []write{
		{"/registry/secrets/a", box + "old:\x00\x01"}, {"/registry/secrets/b", box + "old:\x02"}, {"/registry/secrets/c", box + "new:\x03"},
		{"/registry/secrets/a", box + "new:\x04"}, {"/registry/secrets/b", ""}, {"/registry/secrets/d", "k8s:enc:broken"}, {"/registry/secrets/c", "plain"},
	}, nil))
	if want := map[string]int{"secretbox:v1:new": 1}; err != nil || !maps.Equal(d.Encrypted, want) {
		t.Errorf("%v, %v, want %v", d.Encrypted, err, want)
	}
}
