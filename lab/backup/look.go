package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/inspect/survivor"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// tellTime is the time limit for reading the state of a host, which may not answer.
const tellTime = 30 * time.Second

// Inspect makes the index of the present lab, without data. Host.Problem says why a
// host could not be read.
func Inspect(ctx context.Context, e *lab.Env) (*Backup, error) {
	return inspectHosts(ctx, e, !isStopped(ctx, e) && etcd.ServesNow(ctx, e.Cluster) == nil)
}

func inspectHosts(ctx context.Context, e *lab.Env, serves bool) (*Backup, error) {
	now := newBackup(e, "")
	nodes := kube.WithControlPlanes(e.Cluster)
	now.Hosts = make([]Host, len(nodes))
	look := e.Look(ctx)
	list, known := now.membership(ctx, e, serves)
	lab.Each(nodes, func(i int, m *lab.Node) error {
		h := Host{Name: m.Name, Backup: now.ID, Peer: m.Etcd.PeerURL, Client: m.Etcd.ClientURL}
		if name := m.MemberName(); name != m.Name {
			h.Known = name
		}
		bound, cancel := context.WithTimeout(ctx, e.Spec.Long(tellTime))
		defer cancel()
		if err := h.inspect(bound, m); err != nil {
			h.Problem = err.Error()
			h.readFailed = errors.As(err, new(*lab.ExitError))
		}
		if i < len(look) && look[i].Up { // the others have no etcd
			h.Version, h.Member = look[i].Version, look[i].ID
		}
		now.Hosts[i] = h
		return nil
	})
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	for _, h := range now.Hosts {
		now.Names = append(now.Names, h.Name)
	}
	if known {
		now.Cluster = etcd.HexID(list.Cluster)
		for _, l := range list.Members {
			if l.Node == nil {
				now.Missing = append(now.Missing, fmt.Sprintf("member %s, %s: none of these hosts has its URLs: %s", l.Name, l.HexID(), strings.Join(l.PeerURLs, ", ")))
				continue
			}
			h := now.Host(l.Node.Name)
			h.Role, h.Member = Voter, l.HexID()
			if l.Learner {
				h.Role = Learner
			}
		}
	} else {
		now.inferMembers(ctx, e)
	}
	for _, h := range now.Hosts {
		if h.Problem != "" {
			now.Missing = append(now.Missing, fmt.Sprintf("host %s: %s", h.Name, h.Problem))
		}
	}
	return now, now.readTokens(e)
}

// isStopped tells that no member has a process, so that a request would only wait for its timeout.
func isStopped(ctx context.Context, e *lab.Env) bool {
	ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(time.Second))
	defer cancel()
	return !slices.ContainsFunc(e.Nodes, func(m *lab.Node) bool {
		state, err := m.Etcd.State(ctx)
		return err != nil || state.Running
	})
}

// membership reads the member list. Without a quorum, it is the list that one member
// knows.
func (b *Backup) membership(ctx context.Context, e *lab.Env, serves bool) (etcd.Membership, bool) {
	if serves {
		if l, err := etcd.Members(ctx, e.Cluster, false); err == nil {
			b.Served = true
			return l, true
		}
	}
	up, err := etcd.FindAnswering(ctx, e)
	if err != nil {
		return etcd.Membership{}, false
	}
	l, err := etcd.Members(ctx, e.Cluster, true, up...)
	return l, err == nil
}

// readLogs reads the logs of all hosts that have data, once.
func (b *Backup) readLogs(ctx context.Context, e *lab.Env) {
	if b.stored != nil {
		return
	}
	var have []*lab.Node
	for i, h := range b.Hosts {
		if h.Problem == "" && h.Holds.HasData() {
			have = append(have, e.Nodes[i])
		}
	}
	stored, err := survivor.Read(ctx, e, have)
	b.stored = &stored
	if err != nil {
		b.Missing = append(b.Missing, err.Error())
	}
	for i, log := range stored.Logs {
		b.Host(stored.Nodes[i].Name).log = log
	}
}

// inferMembers finds the members of a cluster in which none answers: the hosts with
// data of the cluster with the longest log, and those that have a configuration but
// lost their data.
func (b *Backup) inferMembers(ctx context.Context, e *lab.Env) {
	b.readLogs(ctx, e)
	var last datadir.Log
	for _, h := range b.Hosts {
		if h.Holds.IsKnown() && (b.Cluster == "" || last.End.Behind(h.log.End)) {
			last, b.Cluster = h.log, h.Holds.Cluster
		}
	}
	for i := range b.Hosts {
		h := &b.Hosts[i]
		member, cluster, ok := h.Holds.Member, h.Holds.Cluster, h.Holds.IsKnown()
		configured := slices.ContainsFunc(h.Files, func(f File) bool { return f.Kind == Config })
		switch {
		case ok && cluster == b.Cluster:
			h.Member, h.Role = member, Learner
			if len(last.Voters) == 0 || slices.ContainsFunc(last.Voters, func(id uint64) bool { return etcd.HexID(id) == member }) {
				h.Role = Voter
			}
		case configured:
			h.Role = Voter
		}
	}
}

// readTokens reads the cluster token from the configurations. A member that joined
// later may have another one.
func (b *Backup) readTokens(e *lab.Env) error {
	for i := range b.Hosts {
		h := &b.Hosts[i]
		for _, f := range h.Files {
			if f.Kind != Config || h.Role == "" {
				continue
			}
			c, err := settings.Parse(e.Nodes[i], f.plain)
			if err != nil {
				return err
			}
			token := fmt.Sprint(c.Get("initial-cluster-token"))
			if b.Token == "" {
				b.Token = token
			}
			if token != b.Token {
				h.Token = token
			}
		}
	}
	return nil
}

// list lists the files of a host for a backup, with their kinds: the configuration and
// other files in its directory, certificates, keys, and systemd units that use the
// configuration.
const list = `[ -n "$3" ] || exit 0 # an adopted member without a configuration file
can_list "$1"
for f in "$1"/*.yaml "$1"/*.yml "$1"/*.conf "$1"/*.env; do if [ -f "$f" ]; then echo "beside $f"; fi; done
if [ -n "$2" ] && can_list "$2"; then for f in "$2"/*.crt "$2"/*.key "$2"/*.pem; do if [ -f "$f" ]; then echo "pki $f"; fi; done; fi
need grep
grep -lsF -- "$3" /etc/systemd/system/*.service | must sed 's/^/unit /'
:`

// inspect reads the state of the host.
func (h *Host) inspect(ctx context.Context, m *lab.Node) error {
	if m.Etcd.Service != nil {
		if err := h.inspectEtcd(ctx, m); err != nil {
			return err
		}
	}
	settings, err := controlplane.ReadSettings(ctx, m)
	for _, f := range settings {
		kind := Beside
		if f.Secret {
			kind = PKI
		}
		h.Files = append(h.Files, File{Path: f.Path, Kind: kind, Kube: true, Size: int64(len(f.Data)), SHA256: checksum(f.Data), plain: f.Data})
	}
	return err
}

func (h *Host) inspectEtcd(ctx context.Context, m *lab.Node) error {
	st, err := m.Etcd.State(ctx)
	if err != nil {
		return fmt.Errorf("process: %w", err)
	}
	h.Running = st.Running
	if err := settings.VerifyWALDir(ctx, m); err != nil {
		return err
	}
	holds, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
	if err != nil {
		return err
	}
	h.Holds = holds[0]
	out, err := m.Host.Run(ctx, hostfs.Read(list, path.Dir(m.Etcd.Config), m.Etcd.PKI, m.Etcd.Config))
	if err != nil {
		return fmt.Errorf("its files: %w", err)
	}
	for _, line := range strings.FieldsFunc(string(out.Stdout), func(r rune) bool { return r == '\n' }) {
		kind, file, ok := strings.Cut(line, " ")
		if !ok {
			return fmt.Errorf("its files: %q", line)
		}
		if file == m.Etcd.Config {
			kind = Config
		}
		data, err := lab.ReadFile(ctx, m.Host, file)
		if errors.Is(err, fs.ErrNotExist) {
			continue // it was deleted meanwhile
		}
		if err != nil {
			return err
		}
		h.Files = append(h.Files, File{Path: file, Kind: kind, Size: int64(len(data)), SHA256: checksum(data), plain: data})
	}
	return nil
}
