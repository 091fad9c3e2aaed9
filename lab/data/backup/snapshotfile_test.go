package backup

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"github.com/etcdrill/etcdrill/lab"
)

// packedBy compresses data with a writer of a library.
func packedBy[W io.WriteCloser](t *testing.T, data []byte, open func(io.Writer) (W, error)) []byte {
	t.Helper()
	var out bytes.Buffer
	w, err := open(&out)
	if err == nil {
		_, err = w.Write(data)
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func gzipped(t *testing.T, data []byte) []byte {
	return packedBy(t, data, func(w io.Writer) (*gzip.Writer, error) { return gzip.NewWriter(w), nil })
}

// given is a file with its name.
type given struct {
	name string
	data []byte
}

func zipped(t *testing.T, files ...given) []byte {
	t.Helper()
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for _, f := range files {
		w, err := z.Create(f.name)
		if err == nil {
			_, err = w.Write(f.data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func tarred(t *testing.T, files ...given) []byte {
	t.Helper()
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	err := w.WriteHeader(&tar.Header{Name: "./", Typeflag: tar.TypeDir, Mode: 0o700})
	for _, f := range files {
		err = errors.Join(err, w.WriteHeader(&tar.Header{Name: f.name, Typeflag: tar.TypeReg, Mode: 0o600, Size: int64(len(f.data))}))
		_, failed := w.Write(f.data)
		err = errors.Join(err, failed)
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// place writes files below a new directory, each one minute younger than the one before.
func place(t *testing.T, files ...given) string {
	t.Helper()
	dir := t.TempDir()
	for i, f := range files {
		path := filepath.Join(dir, f.name)
		at := time.Now().Add(time.Duration(i-len(files)) * time.Minute)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, f.data, 0o600), os.Chtimes(path, at, at)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// The snapshots of k3s, RKE2, RKE1, OpenShift, kOps, k0s and etcd-druid are read as these tools pack them, under any name.
func TestSnapshotFiles(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	plain, alone := whole(t), &lab.Env{Cluster: &lab.Cluster{}}
	settings := given{"k0s.yaml", []byte("kind: ClusterConfig\n")}
	for name, c := range map[string]struct {
		files []given
		path  string // empty: the directory
	}{
		"k3s":                 {[]given{{"etcd-snapshot-n1-1798000000", plain}}, "etcd-snapshot-n1-1798000000"},
		"k3s, compressed":     {[]given{{"on-demand-n1-1798000000.zip", zipped(t, given{"on-demand-n1-1798000000", plain})}}, "on-demand-n1-1798000000.zip"},
		"RKE1":                {[]given{{"daily.zip", zipped(t, given{"backup/", nil}, given{"backup/daily", plain})}}, "daily.zip"},
		"OpenShift":           {[]given{{"snapshot_2026-12-20_030000.db", plain}, {"static_kuberesources_2026-12-20_030000.tar.gz", gzipped(t, tarred(t, given{"pod.yaml", []byte("kind: Pod\n")}))}}, ""},
		"kOps":                {[]given{{"etcd.backup.gz", gzipped(t, plain)}, {"_etcd_backup.meta", []byte("{}")}}, ""},
		"k0s":                 {[]given{{"k0s_backup.tar.gz", gzipped(t, tarred(t, settings, given{"./etcd-snapshot.db", plain}))}}, "k0s_backup.tar.gz"},
		"k0s, the directory":  {[]given{{"k0s_backup.tar.gz", gzipped(t, tarred(t, given{"./etcd-snapshot.db", plain}, settings))}}, ""},
		"etcd-druid":          {[]given{{"Full-00000000-00000003-1798000000.gz", gzipped(t, plain)}}, ""},
		"xz":                  {[]given{{"db.xz", packedBy(t, plain, xz.NewWriter)}}, "db.xz"},
		"zstd":                {[]given{{"db", packedBy(t, plain, func(w io.Writer) (*zstd.Encoder, error) { return zstd.NewWriter(w) })}}, "db"},
		"zlib":                {[]given{{"db", packedBy(t, plain, func(w io.Writer) (*zlib.Writer, error) { return zlib.NewWriter(w), nil })}}, "db"},
		"twice, another name": {[]given{{"etcd.txt", gzipped(t, tarred(t, given{"a.gz", gzipped(t, plain)}))}}, "etcd.txt"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := place(t, c.files...)
			v := Verify{Snapshot: filepath.Join(dir, c.path)}
			b, err := v.Do(t.Context(), alone)
			if err != nil || b.Data.Keys != 2 || b.Data.Revision != 3 || len(v.Newer) > 0 {
				t.Errorf("%+v, %q, %v", b, v.Newer, err)
			}
			if left, _ := filepath.Glob(filepath.Join(os.TempDir(), scratch+"*")); len(left) > 0 {
				t.Errorf("left: %q", left)
			}
		})
	}
}

func TestUnusableTempDirIsNoDamagedSnapshot(t *testing.T) {
	dir := place(t, given{"a.gz", gzipped(t, whole(t))})
	t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
	_, err := OpenSnapshotFile(t.Context(), filepath.Join(dir, "a.gz"), "")
	if lab.VerdictOf(err) != lab.Error || !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want the error of the directory", err)
	}
}

func TestNoSnapshotInFile(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	plain := whole(t)
	text, two := given{"a.txt", []byte("text")}, []given{{"one", plain}, {"two", plain}}
	endless := append(bytes.Clone(plain), make([]byte, growth+1)...)
	for name, c := range map[string]struct {
		files []given
		says  []string
	}{
		"zip without":       {[]given{{"a.zip", zipped(t, text, given{"b.txt", nil})}}, []string{"has no snapshot", "a.txt, b.txt"}},
		"tar without":       {[]given{{"a.tgz", gzipped(t, tarred(t, text))}}, []string{"has no snapshot", "a.txt"}},
		"zip with two":      {[]given{{"a.zip", zipped(t, two...)}}, []string{"has several snapshots: one, two", "Unpack it"}},
		"tar with two":      {[]given{{"a.tar", tarred(t, two...)}}, []string{"has several snapshots: one, two"}},
		"gzip of a text":    {[]given{{"a.gz", gzipped(t, text.data)}}, []string{"has no snapshot"}},
		"changes alone":     {[]given{{"Incr-00000004-00000009-1798000300.gz", gzipped(t, text.data)}}, []string{"is an etcd-druid delta", "Name the Full-"}},
		"cut off":           {[]given{{"a.gz", gzipped(t, plain)[:200]}}, []string{"can't be unpacked"}},
		"cut off archive":   {[]given{{"a.tgz", gzipped(t, tarred(t, given{"one", plain}))[:200]}}, []string{"can't be unpacked"}},
		"more than it says": {[]given{{"a.gz", gzipped(t, endless)}}, []string{"more data than its first page says"}},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(place(t, c.files...), c.files[0].name)
			f, err := OpenSnapshotFile(t.Context(), path, "")
			refused := (*lab.Failure)(nil)
			if !errors.As(err, &refused) {
				t.Fatalf("%+v, %v", f, err)
			}
			for _, says := range append(c.says, path) {
				if !strings.Contains(err.Error(), says) {
					t.Errorf("%v, want %q", err, says)
				}
			}
			if left, _ := filepath.Glob(filepath.Join(os.TempDir(), scratch+"*")); len(left) > 0 {
				t.Errorf("left: %q", left)
			}
		})
	}
	for says, files := range map[string][]given{"has several snapshots: one, two. Name": two, "has no snapshot. It has a.txt": {text}, "is empty": nil} {
		if _, err := OpenSnapshotFile(t.Context(), place(t, files...), ""); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want %q", err, says)
		}
	}
}

func TestNewerBeside(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	first, second := whole(t), snapshotUpTo(t, 9)
	for name, c := range map[string]struct {
		files []given // the first one is opened
		says  string  // empty: nothing is newer
	}{
		"etcd-druid":    {[]given{{"Full-00000000-00000003-1798000000.gz", gzipped(t, first)}, {"Incr-00000004-00000007-1798000300.gz", nil}, {"Incr-00000008-00000012-1798000600.gz", nil}}, "changes up to revision 12 are stored next to it"},
		"older changes": {[]given{{"Full-00000000-00000009-1798000000.gz", gzipped(t, second)}, {"Incr-00000004-00000007-1798000300.gz", nil}}, ""},
		"k3s":           {[]given{{"etcd-snapshot-n1-1798000000", first}, {"etcd-snapshot-n1-1798043200", second}}, "etcd-snapshot-n1-1798043200 next to it has revision 9"},
		"the last":      {[]given{{"etcd-snapshot-n1-1798043200", second}, {"etcd-snapshot-n1-1798000000", first}}, ""},
		"packed":        {[]given{{"a.zip", zipped(t, given{"a", first})}, {"b.zip", zipped(t, given{"b", second})}}, "b.zip next to it was written later"},
		"k0s":           {[]given{{"k0s_1.tgz", gzipped(t, tarred(t, given{"db", first}))}, {"k0s_2.tgz", gzipped(t, tarred(t, given{"db", second}))}}, "k0s_2.tgz next to it was written later"},
		"other files":   {[]given{{"a.zip", zipped(t, given{"a", first})}, {"b.zip", zipped(t, given{"b", nil})}, {"c.tgz", gzipped(t, tarred(t, given{"c", nil}))}, {"d", []byte("d")}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := OpenSnapshotFile(t.Context(), filepath.Join(place(t, c.files...), c.files[0].name), "")
			if err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(f.Newer, "\n"); c.says == "" && got != "" || !strings.Contains(got, c.says) {
				t.Errorf("%q, want %q", got, c.says)
			}
			if err := f.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}
