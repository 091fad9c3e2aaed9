package backup_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

func TestStoreNames(t *testing.T) {
	for _, ref := range []string{"", "saved", "/var/backups", "ssh://rack1/var/backups", "s3://bucket", "s3://bucket/a/b?endpoint=http://127.0.0.1:9000&region=x"} {
		if err := backup.ValidStore(ref); err != nil {
			t.Errorf("%q: %v", ref, err)
		}
	}
	for ref, says := range map[string]string{
		"gs://bucket":                         "unknown scheme",
		"s3:///prefix":                        "a name is missing",
		"s3://bucket?endpoint=127.0.0.1:9000": "endpoint: expected a URL",
		"s3://bucket?endpoint=ftp://x":        "endpoint: expected a URL",
		"s3://bucket?secret=x":                "expected endpoint and region",
		"ssh://rack1":                         "no directory",
		"ssh://rack1/":                        "no directory",
		"ssh://rack1/x?y=z":                   "options after ?",
		"s3://key:hush@bucket":                "AWS_SECRET_ACCESS_KEY",
		"ssh://root:hush@rack1/var/backups":   "the inventory",
		"s3://bucket/%zz":                     "store:",
		"s3://key:hush/x@bucket":              "not a valid URL",
		"s3://bucket?secret=hush":             "expected endpoint and region",
		"s3://b?endpoint=http://key:hush@h":   "endpoint: expected a URL",
	} {
		err := backup.ValidStore(ref)
		if err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: %v, want %q", ref, err, says)
		}
		if (&backup.SaveSnapshot{Store: ref}).Valid() == nil || (&backup.Prune{Kind: backup.OfData, Store: ref, Retention: backup.Retention{Keep: 1}}).Valid() == nil {
			t.Errorf("%q is taken", ref)
		}
	}
	testenv.IsolateAWS(t)
	e := &lab.Env{Cluster: &lab.Cluster{}}
	if _, err := backup.OpenStore(e, "s3://bucket"); err == nil || !strings.Contains(err.Error(), "AWS_ACCESS_KEY_ID is not set") {
		t.Errorf("a bucket without a key: %v", err)
	}
	if _, err := backup.OpenStore(e, "ssh://rack1/x"); err == nil || !strings.Contains(err.Error(), "no inventory") {
		t.Errorf("a host of nowhere: %v", err)
	}
}

// A host that loses its connection while it is written to.
type failing struct {
	lab.Host
	after *int
}

func (f failing) Put(ctx context.Context, p string, mode fs.FileMode, from io.Reader) error {
	if *f.after--; *f.after < 0 {
		return errors.New("connection lost")
	}
	return f.Host.Put(ctx, p, mode, from)
}

// cutOff is a host that loses its connection in the middle of a snapshot.
type cutOff struct{ lab.Host }

func (c cutOff) Get(ctx context.Context, p string, to io.Writer) error {
	data, err := lab.ReadFile(ctx, c.Host, p)
	if err != nil {
		return err
	}
	if strings.HasSuffix(p, ".json") {
		_, err = to.Write(data)
		return err
	}
	_, err = to.Write(data[:len(data)/2])
	return errors.Join(err, errors.New("connection lost"))
}

//test:needs labs
func TestBrokenDownloadIsNoDamagedSnapshot(t *testing.T) {
	t.Parallel()
	e := up(t, 1)
	host := e.Nodes[0].Host
	e.InventoryHost = func(string) (lab.Host, error) { return cutOff{host}, nil }
	for _, compress := range []bool{false, true} {
		dir := filepath.Join(host.Dir(), fmt.Sprint("compress-", compress))
		_, _, err := (&backup.SaveSnapshot{Store: dir, NoBoot: true, Compress: compress}).Do(t.Context(), e)
		testenv.Must(t, err)
		store, err := backup.OpenStore(e, "ssh://rack1"+dir)
		testenv.Must(t, err)
		saved, err := store.Find(t.Context(), backup.OfData, backup.Latest)
		testenv.Must(t, err)

		_, _, err = saved.Open(t.Context(), "")
		if lab.VerdictOf(err) != lab.Error || !strings.Contains(err.Error(), "connection lost") {
			t.Errorf("%s: got %v, want the error of the connection", saved.File, err)
		}
	}
}

//test:needs labs
func TestImportReplacesOnlyABackupThatIsKnownToBeDamaged(t *testing.T) {
	t.Parallel()
	e := up(t, 1)
	host := e.Nodes[0].Host
	dir := filepath.Join(host.Dir(), "store")
	_, _, err := (&backup.SaveSnapshot{Store: dir, NoBoot: true}).Do(t.Context(), e)
	testenv.Must(t, err)
	store, err := backup.OpenStore(e, dir)
	testenv.Must(t, err)
	saved, err := store.Find(t.Context(), backup.OfData, backup.Latest)
	testenv.Must(t, err)
	archive := filepath.Join(t.TempDir(), "out.tar")
	testenv.Must(t, saved.Export(t.Context(), archive, "", backup.Packing{}))
	importThrough := func(h lab.Host) error {
		e.InventoryHost = func(string) (lab.Host, error) { return h, nil }
		_, err := (&backup.Import{Store: "ssh://rack1" + dir}).Do(t.Context(), e, archive)
		testenv.Must(t, saved.Verify(t.Context(), ""))
		return err
	}

	if err := importThrough(cutOff{host}); err == nil || !strings.Contains(err.Error(), "connection lost") {
		t.Errorf("over a broken connection: got %v, want its error", err)
	}
	testenv.Must(t, os.Chmod(saved.File, 0o600), os.Truncate(saved.File, 100))
	testenv.Must(t, importThrough(host))
	testenv.Must(t, os.Remove(saved.File))
	testenv.Must(t, importThrough(host))
}

//test:needs labs
func TestStoreOnHost(t *testing.T) {
	e := up(t, 1)
	t.Setenv("TMPDIR", t.TempDir()) // The files of other tests must not count as leftovers.
	puts := 1 << 20
	e.InventoryHost = func(name string) (lab.Host, error) {
		if name != "rack1" {
			return nil, fmt.Errorf("no host %q", name)
		}
		return failing{e.Nodes[0].Host, &puts}, nil
	}
	dir := filepath.Join(e.Nodes[0].Host.Dir(), "backups")
	ref := "ssh://rack1" + dir
	elsewhere(t, e, ref, dir)
	if _, err := backup.OpenStore(e, "ssh://rack2/x"); err == nil || !strings.Contains(err.Error(), `no host "rack2"`) {
		t.Errorf("a host that is not in the inventory: %v", err)
	}
	// The snapshot arrives, its index does not: then there is neither.
	before := listDirectory(t, dir)
	puts = 1
	if _, _, err := (&backup.SaveSnapshot{Store: ref, NoBoot: true}).Do(t.Context(), e); err == nil || !strings.Contains(err.Error(), "connection lost") {
		t.Errorf("saved to a host that was lost: %v", err)
	}
	if after := listDirectory(t, dir); len(after) != len(before) {
		t.Errorf("%d files became %d", len(before), len(after))
	}
}

// TestS3 needs an S3 server: the program named by ETCDRILL_S3, which is
// versitygw; `make test-s3` builds it.
//
//test:needs s3
func TestS3(t *testing.T) {
	root := t.TempDir()
	if err := os.Mkdir(filepath.Join(root, "backups"), 0o700); err != nil {
		t.Fatal(err)
	}
	testenv.IsolateAWS(t)
	addr, _ := testenv.StartS3(t, "127.0.0.1", "posix", "--nometa", root)
	e := up(t, 1)
	ref := "s3://backups/of/labs?endpoint=http://" + addr
	dir := filepath.Join(root, "backups", "of", "labs")
	elsewhere(t, e, ref, dir)

	// What is there stays, and what is not allowed in is not half in.
	for what, c := range map[string]struct{ ref, key, says string }{
		"no such bucket": {"s3://nowhere?endpoint=http://" + addr, "drill", "bucket"},
		"a wrong key":    {ref, "somebody", "ccess"},
		"nobody there":   {"s3://backups?endpoint=http://127.0.0.1:1", "drill", "refused"},
	} {
		t.Setenv("AWS_ACCESS_KEY_ID", c.key)
		before := len(listDirectory(t, dir))
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		_, _, err := (&backup.SaveSnapshot{Store: c.ref, NoBoot: true}).Do(ctx, e)
		cancel()
		if err == nil || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "not-a-secret") {
			t.Errorf("%s: %v, want %q", what, err, c.says)
		}
		if after := len(listDirectory(t, dir)); after != before {
			t.Errorf("%s: %d objects became %d", what, before, after)
		}
	}
}

func listDirectory(t *testing.T, dir string) []string {
	t.Helper()
	names, err := fs.Glob(os.DirFS(dir), "*")
	testenv.Must(t, err)
	return names
}

// elsewhere uses a store that is not on this machine as one on it. Its files end up in dir.
func elsewhere(t *testing.T, e *lab.Env, ref, dir string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	kept := store(t, e, ref)
	if all, err := kept.List(ctx, backup.OfData); err != nil || len(all) != 0 {
		t.Fatalf("a store that is not there yet has %v, %v", all, err)
	}
	put(t, e, "Gabon", "Bona nit")
	first, index, err := (&backup.SaveSnapshot{Store: ref, Label: "first"}).Do(ctx, e)
	if err != nil {
		t.Fatal(err)
	}
	put(t, e, "Ngwe", "later")
	second, _, err := (&backup.SaveSnapshot{Store: ref, Label: "second", NoBoot: true, Compress: true}).Do(ctx, e)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{first + ".db", first + ".json", second + ".db.zst", second + ".json"}
	if got := listDirectory(t, dir); !slices.Equal(got, want) {
		t.Fatalf("in the store: %q, want %q", got, want)
	}
	for _, name := range []string{"first", "second"} {
		x, err := kept.Find(ctx, backup.OfData, name)
		if err != nil {
			t.Fatal(err)
		}
		if err := x.Verify(ctx, ""); err != nil {
			t.Error(err)
		}
	}
	if got, err := (&backup.Verify{Snapshot: "first", Store: ref}).Do(ctx, e); err != nil || got.Data.SHA256 != index.Data.SHA256 || got.Data.Boot == nil {
		t.Errorf("%+v, %v", got, err)
	}
	now, _, err := backup.ReadKeys(ctx, e, backup.Verify{Snapshot: backup.Latest, Store: ref})
	if err != nil || len(now) != 2 {
		t.Errorf("%d keys, %v", len(now), err)
	}
	out := filepath.Join(t.TempDir(), "out.db")
	x, err := kept.Find(ctx, backup.OfData, "second")
	if err != nil {
		t.Fatal(err)
	}
	if err := x.Export(ctx, out, "", backup.Packing{}); err != nil {
		t.Error(err)
	}
	if _, err := (&backup.Verify{Snapshot: out}).Do(ctx, e); err != nil {
		t.Error(err)
	}
	_, err = kept.Find(ctx, backup.OfData, "third")
	refused(t, err, "2 others")
	pruned, err := (&backup.Prune{Kind: backup.OfData, Store: ref, Keep: 1}).Do(ctx, e, false)
	if err != nil || len(pruned.Gone) != 1 || pruned.Gone[0].Name != first {
		t.Errorf("pruned %v, %v", pruned.Gone, err)
	}
	if got := listDirectory(t, dir); !slices.Equal(got, want[2:]) {
		t.Errorf("left in the store: %q, want %q", got, want[2:])
	}
	if left, _ := filepath.Glob(filepath.Join(os.TempDir(), fmt.Sprintf(".backup-work.*.%d.*", os.Getpid()))); len(left) > 0 {
		t.Errorf("left on this machine: %q", left)
	}
}
