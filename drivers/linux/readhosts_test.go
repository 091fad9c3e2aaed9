package linux

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Of several etcds on a host, the one of the cluster is adopted. One that another program owns is refused,
// with the commands of that program.
func TestChooseServer(t *testing.T) {
	unit, pod := &found.Manager{Name: found.Unit, Adopt: found.AdoptAll}, &found.Manager{Name: found.Kubeadm, Adopt: found.AdoptAll}
	k3s := &found.Manager{Name: found.K3s, Adopt: found.AdoptNothing, AdoptWhy: "it starts its own",
		Look: []lab.Advice{lab.Script("journalctl -u {unit}")}, Save: []lab.Advice{lab.Script("k3s etcd-snapshot save")}}
	spray := supervisors.FindManager("Kubespray")
	static := &found.Server{Manifest: "/etc/kubernetes/manifests/etcd.yaml", Manager: pod}
	for name, c := range map[string]struct {
		servers []*found.Server
		want    int // index
		err     []string
	}{
		"a unit": {[]*found.Server{{Unit: "other.service", Manager: unit,
			PID: 1}, {Unit: "etcd.service", Manager: unit,
			PID: 2}}, 1, nil},
		"a unit that does not run": {[]*found.Server{{Unit: "etcd.service", Manager: unit}}, 0, nil},
		"a static Pod":             {[]*found.Server{{Unit: "etcd.service", Manager: unit}, static}, 1, nil},
		"a unit beside an old static Pod": {[]*found.Server{{Unit: "etcd.service", Manager: unit,
			PID: 2}, static}, 0, nil},
		"a unit that Kubernetes uses": {[]*found.Server{{Unit: "main.service", Use: found.UseKubernetes, Manager: unit,
			PID: 2}}, 0, nil},
		"a member of a lab": {[]*found.Server{{Unit: "etcdrill-x-etcd.service", Manager: unit,
			PID: 2}}, -1, nil},
		"a unit of another name": {[]*found.Server{{Unit: "other.service", Manager: unit,
			PID: 2}}, 0, []string{"m1: there is no unit etcd.service", "other.service"}},
		"k3s": {[]*found.Server{{Unit: "k3s.service", Use: found.UseKubernetes, Manager: k3s}}, 0,
			[]string{"m1", "k3s", "it starts its own", "journalctl -u k3s.service", "k3s etcd-snapshot save"}},
		"a unit that starts a container":   {[]*found.Server{{Unit: "etcd.service", Container: "0a1b", Manager: spray}}, 0, []string{"m1", "Kubespray", "etcd.service starts a container", "etcdctl snapshot save"}},
		"k3s without a known use for etcd": {[]*found.Server{{Unit: "k3s.service", Manager: k3s}}, 0, []string{"there is no unit etcd.service", "it starts its own"}},
	} {
		for _, s := range c.servers {
			s.Assign(supervisors.All())
		}
		got, err := chooseServer("m1", found.Host{Servers: c.servers}, "etcd.service")
		for _, want := range c.err {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", name, err, want)
			}
		}
		if c.err != nil {
			continue
		}
		if err != nil || c.want < 0 && got != nil || c.want >= 0 && got != c.servers[c.want] {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

// A unit with the usual name may be an application's, beside the etcd of Kubernetes.
func TestCheckChoice(t *testing.T) {
	static := &found.Server{Manifest: "/etc/kubernetes/manifests/etcd.yaml", Use: found.UseKubernetes, PID: 3}
	for name, c := range map[string]struct {
		unit *found.Server
		says string
	}{
		"an application's": {&found.Server{Unit: "etcd.service", Use: found.UseOther,
			PID: 2}, "choose one with `unit`: etcd.service or kubelet.service"},
		"an old one that does not run": {&found.Server{Unit: "etcd.service", Use: found.UseOther}, ""},
		"its use is not known":         {&found.Server{Unit: "etcd.service", PID: 2}, ""},
		"another name": {&found.Server{Unit: "patroni-etcd.service", Use: found.UseOther,
			PID: 2}, ""},
	} {
		err := checkChoice("m1", found.Host{Servers: []*found.Server{c.unit, static}}, "etcd.service")
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v, want %q", name, err, c.says)
		}
	}
}

// What is not known is no empty setting.
func TestNewFound(t *testing.T) {
	unit := &found.Manager{Name: found.Unit}
	settings := settings.Start{Name: "n1", ClientURLs: []string{"https://10.0.0.1:2379"}, Cert: "/pki/server.crt", All: map[string]string{"data-dir": "/var/lib/etcd"}}
	for want, s := range map[string]*found.Server{
		"it has no command": {Unit: "etcd.service", Record: survey.Record{Problem: "it has no command"}},
		"setting data-dir":  {Unit: "etcd.service", Source: "unit etcd.service", Unknown: []string{"data-dir"}},
	} {
		if _, _, err := newFound("m1", s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	f, _, err := newFound("m1", &found.Server{Binary: "/usr/bin/etcd",
		Unit: "etcd.service", Settings: settings, DataDir: "/srv/etcd", Manager: unit})
	if err != nil || !f.Stopped || f.DataDir != "/srv/etcd" || f.All["data-dir"] != "/var/lib/etcd" || f.LocalURL != "https://10.0.0.1:2379" || f.CA != "/pki/server.crt" {
		t.Errorf("a stopped member: %+v, %v", f, err)
	}
}
