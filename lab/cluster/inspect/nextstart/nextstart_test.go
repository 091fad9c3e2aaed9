package nextstart

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

type silentHost struct{ *ruletest.Host }

func (silentHost) Get(context.Context, string, io.Writer) error { return io.ErrUnexpectedEOF }

func newSilentCluster(started map[string]string) *lab.Env {
	m := &lab.Node{Name: "etcd1", Host: silentHost{&ruletest.Host{Broken: io.EOF}}, Etcd: lab.Etcd{Started: started}}
	return &lab.Env{Cluster: &lab.Cluster{Spec: lab.Spec{Adopt: &lab.Adopt{}}, Nodes: []*lab.Node{m}}}
}

func TestUnreadSettingsDoNotPass(t *testing.T) {
	e := newSilentCluster(map[string]string{})
	if err := Check(t.Context(), e, e.Nodes); lab.VerdictOf(err) != lab.Error {
		t.Errorf("Check: %v, want an error that is no failure", err)
	}
	if err := CheckMounted(t.Context(), e, e.Nodes[0]); lab.VerdictOf(err) != lab.Error {
		t.Errorf("CheckMounted: %v, want an error that is no failure", err)
	}
	if err := CheckAgain(t.Context(), e, e.Nodes); err != nil {
		t.Errorf("CheckAgain stops an operation that has begun: %v", err)
	}
}

func TestPowerCutWithoutFsyncIsOnlyForLabs(t *testing.T) {
	e := newSilentCluster(map[string]string{settings.NoFsync: "true"})
	if err := CheckPowerCut(t.Context(), e, e.Nodes); lab.VerdictOf(err) != lab.Fail {
		t.Errorf("an existing cluster: %v, want a refusal", err)
	}
	e.Spec.Adopt = nil
	if err := CheckPowerCut(t.Context(), e, e.Nodes); err != nil {
		t.Errorf("a lab: %v", err)
	}
}

func TestMemberIsFoundByDataAndThenByUnit(t *testing.T) {
	moved := &found.Server{Unit: "etcd.service", DataDir: "/srv/etcd"}
	running := &found.Server{Unit: "main.service", DataDir: "/var/lib/etcd"}
	disabled := &found.Server{Unit: "old.service", DataDir: "/var/lib/etcd"}
	events := &found.Server{Unit: "events.service", DataDir: "/var/lib/events"}
	m := &lab.Node{Etcd: lab.Etcd{DataDir: "/var/lib/etcd"}}

	for want, servers := range map[*found.Server][]*found.Server{
		running: {moved, running, disabled},
		moved:   {events, moved},
		nil:     {events},
	} {
		if got := findServer(found.Host{Servers: servers}, m, "etcd.service"); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestPowerCutIsRefusedForDataInMemory(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	e := newSilentCluster(nil)
	e.Nodes[0].Host = testenv.Host{}
	e.Nodes[0].Etcd = lab.Etcd{Service: stoppedService{}, DataDir: dir, WALDir: dir}
	for stat, want := range map[string]lab.Verdict{"echo tmpfs": lab.Fail, "echo xfs": lab.Pass, "exit 1": lab.Error} {
		if err := testenv.WriteProgram(filepath.Join(dir, "stat"), []byte("#!/bin/sh\n"+stat), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := CheckPowerCut(t.Context(), e, e.Nodes); lab.VerdictOf(err) != want {
			t.Errorf("%s: %v, want %s", stat, err, want)
		}
	}
}

type stoppedService struct{ lab.Service }

func (stoppedService) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{}, nil
}

func TestAdvisedSaveLogsInLikeTheRefusedCommand(t *testing.T) {
	e := newSilentCluster(nil)
	e.Spec.Adopt = &lab.Adopt{User: "root", PasswordFile: "my secret", Password: "hush", Direct: &lab.Direct{Inventory: "hosts.yaml"}}
	const want = "etcdrill snapshot save --member etcd1 --survivor --user root --password-file 'my secret' --inventory hosts.yaml"
	if got := adviseSave(e.Cluster, e.Nodes[0]).String(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
