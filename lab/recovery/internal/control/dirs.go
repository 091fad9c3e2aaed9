package control

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// Replaced data is kept under a name that tells where it comes from.
const (
	Before = "before" // from a host, before it joined
	Undone = "undone" // from a host that had joined, when the rollback removed it again
	Left   = "left"   // from a member that was removed
	Back   = "back"   // the same data, when the rollback adds the member again
)

// MemberDir is the directory with all data of a member. It is moved, and not the data
// directory around it, which may be a mount point.
func MemberDir(m *lab.Node) string { return path.Join(m.Etcd.DataDir, "member") }

// MemberFolder is the directory with all data of a member, in its data directory.
const MemberFolder = "member"

// Dirs are the directories of a node that an operation works with. All are on the filesystem of
// the data directory, so that data can be moved by rename.
type Dirs struct{ Data, Fresh, Before, undone string }

func DirsOf(m *lab.Node, token string) Dirs {
	in := func(why string) string { return m.AsidePath(why + "-" + token) }
	return Dirs{Data: m.Etcd.DataDir, Fresh: in("restore"), Before: in(Before), undone: in(Undone)}
}

// PathsExist tells for each path whether it exists on a host, with one command.
func PathsExist(ctx context.Context, m *lab.Node, paths ...string) ([]bool, error) {
	out, err := m.Host.Run(ctx, lab.Cmd{Argv: append([]string{"sh", "-c", `for p in "$@"; do if [ -e "$p" ]; then echo yes; else echo no; fi; done`, "sh"}, paths...)})
	if err != nil {
		return nil, fmt.Errorf("%s: looking for %s: %w", m.Name, strings.Join(paths, ", "), err)
	}
	said := strings.Fields(string(out.Stdout))
	if len(said) != len(paths) {
		return nil, fmt.Errorf("%s: looking for %s: %.200q", m.Name, strings.Join(paths, ", "), out.Stdout)
	}
	is := make([]bool, len(said))
	for i, s := range said {
		is[i] = s == "yes"
	}
	return is, nil
}
