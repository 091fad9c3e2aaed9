package fault_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

//test:needs labs
func TestBackup(t *testing.T) {
	t.Parallel()
	b := newBed(t, spec(1, 0))
	if err := b.put("Gabon", "Bona nit"); err != nil {
		t.Fatal(err)
	}
	store, err := backup.OpenStore(&lab.Env{Cluster: b.Cluster}, "")
	if err != nil {
		t.Fatal(err)
	}
	for _, label := range []string{"one", "two"} {
		if _, _, err := (&backup.Save{Label: label, NoBoot: true}).Do(t.Context(), b.env("save")); err != nil {
			t.Fatal(err)
		}
	}
	one, err := store.Find(t.Context(), backup.OfHosts, "one")
	if err != nil {
		t.Fatal(err)
	}
	archive := filepath.Join(b.Dir, "one.tar")
	if err := one.Export(t.Context(), archive, "", backup.Packing{}); err != nil {
		t.Fatal(err)
	}
	good, err := os.ReadFile(archive)
	if err != nil {
		t.Fatal(err)
	}
	damaged := func(look func() error, text string) func(*testing.T, *lab.Env) {
		return func(t *testing.T, _ *lab.Env) {
			if err := look(); lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), text) {
				t.Errorf("%v, want a finding that says %q", err, text)
			}
		}
	}
	for what, text := range map[string]string{"flip": "the file is damaged", "truncate": "it is truncated", "mixed": "belongs to another backup", "missing": "part for host m1"} {
		t.Run(what, func(t *testing.T) {
			f := &fault.Backup{Backup: "one", What: what}
			if what == "mixed" {
				f.From = "two"
			}
			b.in(t).cycle(f, 1, damaged(func() error {
				e, err := store.Find(t.Context(), backup.OfHosts, one.Name)
				if err != nil {
					return err
				}
				return e.Verify(t.Context(), "")
			}, text))
			e, err := store.Find(t.Context(), backup.OfHosts, "one")
			if err == nil {
				err = e.Verify(t.Context(), "")
			}
			if err != nil {
				t.Errorf("it is not as it was: %v", err)
			}
		})
	}
	for what, text := range map[string]string{"flip": "archive one.tar", "truncate": "archive one.tar", "missing": "its end", "outside": "outside", "link": "/etc/passwd"} {
		t.Run("archive, "+what, func(t *testing.T) {
			b.in(t).cycle(&fault.Backup{File: "one.tar", What: what}, 1, damaged(func() error {
				_, err := (&backup.Import{Store: t.TempDir()}).Do(t.Context(), b.env("import"), archive)
				return err
			}, text))
			if got, err := os.ReadFile(archive); err != nil || !bytes.Equal(got, good) {
				t.Errorf("it is not as it was: %v", err)
			}
		})
	}
	if left, err := filepath.Glob(filepath.Join(b.Dir, ".kept*")); err != nil || len(left) > 0 {
		t.Errorf("left: %q, %v", left, err)
	}
	for _, f := range []fault.Backup{{What: "burn"}, {What: "mixed"}, {What: "flip", From: "two"}, {What: "outside"}, {What: "mixed", From: "two", File: "one.tar"},
		{What: "flip", File: "../one.tar"}, {What: "flip", Host: "m1"}} {
		if drill.Check(&f) == nil {
			t.Errorf("%+v is taken", f)
		}
	}
}
