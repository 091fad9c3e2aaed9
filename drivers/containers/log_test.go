package containers

import (
	"testing"
)

func TestLogsHaveNoPassword(t *testing.T) {
	logWith := func(password string) string {
		return `{"environment-variable":"ETCD_ROOT_PASSWORD=` + password + "\"}\nvariable ETCD_ROOT_PASSWORD=" + password + "\nnext\n"
	}
	c := &fakeContainer{log: logWith(`a \"} b`)}
	got, err := watcher{&member{container: c.replica()}}.Log(t.Context(), 1000)
	if string(got) != logWith("HIDDEN") {
		t.Errorf("got %s, %v", got, err)
	}
}
