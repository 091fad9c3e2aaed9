package controlplane

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// Control planes that joined after the inventory was written are found by what Kubernetes knows.
func TestFindOutside(t *testing.T) {
	node := func(name, address, role string) string {
		return fmt.Sprintf(`{"metadata": {"name": %q, "labels": {"node-role.kubernetes.io/%s": ""}}, "status": {"addresses": [{"address": "10.0.0.1"}, {"address": %q}]}}`, name, role, address)
	}
	m := &lab.Node{Name: "m1", KubeName: "cp1", Host: testenv.Host{Address: "192.0.2.1"}}
	m.Others = []*lab.Process{{Node: m, Name: lab.ProgramAPIServer, URLs: []string{"https://192.0.2.1:6443"}}}
	c := &lab.Cluster{Nodes: []*lab.Node{m}}
	for _, x := range []struct{ nodes, leased, want string }{
		{node("cp1", "192.0.2.1", "control-plane") + "," + node("w1", "192.0.2.9", "worker"), "192.0.2.1", ""},
		{node("other-name", "192.0.2.1", "control-plane"), "10.0.0.1", ""}, // it advertises its other address
		{node("cp1", "192.0.2.7", "control-plane"), "192.0.2.7", ""},
		{node("cp1", "192.0.2.1", "control-plane") + "," + node("cp2", "192.0.2.2", "control-plane"), "192.0.2.1 192.0.2.2", "cp2"},
		{node("cp1", "192.0.2.1", "control-plane") + "," + node("w1", "192.0.2.9", "worker"), "192.0.2.1 192.0.2.9", "192.0.2.9"},
		{"", "192.0.2.1 192.0.2.3", "192.0.2.3"},
	} {
		var l nodeList
		if err := json.Unmarshal([]byte(`{"items": [`+x.nodes+`]}`), &l); err != nil {
			t.Fatal(err)
		}
		if got := l.findOutside(c, strings.Fields(x.leased)); !slices.Equal(got, strings.Fields(x.want)) {
			t.Errorf("%s, %s: got %q, want %q", x.nodes, x.leased, got, x.want)
		}
	}
}
