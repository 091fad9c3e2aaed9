package datadir

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
)

// StoredIdentities reads the identities in the WALs of directories, with one command.
func StoredIdentities(ctx context.Context, m *lab.Node, dirs ...string) ([]Identity, error) {
	var wals []string
	for _, dir := range dirs {
		wal, err := FindWAL(ctx, InDir(m, dir))
		if err != nil {
			return nil, err
		}
		wals = append(wals, wal)
	}
	const script = `length=$1 end=$2; shift 2
for dir; do
	if can_list "$dir" && set -- "$dir"/*.wal && exists "$1"; then must head -c "$length" -- "$1"; fi
	printf %s "$end"
done`
	end := rand.Text()
	out, err := m.Host.Run(ctx, hostfs.Read(script, append([]string{strconv.Itoa(WALHead), end}, wals...)...))
	if err != nil {
		return nil, fmt.Errorf("%s: identifying its data: %w", m.Name, err)
	}
	heads := bytes.Split(out.Stdout, []byte(end))
	if len(heads) != len(dirs)+1 {
		return nil, fmt.Errorf("%s: identifying its data: %d answers for %d directories", m.Name, len(heads)-1, len(dirs))
	}
	ids := make([]Identity, len(dirs))
	for i, head := range heads[:len(dirs)] {
		if len(head) == 0 {
			continue
		}
		if ids[i], err = WALIdentity(head); err != nil { // the WAL is damaged, or not from etcd
			ids[i] = Identity{Unknown: err.Error()}
		}
	}
	return ids, nil
}

// ReadStoredLog reads the end of a member's log and which members vote, from its files. A
// file is never in memory as a whole.
func ReadStoredLog(ctx context.Context, m *lab.Node) (Log, error) { return DataFiles{}.ReadLog(ctx, m) }

// ReadLog is ReadStoredLog for a member whose database may have been read.
func (f DataFiles) ReadLog(ctx context.Context, m *lab.Node) (Log, error) {
	if f.Applied == 0 {
		f = readApplied(ctx, m)
	}
	read := logReader{applied: f.Applied, isLarge: f.Size > 16<<20}
	files, from, err := listWAL(ctx, m)
	if err != nil {
		return Log{}, err
	}
	log, ok, err := readStored(ctx, m, files[from:], read)
	if err == nil && !ok && log.marked > 0 { // etcd 3.4
		if read.snapshot, err = readRaftSnapshot(ctx, m, log.marked); read.snapshot != nil {
			log, ok, err = readStored(ctx, m, files[from:], read)
		}
	}
	if err == nil && !ok && from > 0 { // it crashed before the WAL had the snapshot
		log, ok, err = readStored(ctx, m, files, read)
	}
	switch {
	case err != nil || ok:
	case len(files) > 0 && log.End == Position{}:
		err = fmt.Errorf("WAL: %w: it has no records", ErrDamagedWAL)
	default:
		err = fmt.Errorf("%s: no file of its WAL records which members vote", m.Name)
	}
	return log, err
}

// ReadStoppedLog is ReadLog for files that no etcd writes to. Only there does a hole prove damage: etcd would start, but
// without acknowledged writes.
func (f DataFiles) ReadStoppedLog(ctx context.Context, m *lab.Node) (Log, error) {
	log, err := f.ReadLog(ctx, m)
	if err == nil && log.HasHole {
		return Log{}, fmt.Errorf("WAL: %w: it has a hole after entry %d", ErrDamagedWAL, log.End.Index)
	}
	return log, err
}

// readRaftSnapshot reads the .snap file with an index. It returns nil if that is missing or damaged.
func readRaftSnapshot(ctx context.Context, m *lab.Node, index uint64) (*raftpb.SnapshotMetadata, error) {
	const script = `set -- "$1"/*-"$2".snap; ! exists "$1" || must cat -- "$1"`
	out, err := m.Host.Run(ctx, hostfs.Read(script, path.Join(memberDir(m), "snap"), fmt.Sprintf("%016x", index)))
	if err != nil {
		return nil, markUnread(err)
	}
	s, _ := parseRaftSnapshot(out.Stdout)
	return s.GetMetadata(), nil
}

// ReadEntries reads the entries of a member's log from an index on, from its files.
func ReadEntries(ctx context.Context, m *lab.Node, from uint64) ([]Entry, error) {
	files, _, err := listWAL(ctx, m)
	if err != nil {
		return nil, err
	}
	log, _, err := readStored(ctx, m, files[findFileOf(files, from):], logReader{keep: from})
	return log.Tail, err
}

// readApplied reads from a member's database how much of its log was applied, and so is committed. The WAL may say so only
// with the next entry. It sets only Applied and Size, as far as the database can be read.
func readApplied(ctx context.Context, m *lab.Node) (f DataFiles) {
	if d, err := openStoredDatabase(ctx, m); err == nil {
		f.Applied, _ = d.applied()
		f.Size = d.size
	}
	return f
}

// readLogAt reads the one file of a member's WAL that has an entry. Of the log, it returns the end
// and what Shared needs.
func readLogAt(ctx context.Context, m *lab.Node, index uint64) (Log, error) {
	files, _, err := listWAL(ctx, m)
	if err != nil {
		return Log{}, err
	}
	at := findFileOf(files, index)
	log, _, err := readStored(ctx, m, files[at:min(at+1, len(files))], logReader{})
	return log, err
}

// findFileOf returns the position of the file at which etcd would begin to read for an entry. What earlier files have from that
// index on was replaced.
func findFileOf(files []string, index uint64) int {
	at := 0
	for i, f := range files {
		_, first, _ := strings.Cut(strings.TrimSuffix(path.Base(f), ".wal"), "-")
		if n, err := strconv.ParseUint(first, 16, 64); err == nil && n <= index {
			at = i
		}
	}
	return at
}

// JoinedMembers finds the members that joined as learners, with their IDs, in the log of one
// member. It doesn't find those that joined before the oldest file of the log.
func JoinedMembers(ctx context.Context, m *lab.Node) ([]string, error) {
	entries, err := ReadEntries(ctx, m, 1)
	var ids []string
	for _, e := range entries {
		if id, joined := strings.CutPrefix(e.What, raftpb.ConfChangeAddLearnerNode.String()+" "); joined {
			ids = append(ids, id)
		}
	}
	return ids, err
}

// ErrUnread says that a host did not answer, or that a command failed there. That tells nothing about the log.
var ErrUnread = errors.New("it could not be read")

func markUnread(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrUnread, err)
}

// ReadOnBadDisk calls read, and again after an I/O error. If that persists, it is the one failure that tells something about a
// file: etcd can't read it either.
func ReadOnBadDisk[T any](read func() (T, error)) (result T, isBad bool, err error) {
	for range 2 {
		result, err = read()
		if err == nil || !strings.Contains(strings.ToLower(err.Error()), syscall.EIO.Error()) {
			return result, false, err
		}
	}
	return result, true, err
}

// listWAL lists the files of a member's WAL, see orderWAL.
func listWAL(ctx context.Context, m *lab.Node) (files []string, from int, err error) {
	dir, err := FindWAL(ctx, m)
	if err != nil {
		return nil, 0, markUnread(err)
	}
	const script = `exists "$2" || exit 0; echo .; must ls -1 -- "$2"; ! exists "$1/snap" || must ls -1 -- "$1/snap"`
	out, err := m.Host.Run(ctx, hostfs.Read(script, memberDir(m), dir))
	if err != nil {
		return nil, 0, markUnread(err)
	}
	if len(out.Stdout) == 0 {
		return nil, 0, fmt.Errorf("%s has no WAL in %s", m.Name, dir)
	}
	files, from = orderWAL(strings.Fields(string(out.Stdout)))
	for i := range files {
		files[i] = path.Join(dir, files[i])
	}
	return files, from, nil
}

// orderWAL are the files of a WAL in order, and from which on the log behind the
// last snapshot of raft is in them. Their names are SEQUENCE-INDEX.wal, with the
// index of the first entry, and those of snapshots TERM-INDEX.snap, in hexadecimal.
func orderWAL(names []string) (files []string, from int) {
	index := func(name, ext string) string {
		base, ok := strings.CutSuffix(name, ext)
		if _, at, there := strings.Cut(base, "-"); ok && there {
			return at
		}
		return ""
	}
	last := ""
	for _, name := range names {
		last = max(last, index(name, ".snap"))
		if index(name, ".wal") != "" {
			files = append(files, name)
		}
	}
	slices.Sort(files) // they count upwards
	for i, f := range files {
		if index(f, ".wal") <= last {
			from = i
		}
	}
	return files, from
}
