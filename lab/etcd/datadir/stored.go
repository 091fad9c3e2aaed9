package datadir

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/hostfs"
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
	read := logReader{applied: ReadApplied(ctx, m)}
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

// packWAL compresses each file for itself, without most of the zeros at its end, which would take the longest.
//
//go:embed packwal.sh
var packWAL string

// readStored reads files of a WAL on a host while they come.
func readStored(ctx context.Context, m *lab.Node, files []string, read logReader) (Log, bool, error) {
	r, w := io.Pipe()
	come, ctx := errgroup.WithContext(ctx)
	come.Go(func() error {
		_, err := m.Host.Run(ctx, lab.Cmd{Argv: append([]string{"sh", "-c", packWAL, "sh"}, files...), Stdout: w})
		w.CloseWithError(unlessAnswered(err))
		return unlessAnswered(err)
	})
	var unread error // it may be what ends the command
	come.Go(func() (err error) {
		defer func() {
			unread = err
			r.CloseWithError(err)
		}()
		in := bufio.NewReader(r)
		z, err := gzip.NewReader(in)
		for ; err == nil; err = z.Reset(in) { // each file is packed for itself
			z.Multistream(false)
			if err := read.add(z); err != nil {
				return err
			}
			if _, err := io.Copy(io.Discard, z); err != nil {
				return err
			}
		}
		return unlessCut(err)
	})
	if err := come.Wait(); err != nil {
		return Log{}, false, cmp.Or(unread, err)
	}
	log, ok := read.log()
	if len(files) > 0 {
		log.commit.file = path.Base(files[len(files)-1])
	}
	return log, ok, nil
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

// saveFromCopy copies a data directory, starts an etcd on the copy as a cluster of its
// own, and takes the database of that. If etcdrill dies meanwhile, it ends by itself.
//
// The member may run. It only adds to its WAL, and the copy of that is cut where it was read.
// Without a quorum it doesn't change its database. If it does all the same, the copy may be torn,
// so it is compared and made again.
//
// --force-new-cluster drops what the member doesn't know to be committed. So the copy gets
// one more record that says that all is. A quota would raise an alarm that stays in the data.
// etcd asks for a user only after it has applied its log, so that answer is as good as any.
// The last 32 bytes of a snapshot are its checksum.
//
//go:embed savefromcopy.sh
var saveFromCopy string

// SaveSurvivor saves a snapshot of one member on its host, without a quorum and without a login.
// The snapshot is made from a copy of its data and has its whole log, see saveFromCopy. A running
// member would leave out what it doesn't know to be committed.
func SaveSurvivor(ctx context.Context, e *lab.Env, m *lab.Node, file string, limit time.Duration) error {
	ExpectStored(ctx, e.Cluster, m)
	log, err := ReadStoredLog(ctx, m)
	if err != nil {
		return err
	}
	wal, err := FindWAL(ctx, m)
	if err != nil {
		return err
	}
	end := log.commit
	record := ""
	for _, b := range end.record {
		record += fmt.Sprintf(`\%03o`, b)
	}
	out, err := e.Run(ctx, m.Host, hostfs.Script(saveFromCopy, path.Join(m.Etcd.Bin, "etcd"), path.Join(m.Etcd.Bin, "etcdctl"),
		m.Etcd.DataDir, file, m.Name, fmt.Sprint(int(e.Timeout(limit).Seconds())), end.file, fmt.Sprint(end.length), record, wal))
	if exit := (*lab.ExitError)(nil); errors.As(err, &exit) && exit.Code == 41 {
		_, fatal := etcd.FindLastRun(string(out.Stdout))
		return fmt.Errorf("%w of %s: %s", ErrDoesNotStart, m.Name, cmp.Or(fatal, out.LastLine()))
	}
	return err
}

// ErrDoesNotStart says that SaveSurvivor has tried the data of a member, and etcd has refused it.
var ErrDoesNotStart = errors.New("etcd does not start with the data")

// RemoveSurvivor deletes the snapshot, and files that a killed SaveSurvivor has left.
func RemoveSurvivor(ctx context.Context, e *lab.Env, m *lab.Node, file string) error {
	_, err := e.Run(ctx, m.Host, lab.Cmd{Argv: []string{"sh", "-c", `rm -rf -- "$1" "$1".copy.*`, "sh", file}})
	return err
}
