package backup_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// A backup is saved, all is changed, and it is gone back to; then forth and back
// again.
//
//test:needs labs
func TestThereAndBack(t *testing.T) {
	t.Parallel()
	b := newBench(t, 3, 1)
	ctx := t.Context()
	store := b.store("")
	b.Put(t, "kept", "1")
	b.write(0, b.beside(0, "limits.env"), "GOGC=50\n")
	first, st := b.save("first")
	if !st.Served || len(st.Missing) > 0 || len(st.Hosts) != 4 || strings.Join(st.Members(backup.Voter), " ") != "m1 m2 m3" {
		t.Errorf("backup:\n%s", st)
	}
	for _, h := range st.Hosts[:3] {
		if h.Hash == 0 || h.Hash != st.Hosts[0].Hash || h.Member == "" || h.Version == "" || !h.Holds.HasData() {
			t.Errorf("host %+v", h)
		}
	}
	if d, err := b.diff(first, "live"); err != nil || len(d.Lines()) > 0 {
		t.Errorf("right after it was saved: %v, %v", d, err)
	}

	// Data, configuration and members change.
	old, _ := b.cluster()
	b.Put(t, "kept", "2")
	b.Put(t, "later", "x")
	b.write(0, b.beside(0, "limits.env"), "GOGC=800\n")
	b.write(1, b.beside(1, "extra.conf"), "of today\n")
	if err := settings.Reconfigure(ctx, b.Nodes[1], func(s *settings.Settings) { s.Set("quota-backend-bytes", 99<<20) }); err != nil {
		t.Fatal(err)
	}
	if err := operation.Run(ctx, b.Env, "replace", &members.Replace{Member: lab.Selector{Text: "m3"}, With: lab.Selector{Text: "m4"}}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	d, err := b.diff("first", "live")
	if err != nil {
		t.Fatal(err)
	}
	said := strings.Join(d.Lines(), "\n")
	for _, want := range []string{"- m3 is no longer a voter", "+ m4 is a voter", "~ m1: " + b.beside(0, "limits.env"), "+ m2: " + b.beside(1, "extra.conf"),
		"+ m2: etcd.yaml: quota-backend-bytes: 103809024", "- m3: " + b.Nodes[2].Etcd.Config, "~ kept", "+ later"} {
		if !strings.Contains(said, want) {
			t.Errorf("diff lacks %q:\n%s", want, said)
		}
	}
	second, _ := b.save("second")

	// The plan tells of the difference, and touches nothing.
	dry := &restore.BackupRestore{Backup: "first"}
	if err := dry.Decide(ctx, b.Env, survey.New(b.Env)); err != nil {
		t.Fatal(err)
	}
	steps, err := dry.Steps(b.Env)
	if err != nil {
		t.Fatal(err)
	}
	var plan strings.Builder
	operation.Plan(&plan, "backup-restore", steps)
	for _, want := range []string{"+ m3 is a voter", "- m4 is no longer a voter", "- m2: " + b.beside(1, "extra.conf"), "~ m1: " + b.beside(0, "limits.env"), "- m4: " + b.Nodes[3].Etcd.Config} {
		if !strings.Contains(plan.String(), want) {
			t.Errorf("the plan lacks %q:\n%s", want, plan.String())
		}
	}
	b.Has(t, "kept", "2")

	// Back, with a backup of what is replaced.
	op := &restore.BackupRestore{Backup: "first"}
	if err := b.restore(op, operation.Options{Backup: backup.SaveBefore(operation.Kind{Name: "backup-restore"})}); err != nil {
		t.Fatal(err)
	}
	now, members := b.cluster()
	if now == old || now != op.Decided.Cluster || members != "m1 m2 m3" {
		t.Errorf("cluster %s of %s, was %s, want %s", now, members, old, op.Decided.Cluster)
	}
	b.Has(t, "kept", "1")
	b.Has(t, "later", "")
	if b.there(1, b.beside(1, "extra.conf")) || b.there(3, b.Nodes[3].Etcd.Config) {
		t.Error("what was not there then is there")
	}
	if data, err := lab.ReadFile(ctx, b.Nodes[0].Host, b.beside(0, "limits.env")); err != nil || string(data) != "GOGC=50\n" {
		t.Errorf("limits.env: %q, %v", data, err)
	}
	all, err := store.List(ctx, backup.OfHosts)
	if err != nil || len(all) != 3 || all[2].Backup.Before != "backup-restore" || all[2].Backup.Label != "before-backup-restore" {
		t.Fatalf("backups: %+v, %v", all, err)
	}
	if d, err := b.diff(second, all[2].Name); err != nil || len(d.Lines()) > 0 {
		t.Errorf("what was saved before differs: %v %v", d.Lines(), err)
	}
	if st, err := b.Nodes[3].Etcd.State(ctx); err != nil || st.Running {
		t.Errorf("m4 runs: %v %v", st, err)
	}

	// There and back again: each time another cluster, further on.
	forth := &restore.BackupRestore{Backup: second, Drop: true}
	if err := b.restore(forth, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if id, members := b.cluster(); id == now || members != "m1 m2 m4" {
		t.Errorf("cluster %s of %s", id, members)
	}
	b.Has(t, "kept", "2")
	b.Has(t, "later", "x")
	if !b.there(1, b.beside(1, "extra.conf")) || b.there(2, b.Nodes[2].Etcd.Config) {
		t.Error("the second backup is not there")
	}
	if forth.Decided.Bump+forth.Decided.Revision <= op.Decided.Bump+op.Decided.Revision {
		t.Errorf("revisions went back: %+v after %+v", forth.Decided, op.Decided)
	}

	// Gone back on in the middle: nothing has happened.
	before, _ := b.cluster()
	if err := b.restore(&restore.BackupRestore{Backup: first}, operation.Options{Written: operation.Cut(11)}); !operation.WasCut(err) {
		t.Fatal(err)
	}
	_, _, err = (&backup.Save{}).Do(ctx, b.Env)
	refused(t, err, "has an unfinished operation")
	if err := operation.Rollback(ctx, b.Env, recovery.Operations(), operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if id, members := b.cluster(); id != before || members != "m1 m2 m4" {
		t.Errorf("after the way back: cluster %s of %s, want %s", id, members, before)
	}
	if d, err := b.diff(second, "live"); err != nil || len(d.Keys) > 0 || !b.there(1, b.beside(1, "extra.conf")) {
		t.Errorf("after the way back: %v %v", d.Lines(), err)
	}
	// And gone on with.
	if err := b.restore(&restore.BackupRestore{Backup: first}, operation.Options{Written: operation.Cut(11)}); !operation.WasCut(err) {
		t.Fatal(err)
	}
	if err := operation.Resume(ctx, b.Env, recovery.Operations(), operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if _, members := b.cluster(); members != "m1 m2 m3" {
		t.Errorf("members %s", members)
	}
	b.Has(t, "kept", "1")
	if err := gate.PassUnasked(ctx, b.Env, &recovery.Discard{}); err != nil {
		t.Error(err)
	}
}

// keys makes an age identity file, and its public key.
func keys(t *testing.T) (file, public string) {
	t.Helper()
	//lint:ignore SA1019 people have such keys
	id, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return testenv.TempFile(t, "key.txt", id.String()+"\n"), id.Recipient().String()
}

// What is kept of a lab, and with which keys it is read.
//
//test:needs labs
func TestStore(t *testing.T) {
	t.Parallel()
	b := newBench(t, 1, 1)
	ctx := t.Context()
	store := b.store("")
	mine, public := keys(t)
	b.Put(t, "kept", "1")

	for _, s := range []*backup.Save{{Label: "Up"}, {Label: "latest"}, {Label: "before-all"}, {Recipients: []string{"me"}}} {
		if s.Valid() == nil {
			t.Errorf("taken: %+v", s)
		}
	}
	plain, st := b.save("twin")
	for _, h := range st.Hosts {
		for _, f := range h.Files {
			if f.Kind == backup.PKI && len(f.Content) > 0 {
				t.Errorf("%s is kept, and there is no recipient", f.Path)
			}
		}
	}
	b.Put(t, "kept", "2")
	sealed, st, err := (&backup.Save{Label: "twin", NoBoot: true, Recipients: []string{public}}).Do(ctx, b.Env)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range st.Hosts {
		for _, f := range h.Files {
			if (f.Kind == backup.PKI) != (f.Sealed != "") || len(f.Content) == 0 {
				t.Errorf("%s: %+v", h.Name, f)
			}
		}
	}
	err = filepath.WalkDir(store.Dir, func(file string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s: %s, %v", file, info.Mode(), err)
		}
		if d.Type().IsRegular() {
			data, err := os.ReadFile(file)
			if err != nil || strings.Contains(string(data), "PRIVATE KEY") {
				t.Errorf("%s holds a private key, %v", file, err)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	// Names: whole ones only.
	for ref, want := range map[string]string{"twin": "Candidates: " + plain + ", " + sealed, plain[:10]: "Candidates: ", plain + "-": "2 others", "": "2 others"} {
		_, err := store.Find(ctx, backup.OfHosts, ref)
		refused(b.t, err, want)
	}
	if e, err := store.Find(ctx, backup.OfHosts, "latest"); err != nil || e.Name != sealed {
		t.Errorf("latest is %s, %v", e.Name, err)
	}
	_, err = b.store(t.TempDir()).Find(ctx, backup.OfHosts, "latest")
	refused(b.t, err, "the store is empty")

	// Parts that are not those of the backup.
	spoil := func(name string, change func(st *backup.Backup)) error {
		t.Helper()
		e, err := store.Find(ctx, backup.OfHosts, name)
		if err != nil {
			t.Fatal(err)
		}
		change(e.Backup)
		return e.Verify(ctx, "")
	}
	other, err := store.Find(ctx, backup.OfHosts, plain)
	if err != nil {
		t.Fatal(err)
	}
	refused(b.t, spoil(sealed, func(st *backup.Backup) { st.Hosts[0] = other.Backup.Hosts[0] }), "belongs to another backup")
	refused(b.t, spoil(sealed, func(st *backup.Backup) { st.Hosts[1] = other.Backup.Hosts[1] }), "belongs to another backup")
	refused(b.t, spoil(sealed, func(st *backup.Backup) { st.Data = other.Backup.Data }), "not the one in its index")
	refused(b.t, spoil(sealed, func(st *backup.Backup) { st.Hosts = st.Hosts[:1] }), "the part for host m2 is missing")
	refused(b.t, spoil(sealed, func(st *backup.Backup) { st.Hosts[0].Member = "42" }), "backup "+sealed)
	refused(b.t, spoil(sealed, func(st *backup.Backup) { st.Hosts[0].Files[0].Content = st.Hosts[0].Files[1].Content }), "backup "+sealed)
	if err := spoil(sealed, func(*backup.Backup) {}); err != nil {
		t.Error(err)
	}

	// A lost directory, lost certificates: by the store alone.
	refused(t, b.restore(&restore.BackupRestore{Backup: plain, Identity: mine}, operation.Options{}), "only their checksums")
	m1 := b.Nodes[0]
	if err := m1.Etcd.Signal(ctx, "KILL"); err != nil {
		t.Fatal(err)
	}
	if _, err := m1.Host.Run(ctx, lab.Cmd{Argv: []string{"rm", "-rf", m1.Etcd.DataDir, m1.Etcd.Config, m1.Etcd.PKI}}); err != nil {
		t.Fatal(err)
	}
	refused(b.t, b.restore(&restore.BackupRestore{Backup: sealed}, operation.Options{}), "the backup has only its checksum")
	if err := b.restore(&restore.BackupRestore{Backup: sealed, Identity: mine}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	b.Has(t, "kept", "2")

	// What goes and what stays.
	if err := backup.SaveBefore(operation.Kind{Name: "restore"})(ctx, b.Env); err != nil {
		t.Fatal(err)
	}
	b.Put(t, "kept", "3")
	newest, _ := b.save("newest")
	files := func() int {
		all, err := os.ReadDir(store.Dir)
		if err != nil {
			t.Fatal(err)
		}
		return len(all)
	}
	had := files()
	pruned, err := (&backup.Prune{Kind: backup.OfHosts, Keep: 1}).Do(ctx, b.Env, true)
	if err != nil || len(pruned.Gone) != 2 || files() != had {
		t.Fatalf("%v %v", pruned.Gone, err)
	}
	if _, err := (&backup.Prune{Kind: backup.OfHosts, Keep: 1}).Do(ctx, b.Env, false); err != nil {
		t.Fatal(err)
	}
	all, err := store.List(ctx, backup.OfHosts)
	if err != nil || len(all) != 2 || all[0].Backup.Before != "restore" || all[1].Name != newest || files() >= had {
		t.Errorf("after pruning: %v %v, %d of %d files", all, err, files(), had)
	}
	for _, e := range all {
		if err := e.Verify(ctx, ""); err != nil {
			t.Error(err)
		}
	}
	// The newest is rotten: the last one that is sound stays too.
	if err := damage(all[1].File); err != nil {
		t.Fatal(err)
	}
	refused(b.t, all[1].Verify(ctx, ""), "the file is damaged")
	pruned, err = (&backup.Prune{Kind: backup.OfHosts, Keep: 1, Automatic: true}).Do(ctx, b.Env, false)
	if err != nil || len(pruned.Gone) > 0 {
		t.Errorf("gone: %v %v", pruned.Gone, err)
	}
}

// A learner of the backup is one again.
//
//test:needs labs
func TestLearner(t *testing.T) {
	t.Parallel()
	b := newBench(t, 1, 1)
	ctx := t.Context()
	b.testFormerMember()
	m2 := b.Nodes[1]
	if err := etcd.AddMember(ctx, b.Env, m2, m2.Etcd.PeerURL, true); err != nil {
		t.Fatal(err)
	}
	if err := etcd.JoinMember(ctx, b.Env, m2); err != nil {
		t.Fatal(err)
	}
	b.Put(t, "kept", "1")
	name, st := b.save("")
	if strings.Join(st.Members(backup.Learner), " ") != "m2" {
		t.Errorf("backup:\n%s", st)
	}
	b.Put(t, "kept", "2")
	if err := b.restore(&restore.BackupRestore{Backup: name}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if _, members := b.cluster(); members != "m1 (m2" {
		t.Errorf("members %s", members)
	}
	b.Has(t, "kept", "1")
	refused(t, b.restore(&restore.BackupRestore{Backup: name, On: []string{"m9"}}, operation.Options{}), "backup "+name+" needs host m9")

	// Once it votes, no restore makes it a learner again.
	b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		learner, _ := b.ListMembers(t).Of(m2)
		return lab.Until(ctx, "the learner to catch up", func(ctx context.Context) error {
			_, err := cli.MemberPromote(ctx, learner.ID)
			return err
		})
	})
	began := time.Now()
	saving := operation.Options{Backup: backup.SaveBefore(operation.Kind{Name: "backup-restore"})}
	b.Put(t, "kept", "3")
	if err := b.restore(&restore.BackupRestore{Backup: name}, saving); err != nil {
		t.Fatal(err)
	}
	if list := b.ListMembers(t); list.Voters() != 2 {
		t.Errorf("members %s", list)
	}

	// Nothing was written after the automatic backup, so that is the undo. Without it, the old data directory is.
	kept, err := recovery.FindKept(ctx, b.Env, began)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"later: etcdrill backup restore ", "later: etcdrill restore /"} {
		recovery.NoteUndo(ctx, b.Env, "backup-restore", kept)
		if notes := b.Notes(); !strings.Contains(notes, want) {
			t.Errorf("want %q in:\n%s", want, notes)
		}
		if err := os.RemoveAll(b.store("").Dir); err != nil {
			t.Fatal(err)
		}
	}
}

// testFormerMember verifies that a backup can be restored if its data lists a member that is on no host
// of the lab, as after a restore by etcdctl 3.4.
func (b *bench) testFormerMember() {
	b.t.Helper()
	var ghost uint64
	b.Client(b.t, func(ctx context.Context, cli *clientv3.Client) error {
		added, err := cli.MemberAddAsLearner(ctx, []string{"http://192.0.2.99:2380"})
		if err == nil {
			ghost = added.Member.ID
		}
		return err
	})
	b.Put(b.t, "kept", "0")
	b.Notes()
	name, _ := b.save("")
	if said := b.Notes(); !strings.Contains(said, etcd.HexID(ghost)) {
		b.t.Errorf("the member of long ago is not named:\n%s", said)
	}
	if err := (&restore.BackupRestore{Backup: name}).Decide(b.t.Context(), b.Env, survey.New(b.Env)); err != nil {
		b.t.Error(err)
	}
	b.Client(b.t, func(ctx context.Context, cli *clientv3.Client) error {
		_, err := cli.MemberRemove(ctx, ghost)
		return err
	})
}

// damage flips a bit in the middle of a file.
func damage(file string) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	data[len(data)/2] ^= 1
	if err := os.Chmod(file, 0o600); err != nil {
		return err
	}
	return os.WriteFile(file, data, 0o600)
}

// A cluster without quorum is saved as it is, and gone back to.
//
//test:needs labs
func TestBroken(t *testing.T) {
	t.Parallel()
	b := newBench(t, 3, 0)
	ctx := t.Context()
	b.Put(t, "kept", "1")
	for _, m := range b.Nodes {
		if err := m.Etcd.Stop(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := b.Nodes[1].Host.Run(ctx, lab.Cmd{Argv: []string{"rm", "-rf", b.Nodes[1].Etcd.DataDir}}); err != nil {
		t.Fatal(err)
	}
	name, st := b.save("")
	if st.Served || !st.Survivor || st.Hosts[0].Dir == nil || st.Hosts[1].Dir != nil || st.Hosts[2].Dir == nil || len(st.Members(backup.Voter)) != 3 ||
		!strings.Contains(strings.Join(st.Missing, "\n"), "data of m2: there is none") {
		t.Errorf("backup:\n%s", st)
	}
	entry, err := b.store("").Find(ctx, backup.OfHosts, name)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(entry.Verify(ctx, ""), entry.VerifyDirs(ctx)); err != nil {
		t.Error(err)
	}
	for _, m := range b.Nodes {
		out, err := m.Host.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", `ls -d "$1"/*survivor-* "$1"/.snap* 2>/dev/null || :`, "sh", m.Host.Dir()}})
		if err != nil || len(out.Stdout) > 0 {
			t.Errorf("left on %s: %s, %v", m.Name, out.Stdout, err)
		}
	}
	if err := b.restore(&restore.BackupRestore{Backup: name}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if _, members := b.cluster(); members != "m1 m2 m3" {
		t.Errorf("members %s", members)
	}
	b.Has(t, "kept", "1")
}
