package action_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
	"github.com/etcdrill/etcdrill/lab/steps/action"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

// The actions of backups, on the smallest lab there is; what they stand on is
// tested in lab/data/backup.
//
//test:needs labs
func TestBackups(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0, nil)
	b.refused(t, "the store is empty", perform("backup-restore"), "backup=latest")
	b.must(t, &action.Put{}, "key=kept", "value=noon")
	b.must(t, &action.BackupSave{}, "label=noon")
	b.must(t, &action.Put{}, "key=kept", "value=evening")

	b.must(t, perform("backup-restore"), "backup=noon", "backup-first=true")
	if n := b.Notes(); !strings.Contains(n, "-before-backup-restore is saved") {
		t.Errorf("no backup was saved before: %s", n)
	}
	b.must(t, &action.Etcdctl{}, "args=get,kept", "says=noon")

	b.must(t, &action.BackupExport{}, "backup=noon", "file=noon.tar")
	b.fails(t, "ends with .tar", &action.BackupExport{}, "backup=noon", "file=noon.zip")
	b.must(t, &action.BackupDelete{}, "backup=noon")
	b.refused(t, "1 others", &action.BackupDelete{}, "backup=noon")
	b.must(t, &action.BackupImport{}, "file=noon.tar")
	b.must(t, &action.BackupImport{}, "file=noon.tar") // the same again is no other one
	b.Notes()
	b.must(t, &action.BackupPrune{}, "keep=1")
	if n := b.Notes(); !strings.Contains(n, "0 backups deleted, 2 kept") && !strings.Contains(n, "1 backups deleted, 1 kept") {
		t.Errorf("pruned: %s", n)
	}

	for v, args := range map[any][]string{
		&action.BackupSave{}:      {"label=No Name"},
		perform("backup-restore"): nil,
		&action.BackupExport{}:    {"file=../out.tar"},
		&action.BackupImport{}:    {"file=/etc/out.tar"},
		&action.BackupPrune{}:     nil,
	} {
		if labtest.Fill(v, args...) == nil {
			t.Errorf("%T %q is taken", v, args)
		}
	}
}

// A backup has the settings of the control plane. With its keys, also that of the Secrets comes
// back.
//
//test:needs kube
func TestKubeBackup(t *testing.T) {
	labtest.NeedsKube(t)
	b := up(t, 1, 0, func(s *lab.Spec) { s.Kube.ControlPlanes, s.Kube.Encrypt = 1, true })
	b.limit = 2 * time.Minute
	server := kube.Servers(b.Cluster)[0]
	flag := func(name string) string {
		t.Helper()
		data, err := lab.ReadFile(t.Context(), server.Node.Host, server.Config)
		if err != nil {
			t.Fatal(err)
		}
		args, err := controlplane.ParseProgram(lab.ProgramAPIServer+".args", data)
		if err != nil {
			t.Fatal(err)
		}
		return args["--"+name]
	}
	//lint:ignore SA1019 people have such keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	identity := testenv.TempFile(t, "key", key.String()+"\n")
	b.must(t, &action.APIApply{}, `manifest={apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {value: secret}}`)
	b.must(t, &action.BackupSave{}, "label=plain", "no-boot=true")
	b.must(t, &action.BackupSave{}, "label=sealed", "no-boot=true", "recipients="+key.Recipient().String())

	// The host gets another key, and a flag.
	_, old, err := controlplane.ReadEncryption(t.Context(), server)
	if err != nil {
		t.Fatal(err)
	}
	lost := &fault.EncryptionKey{Member: lab.Selector{Text: "m1", Names: []string{"m1"}}}
	if err := lost.Inject(t.Context(), b.Env); err != nil {
		t.Fatal(err)
	}
	b.must(t, &action.Reconfigure{}, "member=m1", "process=kube-apiserver", "set=profiling=false")
	b.refused(t, "another encryption key", perform("backup-restore"), "backup=plain")
	if flag("profiling") != "false" {
		t.Error("the refused restore has changed the API server")
	}

	b.must(t, perform("backup-restore"), "backup=sealed", "identity="+identity)
	if got := flag("profiling"); got != "" {
		t.Errorf("the API server has --profiling=%s, which is not in the backup", got)
	}
	if _, now, err := controlplane.ReadEncryption(t.Context(), server); err != nil || !bytes.Equal(now, old) {
		t.Errorf("its key is not that of the backup: %v", err)
	}
	if n, err := controlplane.ReadSecrets(t.Context(), server); err != nil || n == 0 {
		t.Errorf("%d Secrets, %v", n, err)
	}
	if said := b.Notes(); strings.Contains(said, key.String()) {
		t.Error("the notes have the key")
	}
}
