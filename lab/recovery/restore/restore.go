// Package restore has the operations that make a new cluster from a snapshot or a backup.
package restore

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/data/history"
	"github.com/etcdrill/etcdrill/lab/data/salvage"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Restore restores one snapshot on all members, as a new cluster.
//
// The new cluster has a new token, so that a member with old data can't join it (FE1,
// FE3). Its revisions begin above all that the old cluster can have had, and the old
// ones are marked as compacted. So a client that remembers an old revision gets an
// error (FE16, FE17). The old data is kept on the hosts.
//
// The restore can be rolled back until the new cluster is verified. Once a member has started,
// clients may have written to it, so a rollback needs a confirmation and keeps that data.
type Restore struct {
	File     string    `need:"yes" input:"snapshot" doc:"name or label of a snapshot, latest, or the path of a file; with from, also that of a data directory"`
	Store    string    `doc:"store: DIRECTORY, ssh://HOST/PATH or s3://BUCKET/PREFIX?endpoint=URL (default: the cluster's own store)"`
	Identity string    `input:"path" doc:"file with age secret keys, for an encrypted snapshot"`
	From     string    `doc:"node that has the file (default: this machine)"`
	Hosts    []string  `doc:"nodes that become the members (default: the current voting members); all others are fenced"`
	Token    string    `doc:"cluster token (default: a new one)"`
	Force    bool      `doc:"restore even if the cluster is running, or could run again with its own data"`
	Copy     bool      `yaml:"db-copy" doc:"the file is a copied database (member/snap/db) without a checksum; writes that were only in the WAL are lost"`
	Foreign  bool      `doc:"allow a snapshot from another cluster"`
	Discard  bool      `yaml:"discard-old" doc:"remove the replaced data once the new cluster works, unless it has writes that the snapshot doesn't have"`
	Quota    lab.Bytes `json:",omitempty" doc:"new quota-backend-bytes for the members, such as 8GiB, if the data fills the old one"`
	Repair   bool      `doc:"also repair Kubernetes objects that are stored but no longer exist; see api-repair"`

	User         string `json:",omitempty" doc:"user with full access in the snapshot, if the snapshot has different credentials than the cluster"`
	PasswordFile string `json:",omitempty" yaml:"password-file" input:"path" doc:"local file with this user's password"`

	ResetPassword bool `json:",omitempty" yaml:"reset-password" doc:"give the user (default: root) a new password, from password-file or a prompt; authentication stays on"`

	Until   string `json:",omitempty" doc:"go to this revision or time, by replaying the members' WALs; without a file, from their own data"`
	Inexact bool   `json:",omitempty" doc:"with until or a data directory: restore even if the result can't be proved exact"`
	// Source is set where the arguments don't tell it, see source.
	Source Source `yaml:"-" json:",omitempty"`
	// Salvage is how journals of 82ffc7a say that Source is salvage.
	Salvage bool `yaml:"-" json:",omitempty"`
	// FinishesBackup says that the survivor's host has the index of a backup, see backup.BeginLate.
	FinishesBackup bool `yaml:"-" json:",omitempty"`
	// Sources are the nodes whose files are read. Without any, all are read.
	Sources []string `yaml:"-" json:",omitempty"`
	// Instead is set if Sources replace members that have other data. Unless it is empty, it is a copy on the only source.
	Instead *datadir.Place `yaml:"-" json:",omitempty"`

	LoseSecrets bool `yaml:"lose-secrets" doc:"restore even if the API servers don't have the key for the Secrets in it"`

	// Files are files of a backup to restore, by host. ReadFile reads them. A configuration
	// gets the members and the token of the new cluster.
	Files    map[string][]File                `yaml:"-" json:",omitempty"`
	ReadFile func(sum string) ([]byte, error) `yaml:"-" json:"-"`
	// Settings are the same for the control planes. They are written when the new cluster serves.
	Settings map[string][]File `yaml:"-" json:",omitempty"`

	Decided Plan `yaml:"-" json:",omitzero"`

	newer    []string    // warnings that it may not be the snapshot that was meant
	learners []*lab.Node // they join once the new cluster serves
	given    string      // checksum of a snapshot that exists when the restore is confirmed
	refusal  error       // see Refusal
	onEmpty  bool        // the control planes don't exist yet, and get the keys of a backup
	// isFirstRun is false if the plan is from a journal.
	isFirstRun bool
	// isUndoLossless is true once it is known that no client has written to the restored data.
	isUndoLossless bool
	// noUndo is operation.Step.NoUndo.
	noUndo string
	// summary is that of a survivor's snapshot, once it has been read.
	summary *datadir.Summary
	// account is that of a snapshot that is made from the members' files.
	account *salvage.Account
}

// File is a file that a restore writes or deletes on a host.
type File struct {
	Path   string // absolute, on the host
	SHA256 string // of the content, for ReadFile; empty to delete the file
	Mode   fs.FileMode
}

// Plan is the plan of a Restore.
type Plan struct {
	Content
	Token   string       // cluster token of the new cluster; part of the names of kept files too
	Bump    int64        // added to Revision on every member; 0 if no write is lost
	Highest int64        // highest revision that a member is known to have had
	Cluster string       // id of the new cluster, hexadecimal
	Served  bool         // the old cluster was serving
	Remarks []string     `json:",omitempty"` // what the snapshot brings along, and what it lacks
	Changes []string     `json:",omitempty"` // that the restore makes to the keys of a cluster that serves
	Nodes   []state.Node // all nodes
	// Prepared: the members get a snapshot of datadir.PrepareSnapshot. Otherwise they get the
	// original, if the revisions continue and in journals of older versions.
	Prepared bool `json:",omitempty"`
	// CopyFirst: the snapshot is on no host yet, and is copied before the members are stopped. From then on,
	// the restore needs no store.
	CopyFirst bool `json:",omitempty"`
	// Down: the plan relies on the old cluster accepting no more writes, see NodeState.End.
	Down bool `json:",omitempty"`
	// Exact: the snapshot is salvaged, and has all that the members' files have. Doubts says why a salvaged one is not exact.
	Exact  bool   `json:",omitempty"`
	Doubts string `json:",omitempty"`
	// OtherHistory: the snapshot is that of another cluster, so its revision says nothing about the writes to this one.
	OtherHistory bool `json:",omitempty"`
	// V2: the old members have v2 keys.
	V2 bool `json:",omitempty"`
}

func (r *Restore) Valid() error {
	if r.From != "" && !filepath.IsLocal(r.File) && !path.IsAbs(r.File) {
		return lab.KeyErrorf("{file}: %q: expected an absolute path, or one under etcdrill's directory on %s", r.File, r.From)
	}
	if strings.ContainsFunc(r.Token, func(c rune) bool {
		return !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_')
	}) {
		return lab.KeyErrorf("{token}: %q: expected letters, digits, - and _", r.Token)
	}
	if _, _, err := history.ParseMoment(r.Until, time.Now()); r.Until != "" && err != nil {
		return lab.KeyErrorf("{until}: %s", err)
	}
	if r.ResetPassword && r.PasswordFile == "" {
		return lab.KeyErrorf("{reset-password} needs the new password in {password-file}")
	}
	if (r.User == "") != (r.PasswordFile == "") && !r.ResetPassword {
		return lab.KeyErrorf("{user}, {password-file}: expected both or neither")
	}
	return backup.ValidStore(r.Store)
}

// isMemberFile tells whether the file is a database anywhere on a host, such as that of a stopped member.
func (r *Restore) isMemberFile() bool { return r.From != "" && r.Copy && path.IsAbs(r.File) }

func (r *Restore) Decide(ctx context.Context, e *lab.Env, reader *survey.Reader) error {
	if _, err := control.FindNodes(e.Cluster, r.Hosts); err != nil {
		return err
	}
	if err := decide.RefuseMoved(ctx, reader); err != nil {
		return err
	}
	if err := r.findDataDir(ctx, e); err != nil {
		return err
	}
	d := &r.Decided
	content, err := r.readSource(ctx, e)
	if err != nil {
		return err
	}
	r.given = d.SHA256
	r.isFirstRun = true
	d.CopyFirst = r.From == "" || r.isMemberFile() || r.isSalvaged()
	if r.isSalvaged() {
		if err := r.decideSalvaged(e); err != nil {
			return err
		}
	}
	var prechecked *survey.Reader
	if r.source() == fromSurvivor { // Its data was saved after the survey.
		prechecked = reader
		reader = reader.RenewIfOutdated(ctx)
	}
	reader.Ask(ctx) // only now, because a large snapshot takes minutes to read
	if err := r.decideNodes(ctx, e, reader, content); err != nil {
		return err
	}
	if reader != prechecked {
		if err := checkTargets(ctx, e, reader.Records, d.Nodes); err != nil {
			return err
		}
	}
	if err := errors.Join(r.checkContainers(e), r.CheckNeeds(ctx, e, reader, content.Storage, "")); err != nil {
		return err
	}
	if err := r.checkTools(ctx, e); err != nil {
		return err
	}
	if err := r.checkLogin(ctx, e, content.Users); err != nil {
		return err
	}
	if err := r.decideContinuation(ctx, e, reader, content); err != nil {
		return errors.Join(r.refusal, err)
	}
	return r.decideUndo(ctx, reader)
}

// decideNodes has the planner decide what becomes of the old cluster.
func (r *Restore) decideNodes(ctx context.Context, e *lab.Env, reader *survey.Reader, content *datadir.Database) error {
	past, err := ListRestores(e.Cluster)
	if err != nil {
		return err
	}
	request := plan.RestoreRequest{Hosts: r.Hosts, Force: r.Force, NamesNewer: r.ReadFile != nil}
	request.Snapshot = plan.Snapshot{Revision: content.Revision, Index: content.Index, Members: content.Members}
	for _, earlier := range past {
		if earlier.Decided.Revision <= content.Revision {
			request.Successors = append(request.Successors, earlier.Decided.Cluster)
		}
	}
	if r.source() == fromSurvivor {
		request.MadeOf = r.Decided.Nodes
	}

	d, err := decide.With(ctx, reader, func(p *plan.Planner) (plan.Restore, error) { return p.Restore(request) })
	r.Follow(d)
	for _, text := range d.Remarks {
		r.remark(e, "%s", text)
	}
	return err
}

// Follow takes over what the planner has decided.
func (r *Restore) Follow(d plan.Restore) {
	r.Decided.Nodes = d.Nodes
	r.Decided.Served = d.Served
	r.Decided.Down = d.Down
	r.refusal = d.Refusal
}

// decideContinuation decides how the restored cluster continues the old one.
func (r *Restore) decideContinuation(ctx context.Context, e *lab.Env, reader *survey.Reader, content *datadir.Database) error {
	d := &r.Decided
	known, err := FindKnownClusters(ctx, e, reader.Records, d.Nodes, reader.Look())
	if err != nil {
		return err
	}
	if err := r.checkCluster(known, content); err != nil {
		return err
	}
	if err := r.ChooseIdentities(e, known); err != nil {
		return err
	}
	// A lost member may have had higher revisions than all others. A billion is a week of
	// 1,500 writes a second (FE17).
	d.Highest = max(known.Highest, d.Revision)
	lost := d.Highest - d.Revision
	d.Bump = RevisionLeap + (lost+salvage.RoundBump-1)/salvage.RoundBump*salvage.RoundBump
	d.Prepared = true
	if err := r.checkQuota(e, reader.Records, content.Alarms, func() (int64, error) { return r.measurePrepared(ctx, e) }); err != nil {
		return err
	}
	r.remarkContent(e, content)
	if v2 := reader.DescribeV2Keys(ctx, r.affectedNodes(e)); v2 != "" {
		d.V2 = true
		r.remark(e, "%s", v2)
	}
	if d.Served {
		d.Changes, err = r.findChanges(ctx, e, content)
	}
	return err
}

// Refusal says why the operation is not done without `force`. It is nil if it can be done.
func (r *Restore) Refusal() error { return r.refusal }

// RevisionLeap is the distance between the highest known revision and the first one of
// the restored cluster.
const RevisionLeap = 1_000_000_000

// ChooseIdentities decides the ids of the new cluster and its members, and refuses ids
// that were used before.
func (r *Restore) ChooseIdentities(e *lab.Env, known knownClusters) error {
	d := &r.Decided
	if d.Token = r.Token; d.Token == "" {
		d.Token = settings.NewToken()
	}
	if slices.Contains(known.tokens, d.Token) {
		return lab.Failf("token %s was used before. Choose a new one, so that no member with old data can join", d.Token)
	}
	ids, err := datadir.Identities(r.newJoin(e))
	if err != nil {
		return err
	}
	for i, p := range d.Nodes {
		if !p.Target {
			continue
		}
		id := ids[e.Nodes[i].MemberName()]
		d.Nodes[i].New, d.Cluster = id, id.Cluster
		if slices.Contains(known.ids, d.Cluster) {
			return lab.Failf("the restored cluster would have the ID %s, which was used on these hosts before. Choose another token, so that no member with old data can join", d.Cluster)
		}
	}
	return nil
}

// ChooseTargets decides only which nodes become members, for a restore whose snapshot is saved later.
func (r *Restore) ChooseTargets(ctx context.Context, e *lab.Env, reader *survey.Reader) (err error) {
	r.Decided.Nodes, err = decide.With(ctx, reader, func(p *plan.Planner) ([]state.Node, error) { return p.ChooseTargets(r.Hosts, nil) })
	if err != nil {
		return err
	}
	return checkTargets(ctx, e, reader.Records, r.Decided.Nodes)
}

// newJoin returns the cluster settings of the restored members. They start with data. One that loses it
// later must not found the cluster again: with another such member it would be a majority without data.
func (r *Restore) newJoin(e *lab.Env) settings.Join {
	j := settings.Join{Cluster: map[string]string{}, State: settings.StateExisting, Token: r.Decided.Token}
	targets := r.targets(e)
	for _, m := range targets {
		j.Cluster[m.MemberName()] = r.peerURL(e, m)
	}
	return j
}

// peerURL is the peer URL of a restored member. A single member may have a URL that others can't reach. The member list has
// localhost after a restore with etcdutl's defaults, and the member's own settings are right then.
func (r *Restore) peerURL(e *lab.Env, m *lab.Node) string {
	advertised := m.Etcd.Started["initial-advertise-peer-urls"]
	switch {
	case advertised != "" && !address.IsLocalURL(advertised) && address.IsLocalURL(m.Etcd.PeerURL):
		return settings.OuterPeerURL(m)
	case len(r.targets(e)) == 1:
		return settings.AdvertisedPeerURL(e.Spec, m)
	}
	return m.Etcd.PeerURL
}

func (r *Restore) targets(e *lab.Env) []*lab.Node {
	return r.selectNodes(e, func(p state.Node) bool { return p.Target })
}

// affectedNodes are the nodes that the restore changes.
func (r *Restore) affectedNodes(e *lab.Env) []*lab.Node {
	return r.selectNodes(e, func(p state.Node) bool {
		return !p.Away && (p.Target || p.Config || p.Old.HasData() || len(r.Files[p.Name]) > 0)
	})
}

func (r *Restore) selectNodes(e *lab.Env, which func(state.Node) bool) []*lab.Node {
	var out []*lab.Node
	for i, p := range r.Decided.Nodes {
		if which(p) {
			out = append(out, e.Nodes[i])
		}
	}
	return out
}

func (r *Restore) nodeState(m *lab.Node) state.Node {
	for _, p := range r.Decided.Nodes {
		if p.Name == m.Name {
			return p
		}
	}
	return state.Node{}
}

func (r *Restore) uploadPath(m *lab.Node) string {
	return path.Join(m.Host.Dir(), "restore-"+r.Decided.Token+".snapshot")
}

// indexPath is where a host gets the index of a backup, beside its snapshot.
func (r *Restore) indexPath(m *lab.Node) string { return r.uploadPath(m) + ".json" }
