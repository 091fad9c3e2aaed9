package controlplane

import (
	"context"
	"io"
	"io/fs"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

// written is a host that keeps files, in memory.
type written struct{ *ruletest.Host }

func (h written) Put(_ context.Context, file string, _ fs.FileMode, from io.Reader) error {
	data, err := io.ReadAll(from)
	h.Files[file] = string(data)
	return err
}

// started is a service that only notes that it was started.
type started struct {
	lab.Service
	yes *bool
}

func (s started) Start(context.Context) error { *s.yes = true; return nil }

// While its member is away, a gateway serves an API server wherever that looks for etcd on its own host.
// One that also names another member needs none.
func TestOpenGateway(t *testing.T) {
	other := &lab.Node{Name: "m2", Etcd: lab.Etcd{ClientURL: "https://10.0.0.2:2379"}}
	for uses, want := range map[string]string{
		"https://127.0.0.1:2379":                       `["127.0.0.1:2379"]`,
		"https://[::1]:2379":                           `["[::1]:2379"]`,
		"https://[::1]:2379,https://127.0.0.1:2379":    `["[::1]:2379","127.0.0.1:2379"]`,
		"https://127.0.0.1:2379,https://10.0.0.2:2379": "",
		"https://10.0.0.1:2379":                        "",
		"https://127.0.0.1:4001":                       "",
	} {
		h, ran := written{newArgsHost("--etcd-servers=" + uses + "\n")}, false
		m := &lab.Node{Name: "m1", Host: h, Etcd: lab.Etcd{Service: idleService{}, ClientURL: "https://10.0.0.1:2379",
			Started: map[string]string{"listen-client-urls": "https://127.0.0.1:2379,https://10.0.0.1:2379,https://[::1]:2379"}}}
		m.Others = []*lab.Process{{Node: m, Name: lab.ProgramAPIServer, Config: "/args"}}
		m.Gateway = &lab.Process{Service: started{yes: &ran}, Node: m, Name: lab.ProgramGateway, Config: "/lab/gateway.args"}
		err := OpenGateway(t.Context(), &lab.Env{Cluster: &lab.Cluster{Nodes: []*lab.Node{m, other}}}, m, []*lab.Node{other})
		got, text := h.Files["/lab/gateway.json"], ""
		if want != "" {
			text = `{"listen":` + want + `,"to":["10.0.0.2:2379"]}`
		}
		if err != nil || got != text || ran != (want != "") {
			t.Errorf("%s: started %t, got %s, want %s (%v)", uses, ran, got, text, err)
		}
	}
}
