package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Store keeps backups: in a directory on this machine or on a host, or in a bucket of an
// object store. A backup has an index, NAME.json, which is a [Backup], and data, NAME.db,
// which is a snapshot and may be packed, see [Packing].
//
// Files are never changed, and only their owner may read them. The index is written last:
// without it there is no backup.
type Store struct {
	Dir   string // on this machine; empty for a store elsewhere
	Where string // the directory or URL, for messages
	files
}

// StoreDoc says what may name a store, for help.
const StoreDoc = "where backups are kept: a directory on this machine, ssh://HOST/PATH, s3://BUCKET/PREFIX?endpoint=URL; absent: the cluster's own store"

// IsOnHost tells whether a store or a file is named as one on a host of the inventory.
func IsOnHost(ref string) bool { return strings.HasPrefix(ref, "ssh://") }

// OpenStore is the store of a name: a directory on this machine, ssh://HOST/PATH
// of the inventory, s3://BUCKET/PREFIX?endpoint=URL&region=REGION, or the lab's
// own when it is empty. Nothing is read before the store is used.
func OpenStore(e *lab.Env, ref string) (Store, error) {
	if ref == "" {
		ref = filepath.Join(e.HistoryDir(), lab.BackupsDir)
	}
	u, err := parseStore(ref)
	switch {
	case err != nil:
		return Store{}, err
	case u == nil:
		return Store{Dir: ref, Where: ref, files: directory(ref)}, nil
	case u.Scheme == schemeS3:
		b, err := openBucket(u)
		return Store{Where: ref, files: b}, err
	}
	if e.InventoryHost == nil {
		return Store{}, fmt.Errorf("store %s: no inventory says where %s is", ref, u.Host)
	}
	h, err := e.InventoryHost(u.Host)
	if err != nil {
		return Store{}, fmt.Errorf("store %s: %w", ref, err)
	}
	return Store{Where: ref, files: onHost{h, path.Clean(u.Path)}}, nil
}

// Entry is a backup in a store.
type Entry struct {
	Name    string
	File    string  // of its data: the path on this machine, or the name in a store elsewhere; empty without data
	Backup  *Backup // nil when the index cannot be used
	Problem error   // why the backup cannot be used
	Hold    *Hold   // nil unless pruning has found a large loss of keys after it

	store     Store
	holdFiles []string
}

// Ends of file names.
const (
	indexExt = ".json"
	dataExt  = ".db"
	dirExt   = ".tar.zst" // behind the name of a host
)

// Index is the path of the index on this machine, or its name in a store elsewhere.
func (e Entry) Index() string { return e.store.place(e.Name + indexExt) }

// place is the path of a file on this machine, or its name in a store elsewhere.
func (s Store) place(name string) string {
	if s.Dir == "" {
		return name
	}
	return filepath.Join(s.Dir, name)
}

// List lists the backups of a kind, or all if kind is empty, the oldest first. It
// includes backups without a usable index. A store that doesn't exist has no backups.
func (s Store) List(ctx context.Context, kind Kind) ([]Entry, error) {
	files, err := listNames(ctx, s.files)
	if err != nil {
		return nil, fmt.Errorf("store %s: %w", s.Where, err)
	}
	var names []string
	for _, f := range files {
		name, ok := strings.CutSuffix(f, indexExt)
		if !ok {
			name, ok = strings.CutSuffix(unpackedName(f), dataExt)
		}
		if ok && !strings.HasPrefix(name, ".") {
			names = append(names, name)
		}
	}
	var out []Entry
	slices.Sort(names) // the order of time
	for _, name := range slices.Compact(names) {
		if e := s.entry(ctx, name, files); e.isOfKind(kind) {
			out = append(out, e)
		}
	}
	return out, ctx.Err()
}

// isOfKind is also true if the kind is empty, or if there is no index to tell it.
func (e Entry) isOfKind(kind Kind) bool {
	return e.Backup == nil || kind == "" || e.Backup.Kind() == kind
}

// unpackedName is the name of a file without what Packing put behind it.
func unpackedName(file string) string {
	return strings.TrimSuffix(strings.TrimSuffix(file, ageExt), zstdExt)
}

// entry looks for the parts of a backup among the files.
func (s Store) entry(ctx context.Context, name string, files []string) Entry {
	e := Entry{Name: name, store: s}
	for _, f := range files {
		if unpackedName(f) == name+dataExt {
			e.File = s.place(f)
		}
	}
	e.readHold(ctx, files)
	r, err := s.get(ctx, name+indexExt)
	if errors.Is(err, fs.ErrNotExist) {
		err = explainMissingIndex(name)
	}
	if err != nil {
		e.Problem = err
		return e
	}
	defer r.Close()
	if e.Backup, e.Problem = readIndex(name, r); e.Problem != nil || e.Backup.Data == nil || e.File != "" {
		return e
	}
	e.Problem = lab.Failf("%s has no data: the file %s is missing", name, name+dataExt)
	if slices.Contains(files, name+dataExt+partExt) {
		e.Problem = lab.Failf("%s was never saved completely", name)
	}
	return e
}

func explainMissingIndex(name string) error {
	if HasOwnName(name) {
		return lab.Failf("%s has data but no index", name)
	}
	return lab.Failf("%s is from another tool: name it by its path", name)
}

// partExt is the end of the name of a snapshot that etcdctl has not finished.
const partExt = ".part"

// Find finds a backup by its name, by its label, or by the word [Latest]. An
// empty kind stands for any kind; the data of a backup can be used as a snapshot.
//
// If several snapshots have the label, Find returns the one with the newest data. If several backups
// have it, Find refuses, because the restore of a wrong one does harm. The error lists similar
// names.
func (s Store) Find(ctx context.Context, kind Kind, ref string) (Entry, error) {
	all, err := s.List(ctx, "")
	if err != nil {
		return Entry{}, err
	}
	if ref == Latest && len(all) > 0 {
		return s.findLatest(all, kind)
	}
	var similar []string
	several := false
	for _, k := range []Kind{kind, OfHosts} {
		var found []Entry
		for _, e := range all {
			switch label := e.label(); {
			case !e.isOfKind(k):
			case ref != "" && (e.Name == ref || label == ref):
				found = append(found, e)
			case ref != "" && (strings.HasPrefix(e.Name, ref) || strings.HasPrefix(label, ref)):
				similar = append(similar, e.Name)
			}
		}
		switch {
		case len(found) == 1:
			return found[0], nil
		case len(found) > 0 && kind == OfData:
			return chooseAmongLabelled(found), nil
		}
		several = several || len(found) > 1
		for _, e := range found {
			similar = append(similar, e.Name)
		}
	}
	slices.Sort(similar)
	what := fmt.Sprintf("no %s is named %q in %s", cmp.Or(kind, OfHosts), ref, s.Where)
	if several {
		what = fmt.Sprintf("several backups are named %q in %s", ref, s.Where)
	}
	switch {
	case len(all) == 0:
		return Entry{}, missingf("%s: the store is empty", what)
	case len(similar) > 0:
		return Entry{}, missingf("%s. Candidates: %s", what, strings.Join(slices.Compact(similar), ", "))
	}
	return Entry{}, missingf("%s. The store has %d others", what, len(all))
}

// label is also that of a backup whose index cannot be read.
func (e Entry) label() string {
	if e.Backup != nil {
		return e.Backup.Label
	}
	if m := named.FindStringSubmatch(e.Name); m != nil {
		return m[1]
	}
	return ""
}

var named = regexp.MustCompile(`^[0-9]{8}-[0-9]{6}\.[0-9]{3}-r[0-9]+-(.+)$`)

// nameOf is what a backup is called. In the order of such names is the order of
// time.
func (b *Backup) nameOf(at time.Time) string {
	name := fmt.Sprintf("%s-r%d", at.UTC().Format("20060102-150405.000"), b.revision())
	if b.Label != "" {
		name += "-" + b.Label
	}
	return name
}

// validLabel refuses what is no part of a file name.
func validLabel(label string) error {
	ok := len(label) <= 64 && label != Latest
	for i, r := range label {
		ok = ok && (r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || i > 0 && r == '-')
	}
	if !ok {
		return lab.KeyErrorf("{label}: %q: expected lowercase letters, digits and dashes, at most 64, and not %q", label, Latest)
	}
	return nil
}

// part is a file of a backup that has no name yet: one of this machine, in the
// scratch of the store, and how its name will end.
type part struct{ ext, file string }

// add stores a backup and its parts under a new name, completely or not at all.
func (s Store) add(ctx context.Context, b *Backup, parts ...part) (string, error) {
	index, err := b.index()
	if err != nil {
		return "", err
	}
	for at := b.Time; ; at = at.Add(time.Millisecond) {
		name := b.nameOf(at)
		if err := s.addAs(ctx, name, index, parts); !errors.Is(err, fs.ErrExist) {
			return name, err
		}
	}
}

// addAs is add under a given name. One that there is already gives an error that
// matches fs.ErrExist.
func (s Store) addAs(ctx context.Context, name string, index []byte, parts []part) (err error) {
	beside, err := fill(s.scratch(), func(f *os.File) error {
		_, err := f.Write(index)
		return errors.Join(err, f.Sync())
	})
	if err != nil {
		return err
	}
	defer remove(beside)
	var there []string
	for _, p := range append(slices.Clone(parts), part{indexExt, beside}) {
		// For reading only: some tools write into a snapshot they were to inspect (FE11).
		err := os.Chmod(p.file, 0o400)
		if err == nil {
			err = s.put(ctx, name+p.ext, p.file)
		}
		if err != nil {
			for _, f := range there {
				err = errors.Join(err, s.remove(context.WithoutCancel(ctx), f))
			}
			return err
		}
		there = append(there, name+p.ext)
	}
	return nil
}

// removeEntry deletes a backup, its index first: what has none is no backup.
func (s Store) removeEntry(ctx context.Context, e Entry) error {
	if b, ok := s.files.(*objects); ok {
		if err := b.refuseLocked(ctx, append(e.parts(), e.Name+indexExt)); err != nil {
			return err
		}
	}
	if err := s.remove(ctx, e.Name+indexExt); err != nil {
		return err
	}
	errs := []error{s.removeHoldFiles(ctx, e)}
	for _, f := range e.parts() {
		errs = append(errs, s.remove(ctx, f))
	}
	return errors.Join(errs...)
}

// parts are the names of its files in the store but for the index.
func (e Entry) parts() []string {
	var out []string
	if e.File != "" {
		out = append(out, filepath.Base(e.File))
	}
	if e.Backup != nil {
		for _, h := range e.Backup.Hosts {
			if h.Dir != nil {
				out = append(out, e.Name+"."+h.Name+dirExt)
			}
		}
	}
	return out
}

// scratch is the directory for temporary files: that of the store, or the system's for a
// store elsewhere.
func (s Store) scratch() string { return cmp.Or(s.Dir, os.TempDir()) }

// Open returns the path of the unpacked data on this machine. If that is a temporary
// copy, done deletes it. identity is a file with age secret keys on this machine, or
// empty.
func (e Entry) Open(ctx context.Context, identity string) (file string, done func() error, err error) {
	switch {
	case e.Problem != nil:
		return "", nil, e.Problem
	case e.File == "":
		return "", nil, lab.Failf("backup %s has no data to restore: %s", e.Name, strings.Join(e.Backup.Missing, "; "))
	case e.store.Dir != "" && strings.HasSuffix(e.File, dataExt):
		return e.File, func() error { return nil }, nil
	}
	name := filepath.Base(e.File)
	in, err := e.store.get(ctx, name)
	if err != nil {
		return "", nil, err
	}
	defer in.Close()
	transfer := &watchedReader{Reader: in}
	r, err := Unpacked("snapshot", name, transfer, identity)
	if err != nil {
		return "", nil, cmp.Or(transfer.err, err)
	}
	isPacked := !strings.HasSuffix(name, dataExt)
	file, err = fill(e.store.scratch(), func(out *os.File) error {
		_, err := io.Copy(io.MultiWriter(out, lab.CountBytes(ctx, 0)), r)
		if err != nil && isPacked && ctx.Err() == nil {
			err = notWhole("snapshot", name, err)
		}
		return cmp.Or(transfer.err, err)
	})
	if err != nil {
		return "", nil, err
	}
	return file, func() error { return remove(file) }, nil
}

// watchedReader remembers why reading has failed. A transfer that breaks off says nothing about the file.
type watchedReader struct {
	io.Reader
	err error
}

func (w *watchedReader) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		w.err = err
	}
	return n, err
}

// remove deletes a file of this machine that may be gone already.
func remove(file string) error {
	if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// FindOfHosts opens a store, and finds a backup of hosts in it. See OpenStore and Store.Find.
func FindOfHosts(ctx context.Context, e *lab.Env, ref, name string) (Store, Entry, error) {
	store, err := OpenStore(e, ref)
	if err != nil {
		return store, Entry{}, err
	}
	found, err := store.Find(ctx, OfHosts, name)
	return store, found, err
}
