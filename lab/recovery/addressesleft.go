package recovery

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// reportLimit is how long a move looks for what it has left. The cluster serves meanwhile.
const reportLimit = time.Minute

// reportOldAddresses names the keys that still have old addresses, such as the settings of a network plugin. Only
// their owners know whether these are wrong, so nothing is changed. It fails only if ctx ends.
func reportOldAddresses(ctx context.Context, e *lab.Env, changes []address.Change) error {
	if len(changes) == 0 {
		return nil
	}
	keys, err := findNamingKeys(ctx, e, changes)
	if len(keys) > 0 {
		e.Note("", "keys of etcd still name old addresses. Change those that programs use: %s", lab.JoinFirst(keys, 20))
	}
	if err != nil && ctx.Err() == nil {
		e.Note("", "could not search all keys for old addresses: %s", err)
	}
	return ctx.Err()
}

func findNamingKeys(ctx context.Context, e *lab.Env, changes []address.Change) (keys []string, err error) {
	ctx, cancel := e.WithTimeout(ctx, reportLimit)
	defer cancel()
	cli, err := etcd.Client(e.Cluster)
	if err != nil {
		return nil, err
	}
	defer cli.Close()
	_, err = etcd.EachKey(ctx, cli, "", 0, func(kv *mvccpb.KeyValue) {
		key := string(kv.Key)
		if (address.IsNamed(key, changes) || address.IsNamed(string(kv.Value), changes)) && !controlplane.IsDerived(key, kv.Value) {
			keys = append(keys, strconv.Quote(key))
		}
	})
	return keys, err
}

// tellKubernetes changes what Kubernetes has stored about its control plane.
func (r *Readdress) tellKubernetes(ctx context.Context, e *lab.Env) error {
	err := tellAddresses(ctx, e, r.Decided.Changes)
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
	if err := waitForKubernetes(ctx, e); err != nil {
		return err
	}
	server := kube.Servers(e.Cluster)[0]
	bound, cancel := context.WithTimeout(ctx, e.Spec.Long(reportLimit))
	defer cancel()
	err := lab.Until(bound, "Kubernetes to forget the old addresses", func(ctx context.Context) error {
		return controlplane.VerifyAddresses(ctx, server, r.Decided.Changes)
	})
	if err != nil && ctx.Err() == nil { // people may manage these objects themselves, so no later try would know more
		e.Note("", "%s. Correct that by hand", err)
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
		e.Note("", "nodes that the inventory lacks were not changed: %s. Add their hosts, adopt the cluster again, and run `etcdrill readdress --addresses %s`",
			lab.JoinFirst(slices.Sorted(maps.Keys(others)), 10), strings.Join(pairs, ","))
	}
	return err
}
