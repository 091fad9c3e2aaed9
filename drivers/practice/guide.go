package practice

import (
	"context"
	_ "embed"
	"slices"
	"strings"
	"text/template"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// guideText has a template for each disaster. Lines of three dashes separate the commands of its hints.
//
//go:embed guide.tmpl
var guideText string

// restoreTool is how the lab's etcd version restores a snapshot.
type restoreTool struct {
	Name    string
	CanBump bool
}

func findRestoreTool(ctx context.Context, m *lab.Node) (restoreTool, error) {
	out, err := ask(ctx, m, "find_restore")
	name, help, _ := strings.Cut(out, "\n")
	return restoreTool{Name: name, CanBump: strings.Contains(help, "--bump-revision")}, err
}

// guideValues are what the templates know of the lab.
type guideValues struct {
	Hosts, Endpoints               string
	Victim, VictimAddress          string
	Survivor                       string // empty if all are victims
	PKI, Snapshot                  string
	Restore                        restoreTool
	Kubeadm                        bool
	ActiveManifest, ParkedManifest string
}

// Guide returns the commands for each hint of a disaster. They can be pasted on any host, and the last ones repair it.
func (l *Lab) Guide(disaster string, victims []string) ([]string, error) {
	v := guideValues{Hosts: strings.Join(l.Names(), " "), PKI: "/etc/etcd/pki", Snapshot: Snapshot, Restore: l.restore,
		Kubeadm: l.Spec.Kube.Kubeadm, ActiveManifest: kube.ManifestPath(lab.ProgramEtcd), ParkedManifest: kube.ParkedManifest}
	var endpoints []string
	for _, m := range l.Nodes {
		endpoints = append(endpoints, "https://"+m.Name+":2379")
		if slices.Contains(victims, m.Name) {
			v.Victim = m.Name
			v.VictimAddress = m.Host.Addr()
		} else {
			v.Survivor = m.Name
		}
	}
	v.Endpoints = strings.Join(endpoints, ",")
	if v.Kubeadm {
		v.PKI = kube.KubeadmPKI + "/etcd"
		v.Endpoints = "https://127.0.0.1:2379"
	}

	guide, err := template.New("guide").Parse(guideText)
	if err != nil {
		return nil, err
	}
	var text strings.Builder
	err = guide.ExecuteTemplate(&text, disaster, v)
	return strings.Split(strings.TrimSpace(text.String()), "\n---\n"), err
}
