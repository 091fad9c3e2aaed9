package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// tellTime is the time limit for reading the state of a host, which may not answer.
const tellTime = 30 * time.Second

// Inspect makes the index of the present lab, without data. Host.Problem says why a
// host could not be read.
func Inspect(ctx context.Context, e *lab.Env) (*Backup, error) {
	reader := survey.New(e)
	if err := reader.Read(ctx, survey.Quorum); err != nil {
		return nil, err
	}
	return newIndex(ctx, e, reader)
}

// newIndex takes a cluster to serve only if the survey has shown that.
func newIndex(ctx context.Context, e *lab.Env, reader *survey.Reader) (*Backup, error) {
	b := newBackup(e, "")
	b.survey = reader
	if err := b.survey.Read(ctx, survey.Host, b.survey.Records...); err != nil {
		return nil, err
	}
	nodes := kube.WithControlPlanes(e.Cluster)
	b.Hosts = make([]Host, len(nodes))
	_ = lab.Each(nodes, func(i int, m *lab.Node) error {
		b.Hosts[i] = b.newHost(ctx, e, m)
		return nil
	})
	if err := cmp.Or(b.setRoles(ctx), ctx.Err()); err != nil {
		return nil, err
	}

	for _, h := range b.Hosts {
		b.Names = append(b.Names, h.Name)
		if h.Problem != "" {
			b.Missing = append(b.Missing, fmt.Sprintf("host %s: %s", h.Name, h.Problem))
		}
	}
	return b, b.readTokens(e)
}

// newHost has what the survey knows of a node, and the files with its settings.
func (b *Backup) newHost(ctx context.Context, e *lab.Env, m *lab.Node) Host {
	h := Host{Name: m.Name, Backup: b.ID, Peer: m.Etcd.PeerURL, Client: m.Etcd.ClientURL}
	if name := m.MemberName(); name != m.Name {
		h.Known = name
	}
	if r := b.survey.Records.Find(m.Name); r != nil { // the others have no etcd
		h.setMember(r)
	}
	if h.Problem != "" {
		return h
	}

	ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(tellTime))
	defer cancel()
	if err := h.readSettings(ctx, m); err != nil {
		h.Problem = err.Error()
		h.readFailed = errors.As(err, new(*lab.ExitError))
	}
	return h
}

func (h *Host) setMember(r *survey.Record) {
	if status := r.Answer.Status; status.Up {
		h.Version = status.Version
		h.Member = status.ID
	}
	h.Running = r.Runs()
	h.Holds = r.Identity
	h.Problem = r.Unmovable
	if r.Unread != nil {
		h.Running = r.Unread.Running
		h.Problem = r.Unread.Why
		h.readFailed = r.Unread.Answered
	}
}

// setRoles uses the member list of the leader, or else of any voter that answers, or else the logs.
func (b *Backup) setRoles(ctx context.Context) error {
	answering := b.survey.Records.Where(func(r *survey.Record) bool { return r.IsReachable() && !r.Answer.Status.Absent })
	if err := b.survey.Read(ctx, survey.OwnList, answering...); err != nil {
		return err
	}
	b.Served = b.survey.Serves
	answering = answering.Where(func(r *survey.Record) bool { return len(r.Members) > 0 })
	leader, _ := lab.FindLeader(b.survey.Look())
	witness := cmp.Or(slices.Concat(answering.Named(leader.Name), answering)...)
	if witness == nil {
		return b.inferRoles(ctx)
	}

	b.Cluster = witness.Cluster
	for _, l := range witness.Members {
		if l.Node == nil {
			b.Missing = append(b.Missing, fmt.Sprintf("member %s, %s: none of these hosts has its URLs: %s",
				cmp.Or(l.Name, "that has never started"), l.HexID(), strings.Join(l.PeerURLs, ", ")))
			continue
		}
		b.Host(l.Node.Name).setRole(l.HexID(), !l.Learner)
	}
	return nil
}

func (h *Host) setRole(id string, votes bool) {
	h.Member = id
	h.Role = Learner
	if votes {
		h.Role = Voter
	}
}

// inferRoles finds the members of a cluster in which none answers: the hosts with
// data of the cluster with the longest log, and those that have a configuration but
// lost their data.
func (b *Backup) inferRoles(ctx context.Context) error {
	all := b.survey.Records
	if err := b.survey.Read(ctx, survey.Logs, all...); err != nil {
		return err
	}
	longest := &survey.Record{}
	if known := all.Where(func(r *survey.Record) bool { return r.Identity.IsKnown() }).SortByLog(); len(known) > 0 {
		longest = known[0]
		b.Cluster = known[0].Identity.Cluster
	}
	for _, r := range all {
		switch h := b.Host(r.Name); {
		case r.Identity.IsKnown() && r.Identity.Cluster == b.Cluster:
			h.Member = r.Identity.Member
			h.Role = inferRole(r, longest)
		case slices.ContainsFunc(h.Files, func(f File) bool { return f.Kind == Config }):
			h.Role = Voter
		}
	}
	return nil
}

// inferRole is empty for a member that was removed. One that only force-new-cluster has parted from the others is still a voter.
func inferRole(r, longest *survey.Record) string {
	isLearner := func(m etcd.Listed) bool { return m.Learner && m.HexID() == r.Identity.Member }
	isForced := len(longest.Log.Voters) == 1 || len(r.Log.Voters) == 1
	switch {
	case len(longest.Log.Voters) == 0, r.Votes(longest.Log):
		return Voter
	case slices.ContainsFunc(longest.Stored.Members(), isLearner):
		return Learner
	case isForced && r.Votes(r.Log):
		return Voter
	}
	return ""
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
const list = `can_list "$1"
for f in "$1"/*.yaml "$1"/*.yml "$1"/*.conf "$1"/*.env; do if [ -f "$f" ]; then echo "beside $f"; fi; done
if [ -n "$2" ] && can_list "$2"; then for f in "$2"/*.crt "$2"/*.key "$2"/*.pem; do if [ -f "$f" ]; then echo "pki $f"; fi; done; fi
need grep
grep -lsF -- "$3" /etc/systemd/system/*.service | must sed 's/^/unit /'
:`

// readSettings reads the files of etcd and of the control plane.
func (h *Host) readSettings(ctx context.Context, m *lab.Node) error {
	if m.Etcd.Service != nil {
		if err := h.readEtcdFiles(ctx, m); err != nil {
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

// readEtcdFiles reads the configuration with the call that lists the other files, and those with a second one.
func (h *Host) readEtcdFiles(ctx context.Context, m *lab.Node) error {
	if m.Etcd.Config == "" { // an adopted member may have none
		return nil
	}
	var out lab.Output
	config := File{Path: m.Etcd.Config, Kind: Config}
	err := hostfs.Together(ctx, m.Host, config.read(ctx), func(host lab.Host) (err error) {
		if out, err = host.Run(ctx, hostfs.Read(list, path.Dir(m.Etcd.Config), m.Etcd.PKI, m.Etcd.Config)); err != nil {
			return fmt.Errorf("its files: %w", err)
		}
		return nil
	})
	if err != nil {
		return err
	}

	files := []*File{&config}
	var reads []func(lab.Host) error
	for line := range strings.Lines(string(out.Stdout)) {
		kind, file, ok := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if !ok {
			return fmt.Errorf("its files: %q", line)
		}
		if file != config.Path {
			f := &File{Path: file, Kind: kind}
			files = append(files, f)
			reads = append(reads, f.read(ctx))
		}
	}
	err = hostfs.Together(ctx, m.Host, reads...)
	for _, f := range files {
		if f.SHA256 != "" {
			h.Files = append(h.Files, *f)
		}
	}
	return err
}

// read leaves a file without a checksum if it doesn't exist.
func (f *File) read(ctx context.Context) func(lab.Host) error {
	return func(h lab.Host) error {
		data, err := lab.ReadFile(ctx, h, f.Path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil {
			f.Size = int64(len(data))
			f.SHA256 = checksum(data)
			f.plain = data
		}
		return err
	}
}
