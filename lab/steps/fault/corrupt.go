package fault

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"sort"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/ondisk"
)

// Corrupt kills a member and damages its files. It leaves the member down, so that the
// drill can start it and show what etcd does with the damage (FF16). It keeps a copy
// of the data directory.
//
// What it does:
//
//	db-page   overwrites the first pages of the database
//	db-value  changes the last byte of a value; etcd doesn't notice and serves it
//	db-empty  truncates the database to 0 bytes
//	db-gone   deletes the database
//	wal-flip  flips one byte in the middle of the WAL, so that a checksum is wrong
//	wal-tail  cuts the WAL off in the middle of its last entry
//	wal-gone  deletes the WAL
//
// Healing must not undo what the member has acknowledged to the others since then.
// That is in the WAL. So for a damaged database, only the database is put back, and
// the WAL brings it up to date. For a damaged WAL, all data is put back, because the
// member could not acknowledge anything without a WAL. It is not put back if the
// member serves again, because then etcd has repaired the WAL. A member that was
// replaced meanwhile is not changed.
type Corrupt struct {
	Member lab.Selector `need:"yes" doc:"member to kill and damage"`
	What   string       `need:"yes" oneof:"db-page db-value db-empty db-gone wal-flip wal-tail wal-gone" doc:"the damage"`
	Key    string       `doc:"db-value: the key (default: the first one)"`
}

const kept = "kept"

func dbFile(dir string) string { return path.Join(dir, "member", "snap", "db") }
func walDir(dir string) string { return path.Join(dir, "member", "wal") }

func (*Corrupt) Doc() string { return "Damage a member's database or WAL" }

func (*Corrupt) Needs() []lab.Capability { return []lab.Capability{lab.CapSignal} }

func (f *Corrupt) Valid() error {
	if f.Key != "" && f.What != "db-value" {
		return lab.KeyErrorf("{what}: %s: `key` is for db-value only", f.What)
	}
	return nil
}

// Inject kills, copies and damages.
func (f *Corrupt) Inject(ctx context.Context, e *lab.Env) error {
	ms, err := selectWithData(ctx, e, f.Member)
	if err != nil {
		return err
	}
	for _, m := range ms {
		isElsewhere := m.Etcd.WALDir != "" && m.Etcd.WALDir != walDir(m.Etcd.DataDir)
		if isElsewhere && strings.HasPrefix(f.What, "wal-") {
			return &lab.UnchangedError{Reason: fmt.Sprintf("%s needs the WAL in the data directory, but %s has a wal-dir", f.What, m.Name)}
		}
	}
	for _, m := range ms {
		var value []byte
		if f.What == "db-value" {
			if value, err = f.findValue(ctx, e, m); err != nil {
				return fmt.Errorf("%s: %s: %w", m.Name, f.What, err)
			}
		}
		if err := killProcess(ctx, e, m.EtcdProcess()); err != nil {
			return err
		}
		if err := keepCopy(ctx, e, m, m.Etcd.DataDir); err != nil {
			return err
		}
		if err := f.damage(ctx, e, m, value); err != nil {
			return fmt.Errorf("%s: %s: %w", m.Name, f.What, err)
		}
	}
	return nil
}

// damage damages the files of a member that is down. value is for db-value: see findValue.
func (f *Corrupt) damage(ctx context.Context, e *lab.Env, m *lab.Node, value []byte) error {
	db, wal := dbFile(m.Etcd.DataDir), walDir(m.Etcd.DataDir)
	switch f.What {
	case "db-page":
		return overwrite(ctx, e, m, db, 0, bytes.Repeat([]byte{0xA5}, 64<<10))
	case "db-value":
		return changeValue(ctx, e, m, value)
	case "db-empty":
		return truncate(ctx, e, m, db, 0)
	case "db-gone":
		return removeFiles(ctx, e, m, db)
	case "wal-gone":
		return removeFiles(ctx, e, m, wal)
	}
	file, entries, err := lastEntries(ctx, m)
	if err != nil {
		return err
	}
	if f.What == "wal-tail" { // in the middle of the last entry, and with it what follows
		x := entries[len(entries)-1]
		return truncate(ctx, e, m, file, (x.start+x.end)/2)
	}
	if len(entries) < 2 { // wal-flip: the last byte of an entry that others follow
		return fmt.Errorf("%s has %d entries, expected at least 2: write something first", file, len(entries))
	}
	x := entries[(len(entries)-1)/2]
	flipped := x.last ^ 1
	if flipped == 0 { // etcd takes an entry whose last sector has only zeros for a torn write, and cuts the WAL there
		flipped = x.last ^ 2
	}
	return overwrite(ctx, e, m, file, x.end-1, []byte{flipped})
}

// keepCopy copies a directory of a member. The copy gets its final name once it is
// complete.
func keepCopy(ctx context.Context, e *lab.Env, m *lab.Node, dir string) error {
	half := asidePath(e, m, "copying")
	if err := removeFiles(ctx, e, m, half); err != nil {
		return err
	}
	if _, err := e.Run(ctx, m.Host, lab.Cmd{Argv: []string{"cp", "-a", "--", dir, half}}); err != nil {
		return err
	}
	if err := etcd.Rename(ctx, e, m, half, asidePath(e, m, kept)); err != nil {
		return err
	}
	// Nothing is damaged before there is something to put back.
	if there, err := etcd.Exists(ctx, m, asidePath(e, m, kept)); err != nil || !there {
		return errors.Join(err, fmt.Errorf("%s: the copy of %s is not there", m.Name, dir))
	}
	return nil
}

// findCopy finds the copy that keepCopy made; empty if there is none. It removes one that is
// not complete.
func findCopy(ctx context.Context, e *lab.Env, m *lab.Node) (string, error) {
	if err := removeFiles(ctx, e, m, asidePath(e, m, "copying")); err != nil {
		return "", err
	}
	there, err := etcd.Exists(ctx, m, asidePath(e, m, kept))
	if err != nil || !there {
		return "", err
	}
	return asidePath(e, m, kept), nil
}

// overwrite writes bytes into a file at an offset and leaves the rest of it.
func overwrite(ctx context.Context, e *lab.Env, m *lab.Node, file string, offset int, data []byte) error {
	_, err := e.Run(ctx, m.Host, lab.Cmd{
		Argv:  []string{"dd", "of=" + file, "bs=1", "seek=" + strconv.Itoa(offset), "conv=notrunc"},
		Stdin: bytes.NewReader(data),
	})
	return err
}

// truncate cuts a file off at an offset.
func truncate(ctx context.Context, e *lab.Env, m *lab.Node, file string, offset int) error {
	_, err := e.Run(ctx, m.Host, lab.Cmd{Argv: []string{"dd", "if=/dev/null", "of=" + file, "bs=1", "seek=" + strconv.Itoa(offset)}})
	return err
}

// findValue finds the value to damage: its key and value as a protobuf message. It waits until
// the database has it. etcd writes the database ten times a second. Before that, the value would
// be restored from the WAL.
func (f *Corrupt) findValue(ctx context.Context, e *lab.Env, m *lab.Node) ([]byte, error) {
	kv, err := f.keyValue(ctx, e, m)
	if err != nil {
		return nil, err
	}
	kv.Lease = 0 // It would follow the value.
	record, err := proto.Marshal(kv)
	if err != nil {
		return nil, err
	}
	return record, awaitRecord(ctx, m, record, fmt.Sprintf("the value of %q to be in the database of %s", kv.Key, m.Name))
}

// awaitRecord gives etcd five seconds to write a record into its database. Reading a large one may take longer.
func awaitRecord(ctx context.Context, m *lab.Node, record []byte, what string) error {
	deadline := time.Now().Add(5 * time.Second)
	tries, endTries := context.WithCancel(ctx)
	defer endTries()
	return lab.Until(tries, what, func(context.Context) error {
		if time.Now().After(deadline) {
			endTries() // this is the last one
		}
		data, err := lab.ReadFile(ctx, m.Host, dbFile(m.Etcd.DataDir))
		if err == nil && !bytes.Contains(data, record) {
			err = errors.New("it is not there")
		}
		return err
	})
}

// changeValue changes the last byte of a value in all its copies, because bolt also keeps old
// pages.
func changeValue(ctx context.Context, e *lab.Env, m *lab.Node, record []byte) error {
	data, err := lab.ReadFile(ctx, m.Host, dbFile(m.Etcd.DataDir))
	if err != nil {
		return err
	}
	last := len(record) - 1
	places := 0
	for from := 0; ; places++ {
		i := bytes.Index(data[from:], record)
		if i < 0 {
			break
		}
		if err := overwrite(ctx, e, m, dbFile(m.Etcd.DataDir), from+i+last, []byte{record[last] ^ 1}); err != nil {
			return err
		}
		from += i + len(record)
	}
	if places == 0 {
		return errors.New("the value is not in the database")
	}
	e.Note(m.Name, "the value is changed in %d places", places)
	return nil
}

// keyValue reads the key to damage from the member itself.
func (f *Corrupt) keyValue(ctx context.Context, e *lab.Env, m *lab.Node) (*mvccpb.KeyValue, error) {
	cli, err := etcd.Client(e.Cluster, m)
	if err != nil {
		return nil, err
	}
	defer cli.Close()
	call, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	key, opts := f.Key, []clientv3.OpOption{clientv3.WithSerializable()}
	if key == "" {
		key, opts = "\x00", append(opts, clientv3.WithFromKey(), clientv3.WithLimit(100))
	}
	got, err := cli.Get(call, key, opts...)
	if err != nil {
		return nil, fmt.Errorf("the value to damage: %w", err)
	}
	for _, kv := range got.Kvs {
		if len(kv.Value) > 0 {
			return kv, nil
		}
	}
	if f.Key != "" {
		return nil, fmt.Errorf("%s has no value for %q that could be damaged", m.Name, f.Key)
	}
	return nil, fmt.Errorf("%s has no value that could be damaged: write one first", m.Name)
}

// Verify compares the files with the copy.
func (f *Corrupt) Verify(ctx context.Context, e *lab.Env) (lab.Effect, error) {
	return verifyMembers(e, f.Member, func(m *lab.Node) (lab.Effect, error) {
		copied, err := etcd.Exists(ctx, m, asidePath(e, m, kept))
		if err != nil {
			return lab.Effect{}, err
		}
		if !copied {
			return verifyBack(ctx, e, m.EtcdProcess(), "no copy is kept")
		}
		return f.compareWithCopy(ctx, e, m)
	})
}

// compareWithCopy compares the damaged file with the copy.
func (f *Corrupt) compareWithCopy(ctx context.Context, e *lab.Env, m *lab.Node) (lab.Effect, error) {
	part := "member/snap/db"
	if strings.HasPrefix(f.What, "wal-") {
		part = "member/wal"
	}
	now := path.Join(m.Etcd.DataDir, part)
	there, err := etcd.Exists(ctx, m, now)
	if err != nil {
		return lab.Effect{}, err
	}
	if !there {
		return report(lab.Active, "%s: %s is gone, and there in the copy", m.Name, part)
	}
	out, err := m.Host.Run(ctx, lab.Cmd{Argv: []string{"diff", "-rq", path.Join(asidePath(e, m, kept), part), now}})
	if exit := (*lab.ExitError)(nil); errors.As(err, &exit) && exit.Code == 1 {
		return report(lab.Active, "%s: %s differs from the copy (%d lines of diff)", m.Name, part, strings.Count(strings.TrimSpace(string(out.Stdout)), "\n")+1)
	}
	if err != nil {
		return lab.Effect{}, err
	}
	return report(lab.Unclear, "%s: %s is the same as the copy", m.Name, part)
}

func (f *Corrupt) Heal(ctx context.Context, e *lab.Env) error {
	return healAndStart(ctx, e, f.Member, func(m *lab.Node) error { return f.heal(ctx, e, m) })
}

func (f *Corrupt) heal(ctx context.Context, e *lab.Env, m *lab.Node) error {
	copied, err := findCopy(ctx, e, m)
	if err != nil || copied == "" {
		return err
	}
	if wasReplaced(ctx, e, m) {
		e.Note(m.Name, "has since rejoined, so its old data is deleted")
		return removeFiles(ctx, e, m, copied)
	}
	if strings.HasPrefix(f.What, "wal-") {
		return putBack(ctx, e, m, copied, false)
	}
	if err := m.Etcd.Stop(ctx); err != nil {
		return fmt.Errorf("stop: %w", err)
	}
	if data, err := etcd.Exists(ctx, m, walDir(m.Etcd.DataDir)); err != nil {
		return err
	} else if !data { // the WAL is gone too, so there is nothing to keep
		if err := removeFiles(ctx, e, m, m.Etcd.DataDir); err != nil {
			return err
		}
		return etcd.Rename(ctx, e, m, copied, m.Etcd.DataDir)
	}
	if _, err := e.Run(ctx, m.Host, lab.Cmd{Argv: []string{"cp", "-p", "--", dbFile(copied), dbFile(m.Etcd.DataDir)}}); err != nil {
		return err
	}
	return removeFiles(ctx, e, m, copied)
}

// entry is a raft entry in a WAL segment: where its record begins and ends,
// and its last byte.
type entry struct {
	start, end int
	last       byte
}

// lastEntries reads the entries of a member's newest WAL segment that has any.
func lastEntries(ctx context.Context, m *lab.Node) (string, []entry, error) {
	out, err := m.Host.Run(ctx, lab.Cmd{Argv: []string{"ls", walDir(m.Etcd.DataDir)}})
	if err != nil {
		return "", nil, err
	}
	var segments []string
	for name := range strings.FieldsSeq(string(out.Stdout)) {
		if strings.HasSuffix(name, ".wal") {
			segments = append(segments, name)
		}
	}
	sort.Sort(sort.Reverse(sort.StringSlice(segments)))
	for _, name := range segments {
		file := path.Join(walDir(m.Etcd.DataDir), name)
		data, err := lab.ReadFile(ctx, m.Host, file)
		if err != nil {
			return "", nil, err
		}
		if found := walEntries(data); len(found) > 0 {
			return file, found, nil
		}
	}
	return "", nil, fmt.Errorf("no entry in %s: write something first", walDir(m.Etcd.DataDir))
}

// walEntries finds the records of raft entries in a WAL segment.
func walEntries(data []byte) []entry {
	const entryType = 2
	var out []entry
	for at := 0; ; {
		record, frame := ondisk.DecodeRecord(data[at:])
		if record == nil {
			return out
		}
		if record.GetType() == entryType {
			start := at + ondisk.FrameHead
			end := start + int(frame.Length)
			out = append(out, entry{start: start, end: end, last: data[end-1]})
		}
		at += int(frame.Size())
	}
}
