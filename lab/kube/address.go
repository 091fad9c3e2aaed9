package kube

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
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

// RecordEntrance tells kubeadm, joining nodes and kube-proxy to find the API where the administrator of a control
// plane does. Restored data may name another place.
func RecordEntrance(ctx context.Context, c *lab.Cluster) error {
	server, err := FindReady(ctx, c)
	if err != nil {
		return err
	}
	config, err := lab.ReadFile(ctx, server.Node.Host, kubeadmDir+"/admin.conf")
	endpoint := readServer(config)
	if err != nil || etcd.IsLocalURL("//"+endpoint) {
		return err
	}
	_, err = ChangeAddresses(ctx, server, func(text string) string {
		if old := "//" + readServer([]byte(text)); !etcd.IsLocalURL(old) {
			return strings.ReplaceAll(text, old, "//"+endpoint)
		}
		return text
	})
	if err != nil {
		return err
	}
	return changeKubeadmConfig(ctx, server, func(c yaml.MapSlice, _ map[string]string) (yaml.MapSlice, error) {
		if findItem(c, "controlPlaneEndpoint") != nil {
			c = setItem(c, "controlPlaneEndpoint", endpoint)
		}
		return c, nil
	})
}
