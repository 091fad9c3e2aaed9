package kube

import (
	"context"
	"slices"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/etcdrill/etcdrill/lab"
)

// namingObjects are the objects by which nodes and tools find the control plane.
var namingObjects = []string{"kube-system/configmaps/kubeadm-config", "kube-public/configmaps/cluster-info", "kube-system/configmaps/kube-proxy"}

// ChangeAddresses changes the texts by which kubeadm, joining nodes and kube-proxy find the control plane. kube-proxy
// is restarted if that changes it. It names the objects that were changed.
func ChangeAddresses(ctx context.Context, server *lab.Process, change func(string) string) ([]string, error) {
	var changed []string
	for _, name := range namingObjects {
		path := "/api/v1/namespaces/" + name
		var m ConfigMap
		err := getObject(ctx, server, path, &m)
		if IsNotFound(err) {
			continue
		}
		if err != nil {
			return changed, err
		}
		data := object{}
		for key, text := range m.Data {
			if now := change(text); now != text {
				data[key] = now
			}
		}
		if len(data) == 0 {
			continue
		}
		if err := merge(ctx, server, path, object{"data": data}); err != nil {
			return changed, err
		}
		changed = append(changed, name)
	}
	if slices.Contains(changed, namingObjects[2]) {
		note := object{"metadata": object{"annotations": object{"kubectl.kubernetes.io/restartedAt": time.Now().UTC().Format(time.RFC3339)}}}
		if err := merge(ctx, server, "/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy", object{"spec": object{"template": note}}); err != nil && !IsNotFound(err) {
			return changed, err
		}
	}
	return changed, nil
}

// ChangeEntrance tells kubeadm where nodes reach any API server, as HOST:PORT. A cluster without such a place stays so.
func ChangeEntrance(ctx context.Context, server *lab.Process, endpoint string) error {
	return changeKubeadmConfig(ctx, server, func(c yaml.MapSlice, _ map[string]string) (yaml.MapSlice, error) {
		if findItem(c, "controlPlaneEndpoint") != nil {
			c = setItem(c, "controlPlaneEndpoint", endpoint)
		}
		return c, nil
	})
}
