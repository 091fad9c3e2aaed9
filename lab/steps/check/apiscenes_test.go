package check_test

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/fakemember"
)

// serveWorkingAPI plays an API server whose list of ConfigMaps is stale, and whose controller manager runs on another node.
func serveWorkingAPI(w http.ResponseWriter, r *http.Request) {
	const (
		configMaps = "/api/v1/namespaces/default/configmaps"
		leases     = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/"
		apps       = "/apis/apps/v1/"
		running    = `"spec": {"nodeName": "w1"}, "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}`
	)
	renewal := time.Now().Format(time.RFC3339Nano)
	answer, found := map[string]string{
		configMaps:                         `{"items": [{"metadata": {"name": "color"}, "data": {"value": "red"}}]}`,
		configMaps + "/color":              `{"metadata": {"resourceVersion": "1"}, "data": {"value": "blue"}}`,
		configMaps + "/etcdrill-probe":     `{"metadata": {"resourceVersion": "2"}}`,
		leases + "kube-scheduler":          `{"spec": {"holderIdentity": "m1_1", "renewTime": "` + renewal + `"}}`,
		leases + "kube-controller-manager": `{"spec": {"holderIdentity": "m2_1", "renewTime": "` + renewal + `"}}`,
		leases + "x":                       `{"spec": {"holderIdentity": "` + renewal + `", "renewTime": "` + renewal + `"}}`,
		"/apis":                            `{}`,
		"/api/v1": `{"resources": [{"kind": "ConfigMap", "name": "configmaps", "namespaced": true},
			{"kind": "Pod", "name": "pods"}]}`,
		"/metrics":            "inflight_requests 3\n",
		"/api/v1/secrets":     `{"items": [{}]}`,
		apps + "deployments":  `{"items": [{"spec": {"template": {"metadata": {"labels": {"app": "db"}}}}}]}`,
		apps + "statefulsets": `{}`,
		apps + "daemonsets":   `{}`,
		"/apis/batch/v1/jobs": `{}`,
		"/api/v1/podsapp=bd":  `{}`,
		"/api/v1/podsapp=db":  `{}`,
		"/api/v1/podsapp=web": `{"items": [{` + running + `}, {"metadata": {"deletionTimestamp": "x"}, ` + running + `}]}`,
		"/api/v1/nodes": `{"items": [{"metadata": {"name": "w1"}},
			{"metadata": {"name": "m1"}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}}]}`,
		"/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes": `{"endpoints": [{"addresses": ["192.0.2.1"]}]}`,
	}[r.URL.Path+r.URL.Query().Get("labelSelector")]
	if !found {
		w.WriteHeader(http.StatusNotFound)
	}
	fmt.Fprint(w, answer)
}

// serveBrokenAPI plays an API server that has no ConfigMaps, can't write, and lacks the key of the Secrets.
func serveBrokenAPI(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method != http.MethodGet:
		http.Error(w, `{"message": "database space exceeded"}`, http.StatusInternalServerError)
	case strings.HasSuffix(r.URL.Path, "/secrets"):
		http.Error(w, `{"message": "no matching prefix found"}`, http.StatusInternalServerError)
	case strings.Contains(r.URL.Path, "/configmaps"):
		http.NotFound(w, r)
	default:
		serveWorkingAPI(w, r)
	}
}

func addAPIServer(t *testing.T, m *lab.Node, serve http.HandlerFunc) {
	p, err := newLab(t, serve).Nodes[0].Process(lab.ProgramAPIServer)
	must(t, err)
	m.Host = apiHost{m.Host, p.Node.Host.(apiHost).transport}
	p.Node = m
	m.Others = append(m.Others, p)
}

func showKubernetes(t *testing.T, s *stage) {
	showStatuses(newStatuses("m1", 2))(t, s)
	s.Spec.Kube.VirtualIP = "192.0.2.9"
	s.Nodes[0].Host = &cannedHost{Address: "192.0.2.1", outputs: map[string]string{"ip": "2: eth0 inet 192.0.2.9/24"}}
	s.Held = &lab.Held{}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	(&fakemember.Member{}).Serve(t, listener)
	for _, m := range s.Nodes {
		m.Etcd.ClientURL = "http://" + listener.Addr().String()
	}
	addAPIServer(t, s.Nodes[0], serveWorkingAPI)
	addAPIServer(t, s.Nodes[1], serveBrokenAPI)
	for _, m := range s.Nodes {
		m.Others = append(m.Others, &lab.Process{Node: m, Name: lab.ProgramKeepalived})
	}
	w1 := &lab.Node{Name: "w1", Host: &cannedHost{outputs: map[string]string{"sh": "a RUNNING\nb RUNNING\n"}}}
	w1.Others = []*lab.Process{{Node: w1, Name: lab.ProgramRuntime}}
	s.Others = []*lab.Node{w1}
}

func newKubernetesScene() scene {
	const color = "api-object through=m1 kind=configmap name=color"
	return scene{name: "one broken server", setUp: showKubernetes, pairs: []pair{
		{step: "api", key: "accepted", holds: "true", fails: "false", says: "want refused by all"},
		{step: "api through=m2", key: "accepted", holds: "false", fails: "true", says: "space exceeded"},
		{step: "api through=m2", key: "refused", holds: "true", fails: "false", says: "space exceeded"},
		{step: "api", key: "through", holds: "m1", fails: "m1,m2", says: "space exceeded"},
		{step: "api-value through=m1 is=blue", key: "name", holds: "color", fails: "shape", says: "no such ConfigMap"},
		{step: "api-value through=m1 name=color", key: "is", holds: "blue", fails: "", says: "got blue"},
		{step: "api-value through=m1 name=color", key: "absent", holds: "false", fails: "true", says: "want absent"},
		{step: "api-value through=m2 name=color", key: "absent", holds: "true", fails: "false", says: "no such ConfigMap"},
		{step: "api-value through=m1 name=color is=blue", key: "list", holds: "false", fails: "true", says: "got red"},
		{step: "api-value name=color is=blue", key: "through", holds: "m1", fails: "m1,m2", says: "no such ConfigMap"},
		{step: "api-lease holder=m1", key: "name", holds: "kube-scheduler", fails: "kube-controller-manager", says: "want m1, got m2"},
		{step: "api-lease", key: "holder", holds: "m2", fails: "m1", says: "want m1, got m2"},
		{step: "api-lease", key: "abandoned", holds: "false", fails: "true", says: "want not renewed"},
		{step: "api-lease", key: "name", holds: "kube-system/x", fails: "default/x", says: "404", isError: true},
		{step: "api-lease name=kube-system/x", key: "changed", holds: "true", fails: "false", says: "want still"},
		{step: "api-lease", key: "changed", holds: "false", fails: "true", says: "want another one"},
		{step: "api-object through=m1 name=color", key: "kind", holds: "configmap", fails: "pod", says: "no such object"},
		{step: "api-object through=m1 name=shape absent=true", key: "kind", holds: "configmap", fails: "cofnigmap",
			says: "no kind", isError: true},
		{step: "api-object through=m1 kind=configmap", key: "name", holds: "default/color", fails: "shape", says: "no such object"},
		{step: "api-object kind=configmap name=color", key: "through", holds: "m1", fails: "m1,m2", says: "no such object"},
		{step: color, key: "path", holds: "{.data.value}", fails: ".data.valeu", says: "no such field"},
		{step: color + " path=data.value", key: "is", holds: "blue", fails: "", says: `got "blue"`},
		{step: color + " path=data.value", key: "says", holds: "lu", fails: "red", says: `got "blue"`},
		{step: color, key: "absent", holds: "false", fails: "true", says: "want absent"},
		{step: color + " path=.data.other", key: "absent", holds: "true", fails: "false", says: "no such field"},
		{step: "metric member=m1 name=inflight_requests is=3", key: "process", holds: "kube-apiserver", fails: "etcd", isError: true},
		{step: "api-pods running=0", key: "labels", holds: "app=db", fails: "app=bd", says: "check the spelling", isError: true},
		{step: "api-nodes", key: "member", holds: "m1", fails: "m1,w1", says: "nodes w1: want Ready"},
		{step: "api-nodes member=w1", key: "ready", holds: "false", fails: "true", says: "want Ready"},
		{step: "api-pods running=1", key: "labels", holds: "app=web", fails: "app=db", says: "got 0 running"},
		{step: "api-pods labels=app=web", key: "running", holds: "1", fails: "0", says: "got 1 running"},
		{step: "api-pods labels=app=web running=1", key: "on", holds: "w1", fails: "m1", says: "Running on w1"},
		{step: "api-pods labels=app=web running=1", key: "once", holds: "false", fails: "true", says: "Terminating"},
		{step: "api-pods labels=app=web running=1", key: "ask", holds: "api", fails: "hosts", says: "2 on w1"},
		{step: "api-pods labels=app=web running=2 ask=hosts", key: "on", holds: "w1", fails: "m3",
			says: "none of these nodes", isError: true},
		{step: "api-endpoints", key: "member", holds: "m1", fails: "m1,m2", says: "want m1, m2, got m1"},
		{step: "api-secrets", key: "through", holds: "m1", fails: "m1,m2", says: "no matching prefix"},
		{step: "api-secrets through=m2", key: "unreadable", holds: "true", fails: "false", says: "want readable"},
		{step: "api-secrets through=m1", key: "unreadable", holds: "false", fails: "true", says: "want unreadable"},
		{step: "virtual-ip", key: "holder", holds: "m1", fails: "m2", says: "want m2, got m1"},
		{step: "health member=m1 process=kube-apiserver", key: "path", holds: "readyz", fails: "livez", says: "got 404"},
	}}
}
