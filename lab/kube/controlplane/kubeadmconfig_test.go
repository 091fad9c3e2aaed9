package controlplane

import (
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

func TestFindChangedEndpoints(t *testing.T) {
	for diff, want := range map[string][]string{
		"": nil,
		"--- old\n+++ new\n@@ -1 +1 @@\n     - --advertise-address=10.0.0.1\n-    - --etcd-servers=https://10.0.0.2:2379\n+    - --etcd-servers=https://127.0.0.1:2379\n": {"https://127.0.0.1:2379"},
		"     - --etcd-servers=https://10.0.0.2:2379\n+    image: kube-apiserver:v1.38.0\n":                                                                               nil,
		"+    - --etcd-servers=https://a:1,https://b:1":                                                                                                                   {"https://a:1", "https://b:1"},
	} {
		if got := findChangedEndpoints(diff); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", diff, got, want)
		}
	}
}

// What kubeadm knows is written in two ways.
func TestEtcdArgs(t *testing.T) {
	for _, config := range []string{
		"etcd:\n  local:\n    extraArgs: {quota-backend-bytes: \"7\"}\n    extraEnvs: [{name: ETCD_SNAPSHOT_COUNT, value: \"9\"}]\n",
		"etcd:\n  local:\n    extraArgs:\n    - {name: quota-backend-bytes, value: \"7\"}\n    extraEnvs: [{name: ETCD_SNAPSHOT_COUNT, value: \"9\"}]\n",
	} {
		got, err := parseEtcdArgs([]byte(config))
		if err != nil || len(got) != 2 || got["quota-backend-bytes"] != "7" || got["ETCD_SNAPSHOT_COUNT"] != "9" {
			t.Errorf("%s: %v, %v", config, got, err)
		}
	}
	if got, err := parseEtcdArgs([]byte("etcd: {external: {endpoints: [x]}}")); err != nil || len(got) > 0 {
		t.Errorf("%v, %v", got, err)
	}
}

// kubeadm has a second list of external members, which must not name those that have left.
func TestHTTPEndpointsOfOldMembers(t *testing.T) {
	for url, stay := range map[string]bool{"https://one:2379": true, "https://two:2379": false} {
		got, err := editYAML([]byte(`etcd: {external: {endpoints: ["https://one:2379"], httpEndpoints: ["https://one:2381"]}}`), func(c yaml.MapSlice) (yaml.MapSlice, error) {
			return useExternalEtcd(c, nil, []string{url}, nil)
		})
		if err != nil || strings.Contains(string(got), "one:2381") != stay {
			t.Errorf("%s: %s, %v", url, got, err)
		}
	}
}
