package controlplane

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

func TestReadEndpoints(t *testing.T) {
	for text, want := range map[string][]string{
		"--a=b\n--etcd-servers=https://127.0.0.1:2379\n":                                       {"https://127.0.0.1:2379"},
		"spec:\n  containers:\n  - command:\n    - \"--etcd-servers=http://a:1,http://b:1\"\n": {"http://a:1", "http://b:1"},
		"--etcd-cafile=x\n": nil,
	} {
		p := &lab.Process{Node: &lab.Node{Name: "m1", Host: newArgsHost(text)}, Name: lab.ProgramAPIServer, Config: "/args"}
		got, err := ReadEndpoints(t.Context(), p)
		if !slices.Equal(got, want) || (err == nil) != (want != nil) {
			t.Errorf("%q: %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestChangeKubeadmEndpoints(t *testing.T) {
	config := "apiVersion: kubeadm.k8s.io/v1beta4\netcd:\n  external:\n    caFile: /ca.crt\n    endpoints:\n    - https://127.0.0.1:2379\nkind: ClusterConfiguration\n"
	notes, flags := map[string]string{}, kube.Flags{"etcd-cafile": "/ca.crt", "etcd-certfile": "/client.crt", "etcd-keyfile": "/client.key"}
	edit := func(text string, urls ...string) ([]byte, error) {
		return editYAML([]byte(text), func(c yaml.MapSlice) (yaml.MapSlice, error) {
			if urls == nil {
				return useLocalEtcd(c, notes)
			}
			return useExternalEtcd(c, notes, urls, flags)
		})
	}
	got, err := edit(config, "https://10.0.0.1:2379")
	if want := strings.Replace(config, "127.0.0.1", "10.0.0.1", 1); err != nil || strings.ReplaceAll(string(got), "    - ", "- ") != strings.ReplaceAll(want, "    - ", "- ") {
		t.Errorf("got\n%s\nwant\n%s\n%v", got, want, err)
	}

	// Members that kubeadm has set up move to other hosts and back.
	local := "etcd:\n  local:\n    dataDir: /data\n    serverCertSANs:\n    - example.com\nkind: ClusterConfiguration\n"
	got, err = edit(local, "https://10.0.0.1:2379", "https://10.0.0.2:2379")
	for _, want := range []string{"external:", "caFile: /ca.crt", "certFile: /client.crt", "keyFile: /client.key", "- https://10.0.0.2:2379", "kind: ClusterConfiguration"} {
		if err != nil || !strings.Contains(string(got), want) || strings.Contains(string(got), "local:") {
			t.Errorf("to other hosts: want %q in\n%s\n%v", want, got, err)
		}
	}
	if got, err = edit(string(got)); err != nil || strings.ReplaceAll(string(got), "    - ", "- ") != strings.ReplaceAll(local, "    - ", "- ") {
		t.Errorf("and back: got\n%s\nwant\n%s\n%v", got, local, err)
	}
	clear(notes)
	if got, err = edit(config); err != nil || !strings.Contains(string(got), "local:\n    dataDir: /var/lib/etcd") || strings.Contains(string(got), "external") {
		t.Errorf("back without a note: %s %v", got, err)
	}
	flags = nil
	if _, err := edit(local, "https://10.0.0.1:2379"); err == nil {
		t.Error("members without certificates were taken")
	}
	if _, err := edit("etcd: [", "https://10.0.0.1:2379"); err == nil {
		t.Error("broken YAML was taken")
	}
}

// An upgrade by kubeadm gives the API servers the flags that an administrator has added, so they change too.
func TestChangeAddedEndpoints(t *testing.T) {
	for config, want := range map[string]string{
		"apiServer:\n  extraArgs:\n  - name: v\n    value: \"2\"\n  - name: etcd-servers\n    value: https://[::1]:2379\n": "https://a:1,https://b:1",
		"apiServer:\n  extraArgs:\n    etcd-servers: https://[::1]:2379\n    v: \"2\"\n":                                   "https://a:1,https://b:1",
		"apiServer:\n  extraArgs:\n  - name: v\n    value: \"2\"\n":                                                        "",
		"apiServer:\n  extraArgs:\n    v: \"2\"\n":                                                                         "",
		"apiServer: {}\n":              "",
		"kind: ClusterConfiguration\n": "",
	} {
		got, err := editYAML([]byte(config), func(c yaml.MapSlice) (yaml.MapSlice, error) {
			changeAddedEndpoints(c, []string{"https://a:1", "https://b:1"})
			return c, nil
		})
		same, serr := editYAML([]byte(config), func(c yaml.MapSlice) (yaml.MapSlice, error) { return c, nil })
		if want := strings.Replace(string(same), "https://[::1]:2379", want, 1); errors.Join(err, serr) != nil || string(got) != want {
			t.Errorf("%s: got\n%s\nwant\n%s\n%v", config, got, want, errors.Join(err, serr))
		}
	}
}

// An API server keeps its URLs of etcd, however they are written, as long as they lead to members.
func TestChooseEndpoints(t *testing.T) {
	resolve := &ruletest.Host{Prints: map[string]string{"etcd-2.example": "10.0.0.2 STREAM etcd-2.example\n10.0.0.2 DGRAM\n"}}
	c := &lab.Cluster{}
	for _, address := range []string{"10.0.0.1", "10.0.0.2", "fd00::3", "10.0.0.4"} {
		own := net.JoinHostPort(address, "2379")
		m := &lab.Node{Name: "m" + address[len(address)-1:], Host: addressed{resolve, address}}
		m.Etcd = lab.Etcd{Service: idleService{}, ClientURL: "https://" + own,
			Started: map[string]string{"listen-client-urls": "https://[::1]:2379,https://" + own}}
		c.Nodes = append(c.Nodes, m)
	}
	server := &lab.Process{Node: c.Nodes[0]}
	for _, x := range []struct {
		uses, members, want string // members by their numbers
	}{
		{"https://[::1]:2379", "123", ""},
		{"https://10.0.0.1:2379", "123", ""},
		{"https://10.0.0.1:2379,https://etcd-2.example:2379,https://[fd00:0::3]:2379", "123", ""},
		{"https://etcd.example:2379", "123", ""},
		{"https://10.0.0.1:2379", "1234", ""},
		{"https://[::1]:2379", "234", "https://10.0.0.2:2379,https://[fd00::3]:2379,https://10.0.0.4:2379"},
		{"https://10.0.0.1:2379,https://etcd-2.example:2379", "14", "https://10.0.0.1:2379,https://10.0.0.4:2379"},
		{"https://10.0.0.4:2379", "123", "https://[::1]:2379"},
	} {
		var members []*lab.Node
		for _, m := range c.Nodes {
			if strings.Contains(x.members, m.Name[1:]) {
				members = append(members, m)
			}
		}
		want := cmp.Or(x.want, x.uses)
		if got := strings.Join(ChooseEndpoints(t.Context(), c, server, strings.Split(x.uses, ","), members), ","); got != want {
			t.Errorf("%s with members %s: got %s, want %s", x.uses, x.members, got, want)
		}
	}
}

// Only an API server that names all members misses one that joins.
func TestFindListing(t *testing.T) {
	c := &lab.Cluster{}
	for uses, address := range map[string]string{
		"https://10.0.0.1:2379,https://10.0.0.2:2379": "10.0.0.1",
		"https://127.0.0.1:2379":                      "10.0.0.2",
	} {
		m := &lab.Node{Name: "m" + address[len(address)-1:], Host: addressed{newArgsHost("--etcd-servers=" + uses + "\n"), address},
			Etcd: lab.Etcd{Service: idleService{}, ClientURL: "https://" + address + ":2379"}}
		m.Others = []*lab.Process{{Node: m, Name: lab.ProgramAPIServer, Config: "/args"}}
		c.Nodes = append(c.Nodes, m)
	}
	slices.SortFunc(c.Nodes, func(a, b *lab.Node) int { return strings.Compare(a.Name, b.Name) })
	if got := FindListing(t.Context(), c, c.Nodes); len(got) != 1 || got[0].Node.Name != "m1" {
		t.Errorf("got %v, want that of m1", got)
	}
	m3 := &lab.Node{Name: "m3", Host: addressed{address: "10.0.0.3"}, Etcd: lab.Etcd{ClientURL: "https://10.0.0.3:2379"}}
	c.Nodes = append(c.Nodes, m3)
	if got := FindListing(t.Context(), c, c.Nodes); len(got) > 0 {
		t.Errorf("got %v, but none names m3", got)
	}
}

// newArgsHost is a host on which an API server has its arguments in /args.
func newArgsHost(args string) *ruletest.Host {
	return &ruletest.Host{Files: map[string]string{"/args": args}}
}

// idleService is an etcd that is not asked for anything.
type idleService struct{ lab.Service }

// addressed is a host with an address.
type addressed struct {
	*ruletest.Host
	address string
}

func (h addressed) Addr() string { return h.address }

// A healthy API server is not touched after an operation that moved no member.
func TestNameMembersLeavesOthersAlone(t *testing.T) {
	m := &lab.Node{Name: "m1", Etcd: lab.Etcd{Service: idleService{}, ClientURL: "https://10.0.0.1:2379",
		Started: map[string]string{"listen-client-urls": "https://10.0.0.1:2379,https://[::1]:2379"}}}
	m.Host = newArgsHost("--etcd-servers=https://[::1]:2379\n")
	m.Others = []*lab.Process{{Node: m, Name: lab.ProgramAPIServer, Config: "/args"}} // without a service, a restart would panic
	e := &lab.Env{Cluster: &lab.Cluster{Nodes: []*lab.Node{m}, Spec: lab.Spec{Adopt: &lab.Adopt{}, Kube: lab.Kubernetes{ControlPlanes: 1, Kubeadm: true}}}}
	if err := NameMembers(t.Context(), e, e.Nodes); err != nil {
		t.Error(err)
	}
}

// The API servers of a local lab reach the members of other hosts on loopback. In an adopted cluster that is their own host.
func TestFindMemberOnSharedLoopback(t *testing.T) {
	const url = "https://127.0.0.1:22250"
	member := &lab.Node{Name: "m4", Host: addressed{address: "192.0.2.4"}}
	member.Etcd.ClientURL = url
	c, server := &lab.Cluster{Nodes: []*lab.Node{member}}, &lab.Process{Node: &lab.Node{Name: "m1"}}
	if got := FindMember(t.Context(), c, server, url); got != member {
		t.Errorf("in a lab: %v, want m4", got)
	}
	c.Spec.Adopt = &lab.Adopt{Name: "theirs"}
	if got := FindMember(t.Context(), c, server, url); got != nil {
		t.Errorf("in an adopted cluster: %s, want none", got.Name)
	}
}
