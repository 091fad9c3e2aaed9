package containers

import (
	"context"
	"testing"

	"github.com/etcdrill/etcdrill/lab/supervisor"
)

type loggingContainer struct {
	supervisor.Replica
	log string
}

func (c loggingContainer) Log(context.Context, int) ([]byte, error) { return []byte(c.log), nil }

func TestLogsHaveNoPassword(t *testing.T) {
	logWith := func(password string) string {
		return `{"environment-variable":"ETCD_ROOT_PASSWORD=` + password + "\"}\nvariable ETCD_ROOT_PASSWORD=" + password + "\nnext\n"
	}
	got, err := watcher{&member{container: loggingContainer{log: logWith(`a \"} b`)}}}.Log(t.Context(), 1000)
	if string(got) != logWith("HIDDEN") {
		t.Errorf("got %s, %v", got, err)
	}
}
