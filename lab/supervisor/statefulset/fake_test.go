package statefulset

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/etcdrill/etcdrill/lab/kube/kubeapi"
)

// fakeCluster is an API with the set shop/etcd of one Pod. Its kubelet acts after the Pod has been read twice.
type fakeCluster struct {
	sync.Mutex
	set     apps.StatefulSet
	pod     core.Pod
	denied  []podRight
	lag     int
	handler http.Handler // It takes the requests first, if there is one.
}

func newFakeCluster() *fakeCluster {
	spec := core.PodSpec{NodeName: "node1", Containers: []core.Container{{Name: "etcd", Image: "etcd:3"}}}
	f := &fakeCluster{}
	f.set.ObjectMeta = meta.ObjectMeta{Namespace: "shop", Name: "etcd"}
	f.set.Spec = apps.StatefulSetSpec{Replicas: new(int32(1)), Template: core.PodTemplateSpec{Spec: spec}}
	f.set.Status.UpdateRevision = "first"
	f.pod.ObjectMeta = meta.ObjectMeta{Name: "etcd-0", UID: "a", Generation: 1}
	f.pod.Labels = map[string]string{apps.StatefulSetRevisionLabel: "first"}
	f.pod.Spec = *spec.DeepCopy()
	f.pod.Status = core.PodStatus{ObservedGeneration: 1, ContainerStatuses: []core.ContainerStatus{{Name: "etcd", ContainerID: "1"}}}
	return f
}

func (f *fakeCluster) change(do func()) {
	f.Lock()
	defer f.Unlock()
	do()
}

func (f *fakeCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.Lock()
	defer f.Unlock()
	body, _ := io.ReadAll(r.Body)
	var answer any
	switch r.Method + " " + r.URL.Path {
	case "GET /proxy/apis/apps/v1/namespaces/shop/statefulsets/etcd":
		answer = f.set
	case "GET /proxy/apis/apps/v1/statefulsets":
		answer = apps.StatefulSetList{Items: []apps.StatefulSet{f.set, {ObjectMeta: meta.ObjectMeta{Name: "postgres"}}}}
	case "GET /proxy/api/v1/namespaces/shop/pods/etcd-0":
		if f.lag--; f.lag == 0 {
			f.pod.Status.ObservedGeneration = f.pod.Generation
			f.pod.Status.ContainerStatuses[0].ContainerID = fmt.Sprint(f.pod.Generation)
		}
		answer = f.pod
	case "PATCH /proxy/api/v1/namespaces/shop/pods/etcd-0":
		answer = json.RawMessage(body)
		if r.URL.Query().Has("dryRun") {
			break
		}
		_ = json.Unmarshal(body, &f.pod)
		f.pod.Generation++
		f.lag = 2
	case "POST /proxy/apis/authorization.k8s.io/v1/selfsubjectaccessreviews":
		var review struct {
			Spec struct{ ResourceAttributes kubeapi.Right }
		}
		_ = json.Unmarshal(body, &review)
		asked := review.Spec.ResourceAttributes
		answer = map[string]any{"status": map[string]bool{"allowed": !slices.Contains(f.denied, podRight{asked.Verb, asked.Subresource})}}
	default:
		http.NotFound(w, r)
		return
	}
	_ = json.NewEncoder(w).Encode(answer)
}

func (f *fakeCluster) open(t *testing.T, name string) (*Set, error) {
	t.Helper()
	server := httptest.NewServer(cmp.Or[http.Handler](f.handler, f))
	t.Cleanup(server.Close)
	return Open(t.Context(), Options{Name: name, Kubeconfig: writeKubeconfig(t, server, "staging"), Say: func(string) {}})
}

// writeKubeconfig writes it as an editor on Windows does.
func writeKubeconfig(t *testing.T, server *httptest.Server, context string) string {
	file := filepath.Join(t.TempDir(), "kubeconfig")
	const config = "\ufeffcurrent-context: %s\r\ncontexts: [{name: %[1]s, context: {cluster: c, namespace: shop}}]\r\n" +
		"clusters: [{name: c, cluster: {server: '%s/proxy'}}]\r\n"
	must(t, os.WriteFile(file, fmt.Appendf(nil, config, context, server.URL), 0o600))
	return file
}

func (f *fakeCluster) mustOpen(t *testing.T) *Set {
	t.Helper()
	s, err := f.open(t, "shop/etcd")
	if err != nil {
		t.Fatal(err)
	}
	return s
}
