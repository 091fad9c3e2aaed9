package fault_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

//test:needs labs
func TestSnapshot(t *testing.T) {
	t.Parallel()
	b := newBed(t, spec(1, 0))
	if err := b.put("Gabon", "Bona nit"); err != nil {
		t.Fatal(err)
	}
	name, _, err := (&backup.SaveSnapshot{Label: "ours", NoBoot: true}).Do(t.Context(), b.env("save"))
	if err != nil {
		t.Fatal(err)
	}
	store, err := backup.OpenStore(&lab.Env{Cluster: b.Cluster}, "")
	if err != nil {
		t.Fatal(err)
	}
	file, beside := filepath.Join(store.Dir, name+".db"), filepath.Join(store.Dir, name+".json")
	good := testenv.ReadFile(t, file)
	tells := testenv.ReadFile(t, beside)
	host := b.Nodes[0].Host
	if err := lab.WriteFile(t.Context(), host, "saved/one.db", 0o600, good); err != nil {
		t.Fatal(err)
	}
	says := map[string]string{"flip": "the file is damaged", "truncate": "it is truncated", "empty": "an empty file", "no-trailer": "trailer is truncated",
		"gzip": "a gzip file", "partial": "", "foreign": "to another cluster", "newer": "storage version"}
	for what, text := range says {
		refuse := func(v backup.Verify) func(*testing.T, *lab.Env) {
			return func(t *testing.T, e *lab.Env) {
				if _, err := v.Do(t.Context(), e); lab.VerdictOf(err) != lab.Fail || !bytes.Contains([]byte(err.Error()), []byte(text)) {
					t.Errorf("%+v: %v, want a finding that says %q", v, err, text)
				}
			}
		}
		t.Run("stored "+what, func(t *testing.T) {
			b.in(t).cycle(&fault.Snapshot{Snapshot: "ours", What: what}, 1, refuse(backup.Verify{Snapshot: "ours"}))
			for f, want := range map[string][]byte{file: good, beside: tells} {
				if got, err := os.ReadFile(f); err != nil || !bytes.Equal(got, want) {
					t.Errorf("%s is not as it was: %v", f, err)
				}
			}
			if files, err := os.ReadDir(store.Dir); err != nil || len(files) != 2 {
				t.Errorf("left in the store: %v, %v", files, err)
			}
		})
		if what == "foreign" || what == "flip" || what == "partial" {
			t.Run("on a host, "+what, func(t *testing.T) {
				f := &fault.Snapshot{Snapshot: "saved/one.db", Member: on("m1"), What: what}
				b.in(t).cycle(f, 1, refuse(backup.Verify{Snapshot: "saved/one.db", Member: "m1"}))
				if got, err := lab.ReadFile(t.Context(), host, "saved/one.db"); err != nil || !bytes.Equal(got, good) {
					t.Errorf("it is not as it was: %v", err)
				}
				if files, err := os.ReadDir(filepath.Join(host.Dir(), "saved")); err != nil || len(files) != 1 {
					t.Errorf("left on the host: %v, %v", files, err)
				}
			})
		}
	}
}
