package recovery_test

import (
	"net"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
)

func named(node string) lab.Selector { return lab.Selector{Text: node, Names: []string{node}} }

//test:needs labs
func TestMemberStaysIfItsEtcdCouldNotJoinAgain(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0)
	m3 := b.Nodes[2]
	testenv.Must(t, m3.Etcd.Stop(t.Context()))
	m3.Etcd.Bin = t.TempDir()
	testenv.Must(t, testenv.WriteProgram(filepath.Join(m3.Etcd.Bin, "etcd"), []byte("#!/bin/sh\necho etcd Version: 3.4.23\n"), 0o700))
	b.takePort(m3)

	for name, op := range map[string]operation.Operation{
		"replace": &members.Replace{Member: named("m3"), With: named("m3")},
		"repair":  &members.Repair{Member: named("m3"), Force: true},
	} {
		err := operation.Run(t.Context(), b.Env, name, op, operation.Options{})
		b.refused(err, "m3 has etcd 3.4.23, which can't join")
		b.refused(err, "another process listens at")
	}
	if list := b.ListMembers(t); len(list.Members) != 3 {
		t.Errorf("members: %s", list)
	}
}

// takePort listens at a port of a stopped member.
func (b *bench) takePort(m *lab.Node) {
	b.t.Helper()
	listener, err := net.Listen("tcp", address.HostPort(m.Etcd.HealthURL))
	testenv.Must(b.t, err)
	b.t.Cleanup(func() { testenv.Must(b.t, listener.Close()) })
}

//test:needs labs
func TestAQuorumIsStartedOnlyIfEnoughMembersCanStart(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0)
	for _, m := range b.Nodes {
		testenv.Must(t, m.Etcd.Stop(t.Context()))
	}
	b.takePort(b.Nodes[2])
	_, err := operation.DryRun(t.Context(), b.Env, "recover-quorum", &quorum.RecoverQuorum{})
	testenv.Must(t, err)

	b.takePort(b.Nodes[1])
	err = operation.Run(t.Context(), b.Env, "recover-quorum", &quorum.RecoverQuorum{}, operation.Options{})
	b.refused(err, "on m2, and etcd needs that port")
	b.refused(err, "on m3, and etcd needs that port")
}

//test:needs labs
func TestTheOnlyMemberIsReplaced(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 1)
	b.Put(t, "kept", "1")
	replace := &members.Replace{Member: named("m1"), With: named("m2")}
	testenv.Must(t, operation.Run(t.Context(), b.Env, "replace", replace, operation.Options{}))
	if list := b.ListMembers(t); len(list.Members) != 1 || list.Members[0].Node != b.Nodes[1] {
		t.Errorf("members: %s", list)
	}
	b.Has(t, "kept", "1")
}
