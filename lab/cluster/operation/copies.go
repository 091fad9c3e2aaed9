package operation

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// SnapshotExt ends the names of the snapshots that operations make.
const SnapshotExt = ".snapshot"

// Copy is a data directory or a snapshot that an operation has made or set aside.
type Copy struct {
	Node     string // empty: it is on this machine
	Path     string
	Revision int64 // 0 unless it is a snapshot on this machine that can be read
}

// IsSnapshot is false for a data directory.
func (c Copy) IsSnapshot() bool { return path.Ext(c.Path) == SnapshotExt }

func (c Copy) String() string {
	kind := "the data directory "
	if c.IsSnapshot() {
		kind = "the snapshot "
	}
	text := kind + lab.Quote([]string{c.Path}) + " on " + cmp.Or(c.Node, "this machine")
	if c.Revision > 0 {
		text += fmt.Sprintf(" (revision %d)", c.Revision)
	}
	return text
}

// AdviseUse returns the commands that make a cluster of the copy. Each shows its plan and asks first.
func (c Copy) AdviseUse(cluster *lab.Cluster) []lab.Advice {
	switch {
	case c.Node == "" && c.IsSnapshot():
		return []lab.Advice{cluster.Etcdrill("restore", c.Path, "--force", "--foreign")}
	case c.Node == "":
		salvaged := Copy{Path: c.Path + SnapshotExt}
		return append([]lab.Advice{lab.EtcdrillHere("salvage", c.Path, "--save", salvaged.Path)},
			salvaged.AdviseUse(cluster)...)
	case c.IsSnapshot():
		return []lab.Advice{cluster.Etcdrill("restore", path.Base(c.Path), "--from", c.Node, "--force", "--foreign")}
	}
	return []lab.Advice{AdviseDataDir(cluster, c.Node, c.Path, nil)}
}

// AdviseDataDir returns the command that restores a kept data directory in the place of a running cluster. hosts may be empty.
//
// The directory may be of a cluster that no journal knows. And a database has no checksums, so the values that are older than
// its WAL can never be proved exact.
func AdviseDataDir(c *lab.Cluster, host, dir string, hosts []string) lab.Advice {
	args := []string{"restore", dir, "--from", host}
	if len(hosts) > 0 {
		args = append(args, "--hosts", strings.Join(hosts, ","))
	}
	return c.Etcdrill(append(args, "--force", "--foreign", "--inexact")...)
}

// FindCopies lists the copies of an operation. If a host can't be read, it returns the others beside the error.
func FindCopies(ctx context.Context, c *lab.Cluster, s State) ([]Copy, error) {
	ctx, cancel := c.WithTimeout(ctx, shareLimit)
	defer cancel()
	onHosts := make([][]Copy, len(c.Nodes))
	err := lab.Each(c.Nodes, func(i int, m *lab.Node) (err error) {
		onHosts[i], err = findCopiesOn(ctx, m, s)
		return err
	})
	return slices.Concat(ListLocalCopies(c, s), slices.Concat(onHosts...)), err
}

// ListLocalCopies is FindCopies for this machine. It leaves out a data directory once its snapshot has been made.
func ListLocalCopies(c *lab.Cluster, s State) (copies []Copy) {
	dir := CopiesDir(c, s.ID)
	files, _ := os.ReadDir(dir) // Most operations make no copy.
	for _, file := range files {
		found := Copy{Path: filepath.Join(dir, file.Name())}
		if found.IsSnapshot() {
			found.Revision, _ = datadir.FileRevision(found.Path) // Its restore would say why it can't be read.
		}
		_, unsalvaged := os.Stat(found.Path + SnapshotExt)
		isWholeDir := file.IsDir() && path.Ext(found.Path) != ".part"
		if found.IsSnapshot() || isWholeDir && unsalvaged != nil {
			copies = append(copies, found)
		}
	}
	return copies
}

// findCopiesOn relies on the names of all that an operation puts on a host: a word, a dash, and a token from its plan.
func findCopiesOn(ctx context.Context, m *lab.Node, s State) (copies []Copy, err error) {
	if m.Etcd.DataDir == "" {
		return nil, nil // The hosts were opened without their members.
	}
	const script = `for dir in "$1"/*-*; do
	if exists "$dir/member/snap/db" || exists "$dir/snap/db"; then printf '%s\0' "$dir"; fi
done
for file in "$2"/*-*"$3"; do ! exists "$file" || printf '%s\0' "$file"; done`
	read := hostfs.Read(script, m.AsidePath(""), m.Host.Dir(), SnapshotExt)
	out, err := m.Host.Run(ctx, read)
	if err != nil && !errors.Is(err, lab.ErrNoHost) {
		return nil, fmt.Errorf("%s: %w", m.Name, hostfs.WithoutScript(err, read))
	}
	for file := range strings.SplitSeq(string(out.Stdout), "\x00") {
		_, token, _ := strings.Cut(strings.TrimSuffix(path.Base(file), SnapshotExt), "-")
		if token != "" && bytes.Contains(s.Plan, []byte(token)) {
			copies = append(copies, Copy{Node: m.Name, Path: file})
		}
	}
	return copies, nil
}

// DescribeCopies says where the data of an operation is, with the commands that restore each copy.
func DescribeCopies(ctx context.Context, c *lab.Cluster, s State) lab.Message {
	copies, unread := FindCopies(ctx, c, s)
	var lines []lab.Message
	if len(copies) > 0 {
		lines = append(lines, lab.Messagef("The operation has left these copies of the data. Each can be restored once it is abandoned."))
	}
	for _, found := range copies {
		lines = append(lines, lab.Messagef("- %s:\n    %s", found, lab.JoinMessage(found.AdviseUse(c), "\n    ")))
	}
	switch {
	case unread != nil:
		lines = append(lines, lab.Messagef("Not all hosts could be searched for copies: %s", unread))
	case len(copies) == 0:
		lines = append(lines, lab.Messagef("The operation has made no copy of the data, and has set none aside."))
	}
	backups := lab.Messagef("To see the backups, including one that was saved before the operation:\n  %s", c.Etcdrill("backup", "list"))
	return lab.JoinMessage(append(lines, backups), "\n")
}
