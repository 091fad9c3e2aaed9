package recovery

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// NodeState is the state of a node when an operation was planned.
type NodeState struct {
	Name   string // of the node
	Target bool   `json:",omitempty"` // it becomes a member of the restored cluster
	Ran    bool   `json:",omitempty"` // its etcd ran
	Config bool   `json:",omitempty"` // it had a configuration
	Dir    bool   `json:",omitempty"` // it had a data directory
	Away   bool   `json:",omitempty"` // it could not be reached, and is no target
	Old    string `json:",omitempty"` // the identity in its data; empty if it has no data
	New    string `json:",omitempty"` // the identity that the restored data will have
	// End is the index at which its log ended, if the plan relies on the cluster accepting no more writes.
	End uint64 `json:",omitempty"`
}

// dirs are the directories of a node that an operation works with. All are inside the
// data directory, so that data can be moved by rename even if that is a mount point.
type dirs struct{ data, fresh, before, undone string }

func dirsOf(m *lab.Node, token string) dirs {
	in := func(why string) string { return path.Join(m.Etcd.DataDir, why+"-"+token) }
	return dirs{data: m.Etcd.DataDir, fresh: in("restore"), before: in(before), undone: in(undone)}
}

// pathsExist tells for each path whether it exists on a host, with one command.
func pathsExist(ctx context.Context, m *lab.Node, paths ...string) ([]bool, error) {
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

// inspectNode reads the state of a node. It returns a *lab.Failure if the WAL is
// outside of the data directory (see etcd.LogInside), and another error if the node
// can't be read.
func inspectNode(ctx context.Context, m *lab.Node) (NodeState, error) {
	p := NodeState{Name: m.Name}
	st, err := m.Etcd.State(ctx)
	if err != nil {
		return p, fmt.Errorf("process of %s: %w", m.Name, err)
	}
	p.Ran = st.Running
	if p.Config, err = settings.Configured(ctx, m); err != nil {
		return p, err
	}
	if err := settings.LogInside(ctx, m); err != nil {
		return p, err
	}
	if p.Dir, err = etcd.Exists(ctx, m, m.Etcd.DataDir); err != nil {
		return p, err
	}
	ids, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
	if err != nil {
		return p, err
	}
	p.Old = ids[0]
	return p, nil
}

func describeIdentity(id string) string {
	if id == "" {
		return "no data"
	}
	return id
}

// askTwice asks a host again after an error, because one lost connection doesn't show that the host is gone.
func askTwice[T any](ctx context.Context, e *lab.Env, ask func(context.Context) (T, error)) (answer T, err error) {
	for range 2 {
		limited, cancel := context.WithTimeout(ctx, e.Spec.Long(2*agreeWithin))
		answer, err = ask(limited)
		cancel()
		if lab.VerdictOf(err) != lab.Error || errors.Is(err, lab.ErrNoHost) {
			break
		}
	}
	return answer, err
}
