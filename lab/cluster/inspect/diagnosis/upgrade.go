package diagnosis

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// Upgrade is what the next upgrade by kubeadm would change on a control plane.
type Upgrade struct {
	Host      string
	Endpoints []string // URLs of etcd that its API server would get; nil: those that it has
	// Args are the settings of etcd that kubeadm knows beside its own; nil if that could not be asked.
	Args map[string]string
}

// kubeadmLimit is how long kubeadm may take to compare manifests.
const kubeadmLimit = 10 * time.Second

// ReadUpgrades asks kubeadm on each control plane what an upgrade would do. It asks nothing where the API
// is down: kubeadm would wait for it.
func ReadUpgrades(ctx context.Context, hosts []found.Host, ways []lab.Host) []Upgrade {
	out := make([]Upgrade, len(hosts))
	lab.Each(ways, func(i int, h lab.Host) error {
		o := hosts[i]
		if o.API == nil || o.API.PID == 0 || o.API.Manifest != kube.ManifestPath(lab.ProgramAPIServer) || o.Product == nil || o.Product.Name != found.Kubeadm {
			return nil
		}
		bound, cancel := context.WithTimeout(ctx, kubeadmLimit)
		defer cancel()
		if controlplane.IsAPIDown(bound, h) {
			return nil
		}
		out[i].Host = h.Name()
		if urls, err := controlplane.ReadUpgradeEndpoints(bound, h); err == nil { // else there is no kubeadm
			out[i].Endpoints = urls
		}
		if args, err := controlplane.ReadEtcdArgs(bound, h); err == nil {
			out[i].Args = args
		}
		return nil
	})
	return out
}

// explainUpgrades finds an upgrade that would give the API server another etcd, as after a move by hand, or
// that would remove settings.
func explainUpgrades(h *found.Host, all []Upgrade) []Finding {
	at := slices.IndexFunc(all, func(u Upgrade) bool { return u.Host == h.Name })
	if at < 0 || h.API == nil {
		return nil
	}
	edit := propose(lab.VerbAdjust, lab.ObjectKubeadm)
	if urls := all[at].Endpoints; urls != nil {
		return []Finding{newFinding(Soon, h.Name, fmt.Sprintf("the next `kubeadm upgrade` would connect its API server to etcd at "+
			"%s, but it is now at %s", strings.Join(urls, ", "), strings.Join(h.API.Etcd, ", ")),
			[]lab.Advice{edit, lab.Comment("list the serving members under etcd.external.endpoints")}, wrongEndpoints)}
	}
	var flags []string
	fix := []lab.Advice{edit, lab.Comment("add under etcd.local.extraArgs, or with an API before v1beta4 as NAME: VALUE")}
	for _, s := range h.Servers {
		if s.Manifest != kube.ManifestPath(lab.ProgramEtcd) || all[at].Args == nil {
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(s.Settings.All)) {
			flag := settings.FlagOf(key)
			if _, known := all[at].Args[flag]; known || slices.Contains(kubeadmFlags, flag) || all[at].Args[settings.VariableOf(flag)] != "" {
				continue
			}
			flags = append(flags, "--"+flag+"="+s.Settings.All[key])
			fix = append(fix, lab.Comment(fmt.Sprintf("- {name: %s, value: %q}", flag, s.Settings.All[key])))
		}
	}
	if len(flags) == 0 {
		return nil
	}
	return []Finding{newFinding(Soon, h.Name,
		"the next `kubeadm upgrade` removes etcd settings that are only in its manifest: "+strings.Join(flags, " "), fix, later)}
}

// kubeadmFlags are those that kubeadm gives each etcd, in any release, and one that members with data ignore.
var kubeadmFlags = []string{
	"name", "data-dir", "listen-client-urls", "advertise-client-urls", "listen-peer-urls", "initial-advertise-peer-urls", "listen-metrics-urls", "initial-cluster", "initial-cluster-state", "initial-cluster-token",
	"cert-file", "key-file", "trusted-ca-file", "client-cert-auth", "peer-cert-file", "peer-key-file", "peer-trusted-ca-file", "peer-client-cert-auth", "snapshot-count",
	"experimental-initial-corrupt-check", "experimental-watch-progress-notify-interval", "watch-progress-notify-interval", "feature-gates",
}
