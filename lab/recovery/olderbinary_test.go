package recovery_test

import (
	"context"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
)

//test:needs labs
func TestMemberStaysIfItsEtcdCouldNotJoinAgain(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0)
	m3 := b.Nodes[2]
	testenv.Must(t, m3.Etcd.Stop(t.Context()))
	host := m3.Host
	m3.Host = troubled{Host: host, run: func(ctx context.Context, c lab.Cmd) (lab.Output, error) {
		if slices.Contains(c.Argv, "--version") {
			return lab.Output{Stdout: []byte("etcd Version: 3.4.23\n")}, nil
		}
		return host.Run(ctx, c)
	}}

	named := lab.Selector{Text: "m3", Names: []string{"m3"}}
	for name, op := range map[string]operation.Operation{
		"replace": &members.Replace{Member: named, With: named},
		"repair":  &members.Repair{Member: named, Force: true},
	} {
		b.refused(operation.Run(t.Context(), b.Env, name, op, operation.Options{}), "m3 has etcd 3.4.23, which can't join")
	}
}
