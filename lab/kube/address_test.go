package kube

import "testing"

// People are only told of objects in which they can change an address.
func TestIsDerived(t *testing.T) {
	for _, x := range []struct {
		key, kind string
		want      bool
	}{
		{"/registry/configmaps/kube-system/plugin", "ConfigMap", false},
		{"/registry/daemonsets/kube-system/plugin", "DaemonSet", false},
		{"/registry/services/endpoints/default/database", "Endpoints", false},
		{"/registry/configmaps/default/kubernetes", "ConfigMap", false},
		{"/service/pods/leader", "", false},
		{"/registry/pods/kube-system/plugin-x", "Pod", true},
		{"/registry/leases/kube-system/apiserver-x", "Lease", true},
		{"/other/endpointslices/default/kubernetes", "EndpointSlice", true},
		{"/registry/masterleases/10.0.0.1", "Endpoints", true},
	} {
		if got := IsDerived(x.key, []byte(`{"kind": "`+x.kind+`"}`)); got != x.want {
			t.Errorf("%s: %v", x.key, got)
		}
	}
}
