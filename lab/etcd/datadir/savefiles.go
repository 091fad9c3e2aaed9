package datadir

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
)

// Footprint is what it takes to copy the files of a member, and to put them back.
type Footprint struct {
	Bytes int64
	Owner string // user and group, as chown takes them
}

// ReadFootprint also fails if the host lacks a tool that SaveFiles or Pin needs.
func (p Place) ReadFootprint(ctx context.Context, m *lab.Node) (f Footprint, err error) {
	const script = `need cat find gzip sha256sum sleep
must stat -Lc %u:%g -- "$1/snap/db"
must stat -Lc %s -- "$1/snap/db" "$2"/*.wal`
	read := hostfs.Read(script, p.Member, p.WAL)
	out, err := m.Host.Run(ctx, read)
	if err != nil {
		return f, hostfs.WithoutScript(err, read)
	}
	owner, sizes, _ := strings.Cut(string(out.Stdout), "\n")
	f.Owner = owner
	for line := range strings.Lines(sizes) {
		var size int64
		if _, err := fmt.Sscan(line, &size); err != nil {
			return f, fmt.Errorf("size of a file of %s: %w", m.Name, err)
		}
		f.Bytes += size
	}
	return f, nil
}

// SaveFiles makes a verified copy of a member's files in a new data directory of this machine. The member may run. etcd can start
// with the copy as after a power cut, and it has all that the log had when the call began.
func (p Place) SaveFiles(ctx context.Context, e *lab.Env, m *lab.Node, dir string) (err error) {
	const tries = 3 // etcd may purge a file, or write a record while it is read
	part := dir + ".part"
	for range tries {
		if err = p.trySaveFiles(ctx, e, m, part); err == nil {
			return hostfs.Rename(part, dir)
		}
		if err = errors.Join(err, os.RemoveAll(part)); ctx.Err() != nil {
			break
		}
	}
	return err
}

func (p Place) trySaveFiles(ctx context.Context, e *lab.Env, m *lab.Node, dir string) error {
	member := memberIn(dir)
	if err := p.CopyFiles(ctx, m, false, member); err != nil {
		return err
	}
	differing, err := p.compareFiles(ctx, m, member)
	if err != nil {
		return err
	}
	if differing != "" {
		if err := p.saveBusy(ctx, e, m, dir, differing == "snap/db"); err != nil {
			return fmt.Errorf("the copy of %s differs from that file: %w", differing, err)
		}
	}
	return eachFile(member, func(name string) error {
		f, err := os.Open(filepath.Join(member, name))
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}

// compareFiles returns the first file of the member that its copy lacks or has with another checksum. snap/db comes first.
func (p Place) compareFiles(ctx context.Context, m *lab.Node, copied string) (differing string, err error) {
	const script = `cd -- "$1" && must sha256sum snap/db && cd -- "$2" && must sha256sum -- *.wal`
	read := hostfs.Read(script, p.Member, p.WAL)
	out, err := m.Host.Run(ctx, read)
	if err != nil {
		return "", hostfs.WithoutScript(err, read)
	}
	for line := range strings.Lines(string(out.Stdout)) {
		want, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if path.Ext(name) == ".wal" {
			name = path.Join("wal", name)
		}
		if got, _, err := lab.HashFile(filepath.Join(copied, name)); err != nil || got != want {
			return name, nil
		}
	}
	return "", nil
}

// saveBusy mends and verifies the copy of a member that writes meanwhile. If its database may be torn, etcd is asked for one. The
// WAL is copied after that, because it must not end before the database does.
func (p Place) saveBusy(ctx context.Context, e *lab.Env, m *lab.Node, dir string, mayBeTorn bool) error {
	if db := DatabasePath(dir); mayBeTorn {
		if err := os.RemoveAll(db); err != nil {
			return err
		}
		if err := FetchSnapshot(ctx, e, m, db); err != nil {
			return err
		}
	}

	want, err := ReadStoredLog(ctx, m)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(UsualWAL(dir)); err != nil {
		return err
	}
	if err := p.CopyFiles(ctx, m, true, memberIn(dir)); err != nil {
		return err
	}
	var read readLogJob
	err = eachFile(memberIn(dir), func(name string) error {
		if path.Ext(name) == ".wal" {
			read.Files = append(read.Files, filepath.Join(memberIn(dir), name))
		}
		return nil
	})
	if err != nil {
		return err
	}
	got, err := read.do(ctx)
	if err == nil && got.Log.End.Behind(want.End) {
		err = fmt.Errorf("the copied WAL ends at %s, before %s", got.Log.End, want.End)
	}
	return err
}

// PutBackFiles writes a copy of SaveFiles over the files of a stopped member. It can be repeated.
func (p Place) PutBackFiles(ctx context.Context, m *lab.Node, dir, owner string) error {
	err := eachFile(memberIn(dir), func(name string) error {
		to := path.Join(p.Member, name)
		if path.Dir(name) == "wal" {
			to = path.Join(p.WAL, path.Base(name))
		}
		return lab.UploadFile(ctx, m.Host, to, 0o600, filepath.Join(memberIn(dir), name))
	})
	if err != nil {
		return err
	}
	const script = `chown "$1" -- "${2%/*}" && chown -RH "$1" -- "$2" "$3"`
	_, err = m.Host.Run(ctx, hostfs.Script(script, owner, p.Member, p.WAL))
	return err
}

// eachFile calls do with the files of a copied member directory in order, with names such as snap/db.
func eachFile(member string, do func(name string) error) error {
	for _, dir := range []string{"snap", "wal"} {
		files, err := os.ReadDir(filepath.Join(member, dir))
		if err != nil {
			return err
		}
		for _, file := range files {
			if err := do(path.Join(dir, file.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}
