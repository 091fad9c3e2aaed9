package statefulset

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"path"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

const (
	shopPath = "/api/v1/namespaces/shop"
	podPath  = shopPath + "/pods/etcd-0"
	setsPath = "/apis/apps/v1/namespaces/shop/statefulsets"
)

//test:needs kube
func TestVisitsOnARealAPIServer(t *testing.T) {
	labtest.NeedsKube(t)
	server := kube.Servers(labtest.Up(t, 1, 0, func(s *lab.Spec) { s.Kube.ControlPlanes = 1 }).Cluster)[0]
	api := realAPI{server: server}
	testenv.Must(t,
		api.send(http.MethodPost, "/api/v1/namespaces", core.Namespace{Name: "shop"}),
		api.send(http.MethodPost, shopPath+"/serviceaccounts", core.ServiceAccount{Name: "default"}))

	for _, v := range listVisits() {
		t.Run(v.name, func(t *testing.T) {
			api := realAPI{server: server, node: newFakeNode(t)}
			v.prepare(api.node)
			t.Cleanup(func() {
				testenv.Must(t, api.deletePod(), api.send(http.MethodDelete, setsPath+"/etcd", meta.DeleteOptions{}))
			})
			testenv.Must(t, api.createSet(), api.createPod())
			v.run(visitedPod{fakeNode: api.node, api: api})
		})
	}
}

// realAPI passes requests on to a kube-apiserver. The fakeNode is only the kubelet: it runs commands, and reports the Pod's status.
type realAPI struct {
	server *lab.Process
	node   *fakeNode
}

func (a realAPI) send(method, uri string, object any) error {
	body, err := json.Marshal(object)
	if err == nil {
		_, err = kube.Request(context.Background(), a.server, method, uri, "application/json", string(body))
	}
	return err
}

func (a realAPI) createSet() error {
	set := a.node.set
	set.Spec.Template.Labels = map[string]string{"app": "etcd"}
	set.Spec.Selector = &meta.LabelSelector{MatchLabels: set.Spec.Template.Labels}
	return errors.Join(a.send(http.MethodPost, setsPath, set), a.send(http.MethodPut, setsPath+"/etcd/status", set))
}

func (a realAPI) createPod() error {
	object := core.Pod{Name: "etcd-0", Labels: a.node.pod.Labels, Spec: a.node.set.Spec.Template.Spec}
	object.Spec.Containers = a.node.pod.Spec.Containers
	return errors.Join(a.send(http.MethodPost, shopPath+"/pods", object), a.syncPod())
}

func (a realAPI) deletePod() error {
	return a.send(http.MethodDelete, podPath, meta.NewDeleteOptions(0))
}

func (a realAPI) replacePod() {
	a.node.Lock()
	defer a.node.Unlock()
	a.node.etcd().VolumeMounts = nil // Admission adds the token again.
	testenv.Must(a.node.t, a.deletePod(), a.createPod())
}

func (a realAPI) syncPod() error {
	var stored core.Pod
	if err := kube.GetObject(context.Background(), a.server, podPath, &stored); err != nil {
		return err
	}
	a.node.syncPod(stored.Spec)
	a.node.pod.ObjectMeta = stored.ObjectMeta
	a.node.pod.ResourceVersion = "" // Its own reports change that.
	return nil
}

func (a realAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if path.Base(r.URL.Path) == "exec" {
		a.node.serveExec(w, r)
		return
	}
	a.node.Lock()
	defer a.node.Unlock()
	body, unread := io.ReadAll(r.Body)
	unreported := a.send(http.MethodPut, podPath+"/status", a.node.pod)
	uri := strings.TrimPrefix(r.URL.RequestURI(), "/proxy")
	code, answer, unsent := a.server.Send(context.Background(), r.Method, uri, r.Header.Get("Content-Type"), string(body))
	if err := errors.Join(unread, unreported, unsent, a.syncPod()); err != nil {
		a.node.t.Errorf("%s %s: %v", r.Method, uri, err)
		code = http.StatusTeapot // It is not retried.
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = io.WriteString(w, answer)
}
