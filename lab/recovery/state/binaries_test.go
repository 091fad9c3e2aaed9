package state

import (
	"context"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// hostWithEtcd prints a text for any command.
type hostWithEtcd struct {
	testenv.Host
	prints string
}

func (h hostWithEtcd) Run(context.Context, lab.Cmd) (lab.Output, error) {
	return lab.Output{Stdout: []byte(h.prints)}, nil
}

type stoppedService struct{ lab.Service }

func (stoppedService) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{}, nil
}

func TestRefuseOlderBinaries(t *testing.T) {
	for name, c := range map[string]struct {
		installed string // what etcd --version prints on m3
		others    [2]string
		want      lab.Verdict
	}{
		"older":                  {"etcd Version: 3.5.35", [2]string{"3.6.16", "3.6.0"}, lab.Fail},
		"an older patch":         {"etcd Version: 3.6.0", [2]string{"3.6.16", "3.6.16"}, lab.Pass},
		"newer":                  {"etcd Version: 3.7.4", [2]string{"3.6.16", "3.6.16"}, lab.Pass},
		"during an upgrade":      {"etcd Version: 3.5.35", [2]string{"3.6.16", "3.5.35"}, lab.Pass},
		"another member is down": {"etcd Version: 3.5.35", [2]string{"3.6.16", ""}, lab.Pass},
		"unreadable":             {"usage: etcd-wrapper", [2]string{"3.6.16", "3.6.16"}, lab.Pass},
	} {
		m3 := &lab.Node{Name: "m3", Host: hostWithEtcd{prints: c.installed}, Etcd: lab.Etcd{Service: stoppedService{}, Bin: "/bin"}}
		e := &lab.Env{Cluster: &lab.Cluster{Nodes: []*lab.Node{m3}}}
		was := Cluster{Members: MemberList{{Name: "m1", Version: c.others[0]}, {Name: "m2", Version: c.others[1]}, {Name: "m3"}}}
		if err := was.RefuseOlderBinaries(t.Context(), e, []string{"m3"}); lab.VerdictOf(err) != c.want {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}
