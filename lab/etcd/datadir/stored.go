package datadir

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/etcdrill/etcdrill/lab"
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
	out, err := m.Host.Run(ctx, lab.Cmd{Argv: append([]string{"sh", "-c", `for d in "$@"; do
  set -- "$d"/*.wal
  if [ -e "$1" ]; then head -c ` + strconv.Itoa(WALHead) + ` "$1" | od -An -v -tx1 | tr -d ' \n'; fi
  echo
done`, "sh"}, wals...)})
	if err != nil {
		return nil, fmt.Errorf("%s: identifying its data: %w", m.Name, err)
	}
	lines := strings.Split(strings.TrimSuffix(string(out.Stdout), "\n"), "\n")
	if len(lines) != len(dirs) {
		return nil, fmt.Errorf("%s: identifying its data: %d answers for %d directories: %.200q", m.Name, len(lines), len(dirs), out.Stdout)
	}
	ids := make([]Identity, len(dirs))
	for i, l := range lines {
		if l == "" {
			continue
		}
		head, err := hex.DecodeString(l)
		if err != nil {
			return nil, fmt.Errorf("%s: identifying its data: %w", m.Name, err)
		}
		if ids[i], err = WALIdentity(head); err != nil { // the WAL is damaged, or not from etcd
			ids[i] = Identity{Unknown: err.Error()}
		}
	}
	return ids, nil
}

// ReadStoredLog reads the end of a member's log and which members vote, from its files. A
// file is never in memory as a whole.
func ReadStoredLog(ctx context.Context, m *lab.Node) (Log, error) {
	files, from, err := listWAL(ctx, m)
	if err != nil {
		return Log{}, err
	}
	var read logReader
	if d, err := openStoredDatabase(ctx, m, m.Etcd.DataDir); err == nil {
		read.applied, _ = d.applied()
		read.isLarge = d.size > 16<<20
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

// readRaftSnapshot reads the .snap file with an index. It returns nil if that is missing or damaged.
func readRaftSnapshot(ctx context.Context, m *lab.Node, index uint64) (*raftpb.SnapshotMetadata, error) {
	out, err := m.Host.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", `cat -- "$1"/*-"$2".snap || :`, "sh", path.Join(m.Etcd.DataDir, "member", "snap"), fmt.Sprintf("%016x", index)}})
	if err != nil {
		return nil, unlessAnswered(err)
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
	log, _, err := readStored(ctx, m, files, logReader{keep: from})
	return log.Tail, err
}

// ReadApplied reads from a member's database how much of its log was applied, and so is committed.
// The WAL may say so only with the next entry. It returns 0 if the database can't be read.
func ReadApplied(ctx context.Context, m *lab.Node) uint64 {
	d, err := openStoredDatabase(ctx, m, m.Etcd.DataDir)
	if err != nil {
		return 0
	}
	index, err := d.applied()
	if err != nil {
		return 0
	}
	return index
}

// readLogAt reads the one file of a member's WAL that has an entry. Of the log, it returns the end
// and what Shared needs.
func readLogAt(ctx context.Context, m *lab.Node, index uint64) (Log, error) {
	files, _, err := listWAL(ctx, m)
	if err != nil {
		return Log{}, err
	}
	at := 0
	for i, f := range files {
		_, first, _ := strings.Cut(strings.TrimSuffix(path.Base(f), ".wal"), "-")
		if n, err := strconv.ParseUint(first, 16, 64); err == nil && n <= index {
			at = i
		}
	}
	log, _, err := readStored(ctx, m, files[at:min(at+1, len(files))], logReader{})
	return log, err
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

// ErrNoAnswer says that a host did not answer while a log was read. That tells nothing about the log.
var ErrNoAnswer = errors.New("its host did not answer")

// unlessAnswered marks the error of a command with ErrNoAnswer, unless the command ran and failed.
func unlessAnswered(err error) error {
	if exit := (*lab.ExitError)(nil); err == nil || errors.As(err, &exit) && exit.Signal == "" {
		return err
	}
	return fmt.Errorf("%w: %w", ErrNoAnswer, err)
}

// listWAL lists the files of a member's WAL, see orderWAL.
func listWAL(ctx context.Context, m *lab.Node) (files []string, from int, err error) {
	dir, err := FindWAL(ctx, m)
	if err != nil {
		return nil, 0, unlessAnswered(err)
	}
	const script = `ls -1 -- "$2" && { [ ! -e "$1/snap" ] || ls -1 -- "$1/snap"; }`
	out, err := m.Host.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", script, "sh", memberDir(m), dir}})
	if err != nil {
		return nil, 0, unlessAnswered(err)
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

// ReadStoredLogs reads the logs of several members. A log that is damaged or missing is empty. A host that
// does not answer is an error.
func ReadStoredLogs(ctx context.Context, e *lab.Env, nodes []*lab.Node) ([]Log, error) {
	logs := make([]Log, len(nodes))
	return logs, lab.Each(nodes, func(i int, m *lab.Node) (err error) {
		if logs[i], err = ReadStoredLog(ctx, m); errors.Is(err, ErrNoAnswer) {
			return fmt.Errorf("log of %s: %w", m.Name, err)
		}
		if err != nil {
			e.Note(m.Name, "can't read its log: %s", err)
			logs[i] = Log{Damaged: errors.Is(err, ErrDamagedWAL)}
		}
		return nil
	})
}
