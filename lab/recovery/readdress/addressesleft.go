package readdress

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// tellKubernetes changes what Kubernetes has stored about its control plane.
func (r *Readdress) tellKubernetes(ctx context.Context, e *lab.Env) error {
	err := state.TellAddresses(ctx, e, r.Decided.Changes)
	if err != nil || !slices.ContainsFunc(r.Decided.Hosts, func(h HostChange) bool { return slices.Contains(h.Files, hostsFile) }) {
		return err
	}
	return lab.Until(ctx, "the restart of kube-proxy", func(ctx context.Context) error { // its Pods have copies of that file
		server, err := kube.FindReady(ctx, e.Cluster)
		if err != nil {
			return err
		}
		return controlplane.RestartProxy(ctx, server)
	})
}

// verifyKubernetes waits until Kubernetes works on the nodes of the lab, and says what it has beyond them.
func (r *Readdress) verifyKubernetes(ctx context.Context, e *lab.Env) error {
	if err := state.WaitForKubernetes(ctx, e); err != nil {
		return err
	}
	server := kube.Servers(e.Cluster)[0]
	bound, cancel := context.WithTimeout(ctx, e.Spec.Long(state.ReportLimit))
	defer cancel()
	err := lab.Until(bound, "Kubernetes to forget the old addresses", func(ctx context.Context) error {
		return controlplane.VerifyAddresses(ctx, server, r.Decided.Changes)
	})
	if err != nil && ctx.Err() == nil { // people may manage these objects themselves, so no later try would know more
		e.Note("", "%s. Fix that by hand", err)
	}
	others, err := kube.ListNodes(ctx, e.Cluster, server)
	for _, m := range kube.PodNodes(e.Cluster) {
		delete(others, m.Name)
	}
	if len(others) > 0 {
		var pairs []string
		for _, c := range r.Decided.Changes {
			pairs = append(pairs, c.Old+"="+c.New)
		}
		e.Note("", "nodes that are not in the inventory were not changed: %s. "+
			"Add their hosts (and if you adopted the cluster as a lab, adopt it again), then run `%s`",
			lab.JoinFirst(slices.Sorted(maps.Keys(others)), 10), lab.Etcdrill("readdress", "--addresses", strings.Join(pairs, ",")))
	}
	return err
}
