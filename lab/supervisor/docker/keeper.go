package docker

import (
	"cmp"
	"context"
	"path"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/supervisor"
)

// Adopt implements supervisor.Keeper.
func (Supervisor) Adopt(s *found.Server, m *supervisor.Member) (string, error) {
	m.Contained = true
	m.Container = s.Docker
	m.Network = s.Network()
	if !m.Restriction.NoRestart {
		m.OwnFiles = []string{ContainerFile}
	}
	return "", nil
}

// Title implements supervisor.Keeper.
func (Supervisor) Title(p supervisor.Program) string {
	return "container " + cmp.Or(p.Member.Container, "without a name")
}

// State implements supervisor.Keeper.
func (Supervisor) State(ctx context.Context, h lab.Host, p supervisor.Program) (lab.ServiceState, error) {
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"docker", "inspect", "-f", "{{.State.Pid}}", p.Member.Container}})
	if err != nil {
		return lab.ServiceState{}, err
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(out.Stdout)))
	if err != nil {
		return lab.ServiceState{}, err
	}
	return supervisor.ReadProcess(ctx, h, lab.ServiceState{PID: pid})
}

// Log implements supervisor.Keeper.
func (Supervisor) Log(ctx context.Context, h lab.Host, p supervisor.Program, n int) ([]byte, error) {
	const shortLine = 20 // bytes
	log, err := readLog(ctx, h, p.Member.Container, n/shortLine+1)
	return log[max(0, len(log)-n):], err
}

// Hold implements supervisor.Keeper.
func (Supervisor) Hold(ctx context.Context, h lab.Host, p supervisor.Program) error {
	_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", saveContainerScript, "sh", p.Member.Container, ContainerFile}})
	return err
}

// Control implements supervisor.Keeper.
func (Supervisor) Control(p supervisor.Program) supervisor.Process {
	return &dockerEtcd{name: p.Member.Container, dir: p.Dir, found: p.Member}
}

// Release implements supervisor.Keeper.
func (Supervisor) Release(ctx context.Context, h lab.Host, held supervisor.Held) error {
	return supervisor.RunRelease(ctx, h, "its container", releaseContainer, held.Container, path.Join(h.Dir(), supervisor.StoppedFile))
}

// releaseContainer starts a container.
//
//	$1 its name  $2 see supervisor.StoppedFile
const releaseContainer = `
docker rename "$1` + nextSuffix + `" "$1" 2>/dev/null || docker rm "$1` + nextSuffix + `" 2>/dev/null
[ -e "$2" ] || [ -z "$(docker ps -aq --filter "name=^$1\$")" ] || docker start "$1"`

// saveContainerScript also takes etcd out of the container, because a newer one may not read its log. The image needs no shell.
//
// $1 the container  $2 ContainerFile
const saveContainerScript = `umask 077
docker container inspect -f '{{json .}}' "$1" >"$2" || exit
for file in /usr/local/bin/etcd /opt/bitnami/etcd/bin/etcd /usr/bin/etcd "$(docker container inspect -f '{{.Path}}' "$1")"; do
	case $file in /etcd | /*/etcd) ;; *) continue ;; esac
	docker cp -L "$1:$file" bin/own-etcd 2>/dev/null && [ -f bin/own-etcd ] && exec mv -f bin/own-etcd bin/etcd
done
:`
