package containers

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// The start script of Bitnami's image and its forks decides by marker files whether to delete the data.

// memberIDFile is in the data directory.
const memberIDFile = "member_id"

func (m *member) readIdentity(ctx context.Context) (datadir.Identity, error) {
	s := m.known().server
	ids, err := datadir.StoredIdentities(ctx, s.Node(m), s.DataDir)
	if err != nil {
		return datadir.Identity{}, err
	}
	return ids[0], nil
}

func (m *member) explainMarkers(ctx context.Context, s *found.Server) ([]found.Note, error) {
	if s.DataDir == "" || !m.known().Command.HasStartScript() {
		return nil, nil
	}
	file := path.Join(s.DataDir, memberIDFile)
	data, err := lab.ReadFile(ctx, m, file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	id, err := m.readIdentity(ctx)
	written := strings.TrimSpace(string(data))
	if err != nil || id.Member == "" || written == id.Member {
		return nil, err
	}

	what := file + " is empty"
	if written != "" {
		what = file + " has the ID of another member"
	}
	s.NextStart.Untested = what
	fix := []lab.Advice{lab.Etcdrill("recover")}
	if s.Runs() {
		fix = lab.Comments("before it restarts, write " + id.Member + " into that file")
	}
	return []found.Note{{What: what + ", which makes its start script fail", Fix: fix}}, nil
}

// markersScript makes the marker files fit the data. It always leaves new_member_envs.old, see originScript.
//
//	$1 data directory  $2 member ID  $3 where old files are kept  $4 not empty if the image needs the ID
const markersScript = `log=${1%/*}/member_removal.log id=$1/` + memberIDFile + `
[ ! -f "$log" ] || move "$log" "$log.old" || exit
[ ! -e "$1/new_member_envs" ] || move "$1/new_member_envs" "$3/new_member_envs.old" || exit
[ "$1" = "$3" ] || : >>"$3/new_member_envs.old"
[ -e "$id" ] || [ -n "$4" ] || exit 0
[ "$(cat "$id" 2>/dev/null)" != "$2" ] || exit 0
echo "$2" >"$id" && flush "$id"`

// prepareStart keeps the start script of a held member from failing on its data, and from deleting it.
func (m *member) prepareStart(ctx context.Context) error {
	known := m.known()
	if !known.Command.HasStartScript() {
		return nil
	}
	id, err := m.readIdentity(ctx)
	if err != nil {
		return err
	}
	m.startedWith.Store(&id)
	if id.Member == "" {
		return nil
	}
	if err := m.refuseOutvoted(ctx, id); err != nil {
		return err
	}
	s := &known.server
	needsID := ""
	if strings.HasPrefix(s.Settings.DataDir, "/bitnami/") && known.Command.Variable("ETCD_INITIAL_CLUSTER_STATE") != "" {
		needsID = "yes"
	}
	_, err = m.Run(ctx, hostfs.Script(markersScript, path.Clean(s.DataDir), id.Member, findAsideDir(s), needsID))
	return err
}

// refuseOutvoted refuses a start beside a majority of another cluster. A script takes that for proof that its own data is wrong.
func (m *member) refuseOutvoted(ctx context.Context, own datadir.Identity) error {
	var others []string
	for _, other := range m.site.listRead() {
		cluster, err := other.readCluster(ctx)
		if err != nil {
			return fmt.Errorf("can't tell which cluster %s would meet: %w", m.Name(), err)
		}
		if cluster != "" && cluster != own.Cluster {
			others = append(others, other.Name())
		}
	}
	if len(others) < lab.Quorum(len(m.site.members)) {
		return nil
	}
	return lab.Failf("%s stays stopped: %s have another cluster, so its start script could delete its data", m.Name(), lab.JoinAll(others))
}

// readCluster doesn't wait for a member that is being started, and may have no tool container meanwhile.
func (m *member) readCluster(ctx context.Context) (string, error) {
	var id datadir.Identity
	var err error
	if m.startedWith.Load() == nil {
		id, err = m.readIdentity(ctx)
	}
	if started := m.startedWith.Load(); started != nil {
		return started.Cluster, nil
	}
	return id.Cluster, err
}
