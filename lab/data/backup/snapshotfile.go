package backup

import (
	"archive/zip"
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// SnapshotFile is a snapshot as people have it: a plain, compressed or encrypted file, or a file in a zip or
// tar archive.
type SnapshotFile struct {
	Path  string   // of the plain snapshot on this machine
	From  string   // the file that has it. It is Path if it isn't packed
	Newer []string // says what lies beside From and is newer
}

// OpenSnapshotFile finds the snapshot in a file or directory, and unpacks it into a temporary file if it is
// packed. What a file is decides its content, not its name. A plain file is only opened, and not
// verified. identity is as in [Entry.Open].
//
// It returns a *lab.Failure that lists what there is if that is not exactly one snapshot, and for a file that
// needs more room than there is. Memory doesn't grow with the file.
func OpenSnapshotFile(ctx context.Context, path, identity string) (*SnapshotFile, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, missingf("snapshot %s does not exist", path)
	case err != nil:
		return nil, err
	case info.IsDir():
		if path, err = chooseFile(ctx, path, identity); err != nil {
			return nil, err
		}
	case !info.Mode().IsRegular():
		return nil, lab.Failf("snapshot %s is not a file", path)
	}
	s := &SnapshotFile{Path: path, From: path}
	a := &archive{ctx: ctx, name: path, identity: identity}
	if err := a.read(); err != nil {
		return nil, errors.Join(err, a.close())
	}
	if a.file != "" {
		s.Path = a.file
	}
	s.Newer = findNewer(ctx, s, identity)
	return s, nil
}

// Close deletes a temporary file.
func (s *SnapshotFile) Close() error {
	if s.Path == s.From {
		return nil
	}
	return remove(s.Path)
}

// archive is a file in which a snapshot is looked for.
type archive struct {
	ctx      context.Context
	name     string // its path
	identity string

	snapshots []string // their names in it
	others    []string // the names of some other files
	more      int      // number of the remaining ones
	file      string   // the first snapshot, unpacked; empty: the archive is a plain file
}

func (a *archive) close() error {
	if a.file == "" {
		return nil
	}
	return remove(a.file)
}

// read looks for the snapshot and unpacks it.
func (a *archive) read() error {
	f, err := os.Open(a.name)
	if err != nil {
		return err
	}
	defer f.Close()
	in, packed, err := Unpack(a.ctx, a.name, f, a.identity)
	if err != nil {
		return err
	}
	head, _ := in.Peek(tarHead)
	switch {
	case isTar(head):
		err = a.readTar(in)
	case !packed && bytes.HasPrefix(head, []byte(zipMagic)):
		err = a.readZip(f)
	case !packed:
		return nil
	default:
		err = a.add("something else", in)
	}
	if err != nil {
		return unpackError(a.ctx, a.name, err)
	}
	switch {
	case len(a.snapshots) == 1:
		return nil
	case len(a.snapshots) > 1:
		return lab.Failf("%s has several snapshots: %s. Unpack it, and name one of the files", a.name, lab.JoinFirst(a.snapshots, mostNames))
	case changesOnly.MatchString(filepath.Base(a.name)):
		return lab.Failf("%s is an etcd-druid delta, not a full snapshot. Name the Full-… file in the same directory", a.name)
	}
	return lab.Failf("%s has no snapshot. It has %s. Name a snapshot file", a.name, a.content())
}

// mostNames is how many files an error lists.
const mostNames = 5

func (a *archive) content() string {
	switch {
	case len(a.others) == 0:
		return "no files"
	case a.more > 0:
		return fmt.Sprintf("%s and %d more", strings.Join(a.others, ", "), a.more)
	}
	return strings.Join(a.others, ", ")
}

// add looks at one file, and keeps the first snapshot.
func (a *archive) add(name string, r io.Reader) error {
	in, _, err := Unpack(a.ctx, a.name, r, a.identity)
	if a.ctx.Err() != nil {
		return err
	}
	var head []byte
	if err == nil {
		head, _ = in.Peek(datadir.HeadSize)
	}
	size, ok := datadir.DatabaseSize(head)
	if !ok {
		if len(a.others) < mostNames {
			a.others = append(a.others, name)
		} else {
			a.more++
		}
		return nil
	}
	if a.snapshots = append(a.snapshots, name); len(a.snapshots) > 1 {
		return nil
	}
	a.file, err = a.save(in, size)
	return err
}

// growth is how much larger than its database a file may be: etcd lets the file grow in steps.
const growth = 64 << 20

// save writes a snapshot into a temporary file. Its first page says how large its database is.
func (a *archive) save(in *bufio.Reader, size int64) (string, error) {
	if size > LargestFile {
		return "", refuseBomb(a.name, LargestFile)
	}
	dir := os.TempDir()
	room, err := FindSpareRoom(dir)
	if err != nil {
		return "", err
	}
	if size > room {
		return "", lab.Failf("snapshot %s needs %s when unpacked, and %s has only %s to spare. Set TMPDIR to use another directory",
			a.name, lab.Bytes(size).Rounded(), dir, lab.Bytes(room).Rounded())
	}
	return fill(dir, func(out *os.File) error {
		n, err := io.Copy(out, io.LimitReader(in, size+growth+1))
		if err == nil && n > size+growth {
			err = lab.Failf("snapshot %s has more data than its first page says. It is damaged", a.name)
		}
		return err
	})
}

// zipMagic is how a zip archive begins, and tarHead the size of what describes a file in a tar archive.
const (
	zipMagic = "PK\x03\x04"
	tarHead  = 512
)

func isTar(head []byte) bool {
	return len(head) == tarHead && datadir.IsTar(head)
}

func (a *archive) readTar(r io.Reader) error {
	return lab.ReadTar(r, func(name string, content io.Reader) error { return a.add(strings.TrimPrefix(name, "./"), content) })
}

// readZip reads the files of a zip archive, which needs no decompression of the others.
func (a *archive) readZip(f *os.File) error {
	files, err := listZip(f)
	if err != nil {
		return err
	}
	for _, z := range files {
		if z.Mode().IsDir() {
			continue
		}
		if z.Flags&1 != 0 {
			return lab.Failf("%s is encrypted with a password. Unpack it first, with unzip", a.name)
		}
		r, err := z.Open()
		if err == nil {
			guarded := &bounded{ctx: a.ctx, name: a.name, r: r, limit: LargestFile}
			err = errors.Join(a.add(z.Name, guarded), r.Close())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// listZip lists the files of a zip archive. A list that would fill the memory is refused.
func listZip(f *os.File) ([]*zip.File, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	list := &boundedAt{f: f, left: 16 << 20}
	z, err := zip.NewReader(list, info.Size())
	if err != nil {
		return nil, err
	}
	list.left = -1
	return z.File, nil
}

// boundedAt reads a file up to a limit.
type boundedAt struct {
	f    *os.File
	left int // bytes; negative: no limit
}

func (b *boundedAt) ReadAt(p []byte, at int64) (int, error) {
	if b.left >= 0 {
		if len(p) > b.left {
			return 0, errors.New("its file list is longer than 16 MiB")
		}
		b.left -= len(p)
	}
	return b.f.ReadAt(p, at)
}
