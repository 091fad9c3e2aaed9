package members

import (
	"context"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

type stoppedService struct{ lab.Service }

func (stoppedService) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{}, nil
}

func TestAContainerKeepsItsOwnConfigurationFile(t *testing.T) {
	for config, isMoved := range map[string]bool{"/srv/etcd.yaml": false, "/lab/etcd.yaml": true} {
		calls := &ruletest.Calls{}
		m := &lab.Node{Host: &ruletest.Host{Calls: calls, Broken: &lab.ExitError{Code: 1}}} // No file exists.
		m.Etcd = lab.Etcd{Service: stoppedService{}, DataDir: "/data", Config: config, Restriction: lab.Restriction{CanRejoin: true}}
		err := new(StepBuilder).moveAside(t.Context(), &lab.Env{Cluster: &lab.Cluster{}}, m, "left")
		if err != nil || strings.Contains(calls.String(), config) != isMoved {
			t.Errorf("%s: %s %v", config, calls, err)
		}
	}
}
