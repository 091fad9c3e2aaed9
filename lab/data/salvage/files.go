// Package salvage finds the state of etcd at a revision in whatever files are left.
//
// [Open] reads the files:
//
//  1. The WALs of all members are merged into one log (wal.go, log.go).
//  2. Each database file yields up to three states: its last transaction, the one before, and a scan of all its pages (stores.go).
//  3. Databases have no checksums, so each state is checked against its own structure (database.go, root.go), the log and the
//     other files (witness.go). Files of another cluster or timeline are refused (origin.go, restore.go).
//
// [Files.Save] then makes the snapshot:
//
//  4. It chooses the state from which the log leads furthest, intact ones first (salvage.go).
//  5. etcd's own apply layer replays the log onto a copy of that base, from its place in the log (start.go, replay.go, machine.go).
//     If the last values don't tell that place, the revisions and keys do (position.go, lacked.go).
//  6. Holes are filled by a replay over them (mend.go), from unused pages (store.go), or from a key's last request (keys.go).
//  7. The [Account] names what stays doubtful.
//
// A record is one change of one key. A hole is a range of revisions whose records are lost, and a suspect is a revision with a
// value that may be wrong. An anchor is a revision with a value that the log has once. A witness is another file that can
// confirm or refute a state. The origin is the snapshot from which the cluster was restored.
package salvage

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// The limits of the input.
const (
	mostFiles   = 10_000
	largestFile = backup.LargestFile
)

// Files are data directories, databases, WALs and snapshots of one cluster.
type Files struct {
	options   Options
	temp      string
	room      int64 // bytes that may still be unpacked into temp
	seen      int   // files that were looked at
	open      []*file
	wals      []*file
	stores    []*file // databases and snapshots
	made      *file   // see makeRecord
	raftIndex uint64  // of the newest .snap file

	log       *raftLog
	databases []*database
	damage    []Damage
	notes     []string

	unprovenOrigin bool // only Options.RestoredFrom says that the log continues a snapshot
}

// Options say how files are opened.
type Options struct {
	// Identity is the file with the age key of encrypted snapshots. It may be empty.
	Identity string
	// Copies is a directory whose subdirectories have copies of files. Messages leave both out of their paths.
	Copies string
	// RestoredFrom is the snapshot from which the cluster was restored, by the user's word. It may be empty.
	RestoredFrom string
	// Earlier are snapshots that may have another history. One is used only if the cluster was provably restored from it.
	Earlier []string
	// Say is told what takes long. It may be nil.
	Say func(what string)
}

// Open reads files, directories and tar archives, and never changes them. It refuses files that don't
// belong together with an *exit.Error.
func Open(ctx context.Context, paths []string, o Options) (_ *Files, err error) {
	if o.Say == nil {
		o.Say = func(string) {}
	}
	f := &Files{options: o}
	if f.room, err = backup.FindSpareRoom(os.TempDir()); err != nil {
		return nil, err
	}
	if f.temp, err = backup.TempDir(os.TempDir()); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, f.Close())
		}
	}()

	for role, group := range [][]string{restoredFrom: {o.RestoredFrom}, ordinary: paths, earlier: o.Earlier} {
		if err := f.addPaths(ctx, group, fileRole(role)); err != nil {
			return nil, err
		}
	}

	if len(f.wals)+len(f.stores) == 0 {
		return nil, unusable("no etcd database, WAL or snapshot in %s", lab.Printable(strings.Join(paths, ", "))).
			Advise("name a data directory (it contains member/snap/db and member/wal), a tar archive of one, or a snapshot")
	}

	if err := f.readLog(ctx); err != nil {
		return nil, err
	}
	return f, f.readDatabases(ctx)
}

// Close deletes the temporary copies.
func (f *Files) Close() error {
	var all error
	for _, o := range f.open {
		all = errors.Join(all, o.Close())
	}
	f.open = nil
	return errors.Join(all, os.RemoveAll(f.temp))
}

func unusable(format string, args ...any) *exit.Error {
	return &exit.Error{Code: exit.Fail, Text: fmt.Sprintf(format, args...)}
}

func refuseUnrelated(a, b, why string) *exit.Error {
	return exit.Usagef("%s and %s don't belong together: %s", a, b, why).
		Advise("they are from different clusters, or from before and after a restore. Use them separately")
}

func (f *Files) nameOf(path string) string {
	if f.options.Copies == "" {
		return path
	}
	below, _ := strings.CutPrefix(path, f.options.Copies+"/")
	_, name, _ := strings.Cut(below, "/")
	return name
}

func (f *Files) addDamage(file, format string, args ...any) {
	f.damage = append(f.damage, Damage{File: file, What: fmt.Sprintf(format, args...)})
}

// createTemp makes a file that Close deletes.
func (f *Files) createTemp() (*file, error) {
	created, err := os.CreateTemp(f.temp, "replay")
	if err != nil {
		return nil, err
	}
	out := &file{File: created, name: "the result of the replay"}
	f.open = append(f.open, out)
	return out, nil
}

func (f *Files) addPaths(ctx context.Context, paths []string, role fileRole) error {
	known := len(f.stores)
	for _, p := range paths {
		if p == "" {
			continue
		}
		if err := f.addPath(ctx, p); err != nil {
			return err
		}
	}
	for _, in := range f.stores[known:] {
		in.role = role
	}
	return nil
}

func (f *Files) addPath(ctx context.Context, top string) error {
	info, err := os.Stat(top)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return exit.Usagef("%s does not exist", lab.Printable(top))
	case err != nil:
		return err
	case info.Mode().IsRegular():
		return f.addFile(ctx, top, f.nameOf(top), true)
	case !info.IsDir():
		return exit.Usagef("%s is neither a file nor a directory", lab.Printable(top)).Advise("copy it into a file first")
	}
	return f.addDirectory(ctx, top, 0)
}

// addDirectory follows links, because people move the WAL to another disk that way.
func (f *Files) addDirectory(ctx context.Context, dir string, depth int) error {
	const deepest = 8
	if info, err := os.Stat(filepath.Join(dir, "member")); err == nil && info.IsDir() {
		dir = filepath.Join(dir, "member") // beside it are directories that restores have set aside
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		p := filepath.Join(dir, e.Name())
		f.seen++
		if f.seen > mostFiles {
			return exit.Usagef("%s: more than %s files", lab.Printable(dir), lab.FormatCount(mostFiles)).Advise("name the data directory itself")
		}
		switch info, missing := os.Stat(p); {
		case err != nil, missing != nil, e.Name() == "lost+found":
		case info.IsDir() && depth < deepest:
			err = f.addDirectory(ctx, p, depth+1)
		case info.Mode().IsRegular():
			err = f.addFile(ctx, p, f.nameOf(p), false)
		}
	}
	return err
}

// isUnfinished recognises what etcd was still writing. A half defragmented database looks whole.
func isUnfinished(base string) bool {
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(base, prefix) }
	return slices.ContainsFunc([]string{"db.tmp", "tmp", "._"}, hasPrefix) ||
		slices.Contains([]string{".tmp", ".part", ".broken"}, path.Ext(base))
}

// addFile finds out what a file is. Damage may have hit its beginning, so the name counts too.
func (f *Files) addFile(ctx context.Context, p, name string, named bool) error {
	base := path.Base(name)
	var term, index uint64
	if _, err := fmt.Sscanf(base, "%16x-%16x.snap", &term, &index); err == nil {
		f.raftIndex = max(f.raftIndex, index)
		return nil
	}

	if !named && isUnfinished(base) {
		return nil
	}
	in, err := f.openFile(p, name, named)
	if in == nil {
		return err
	}

	head := in.read(0, 512)
	_, isDatabase := datadir.DatabaseSize(head)
	_, notWAL := datadir.WALIdentity(head)
	switch {
	case notWAL == nil || strings.HasSuffix(base, ".wal"):
		f.wals = append(f.wals, in)
		return nil
	case !isDatabase && base != "db" && !strings.HasSuffix(base, ".snap.db"):
		if packed, err := f.addPacked(ctx, in); packed || err != nil || !named {
			return err
		}
	}

	if err := syscall.Flock(int(in.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return exit.Usagef("%s is in use by a running etcd", in.name).Advise("stop that member first, or take a snapshot of it")
	}
	f.stores = append(f.stores, in)
	return nil
}

// openFile returns nil for a file that is open already.
func (f *Files) openFile(p, name string, named bool) (*file, error) {
	info, err := os.Stat(p)
	if err != nil {
		return nil, err
	}
	for _, o := range f.open {
		if os.SameFile(info, o.info) {
			return nil, nil
		}
	}

	if info.Size() > largestFile {
		return nil, exit.Usagef("%s has %s, and the limit is %s", lab.Printable(name), lab.Bytes(info.Size()), lab.Bytes(largestFile))
	}
	in, err := os.Open(p)
	if errors.Is(err, fs.ErrPermission) {
		return nil, exit.Usagef("you may not read %s", lab.Printable(name)).Advise("use sudo, or a copy that belongs to you")
	} else if err != nil {
		return nil, err
	}
	f.open = append(f.open, &file{File: in, name: strings.ReplaceAll(lab.Printable(name), "\n", " "), info: info, size: info.Size(),
		named: named})
	return f.open[len(f.open)-1], nil
}

// addPacked unpacks an archive or a compressed file, if it is one.
func (f *Files) addPacked(ctx context.Context, in *file) (bool, error) {
	if strings.HasPrefix(in.Name(), f.temp) {
		return false, nil // archives in archives could go on for ever
	}
	r, packed, err := backup.Unpack(ctx, in.name, io.NewSectionReader(in, 0, in.size), f.options.Identity)
	if err == nil {
		switch head, _ := r.Peek(512); {
		case datadir.IsTar(head):
			err = f.addTar(ctx, in.name, tar.NewReader(r))
		case bytes.HasPrefix(head, []byte("PK\x03\x04")):
			err = f.addZip(ctx, in)
		case packed:
			err = f.addCopy(ctx, r, in.name, in.named)
		default:
			return false, nil
		}
	}

	// What came out of a truncated archive is still of use.
	isTruncated := errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, tar.ErrHeader)
	isStray := !in.named && errors.As(err, new(*lab.Failure))
	if ctx.Err() == nil && (isTruncated || isStray) {
		f.addDamage(in.name, "it can't be unpacked completely: %s", err)
		return true, nil
	}
	return true, err
}

func (f *Files) addZip(ctx context.Context, in *file) error {
	s, err := backup.OpenSnapshotFile(ctx, in.Name(), f.options.Identity)
	if err != nil {
		return err
	}
	return errors.Join(f.addFile(ctx, s.Path, in.name+"/db", in.named), s.Close()) // it stays readable while it is open
}

func (f *Files) addCopy(ctx context.Context, r io.Reader, name string, named bool) error {
	copied, cut := f.copyStream(ctx, r)
	if copied == "" {
		return cut
	}
	return cmp.Or(f.addFile(ctx, copied, name, named), cut)
}

// copyStream returns a temporary file, also beside an error if the stream breaks off. The zeros that fill a WAL take no room in it.
func (f *Files) copyStream(ctx context.Context, r io.Reader) (string, error) {
	out, err := os.CreateTemp(f.temp, "")
	if err != nil {
		return "", err
	}
	var size int64
	var cut error
	block := make([]byte, 64<<10)
	zeros := make([]byte, len(block))
	for cut == nil && err == nil {
		var n int
		n, cut = r.Read(block)
		if !bytes.Equal(block[:n], zeros[:n]) {
			err = f.writeWithinRoom(out, block[:n], size)
		}
		size += int64(n)
		err = errors.Join(err, ctx.Err())
	}

	if err = errors.Join(err, out.Truncate(size), out.Close()); err != nil {
		return "", explainTemp(err)
	}
	if errors.Is(cut, io.EOF) {
		return out.Name(), nil
	}
	return out.Name(), cut
}

// writeWithinRoom fails as a full disk would, but before the disk is full.
func (f *Files) writeWithinRoom(out *os.File, data []byte, offset int64) error {
	f.room -= int64(len(data))
	if f.room < 0 {
		return syscall.ENOSPC
	}
	_, err := out.WriteAt(data, offset)
	return err
}

func explainTemp(err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("%s has too little room: set TMPDIR to a directory with room for two copies of the database", os.TempDir())
	}
	return err
}
