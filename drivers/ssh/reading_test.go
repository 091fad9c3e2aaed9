package ssh

import (
	"encoding/json"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/lab"
)

func TestOnlyAChangeLogsInAgain(t *testing.T) {
	d := New(Options{Root: t.TempDir()})
	config := HostConfig{Name: "a"}
	reach, err := json.Marshal(map[string]HostConfig{"m1": config})
	must(t, err)

	for confirmed, shares := range map[string]bool{"": true, "prod": false} {
		r := linux.Record{Reach: reach, Nodes: []linux.Node{{Name: "m1", Dir: "/lab"}}}
		r.Spec.Adopt = &lab.Adopt{Name: "prod", Confirmed: confirmed}
		hosts, err := d.hostsOf(r)
		must(t, err)
		if got := hosts[0].client == d.outside(config).client; got != shares || hosts[0].Name() != "m1" {
			t.Errorf("confirmed as %q, %s shares the connection: %v", confirmed, hosts[0], got)
		}
	}
}
