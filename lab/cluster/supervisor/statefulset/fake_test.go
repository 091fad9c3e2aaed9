package statefulset

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/streaming/pkg/httpstream/wsstream"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/holdtest"
	"github.com/etcdrill/etcdrill/lab/kube/kubeapi"
)

// fakeNode is an API with the set shop/etcd of one Pod, a kubelet, admission, and commands that run in a temporary directory.
type fakeNode struct {
	sync.Mutex
	t       *testing.T
	set     apps.StatefulSet
	pod     core.Pod
	denied  []podRight
	outage  *holdtest.Outage
	dataDir string
	objects map[string]any // by the last part of their paths
	admit   func(*core.Container) bool
	start   func(core.Container) core.ContainerState // of an ephemeral container
	deleted bool

	pulledID string // the imageID of ephemeral containers

	isReadOnly bool // any change fails the test
	isSlow     bool // the kubelet acts only after the Pod has been read twice
	lag        int  // the reads until then
}

func isUp() core.ContainerState { return core.ContainerState{Running: &core.ContainerStateRunning{}} }

func waitingFor(reason string) core.ContainerState {
	return core.ContainerState{Waiting: &core.ContainerStateWaiting{Reason: reason}}
}

func newFakeNode(t *testing.T) *fakeNode {
	f := &fakeNode{t: t, dataDir: t.TempDir() + "/data", objects: map[string]any{}, pulledID: "etcd@" + newDigest}
	f.admit = func(*core.Container) bool { return true }
	f.start = func(core.Container) core.ContainerState { return isUp() }

	spec := core.PodSpec{NodeName: "node1", Containers: []core.Container{{Name: "etcd", Image: "etcd:3"}}}
	f.set.ObjectMeta = meta.ObjectMeta{Namespace: "shop", Name: "etcd"}
	f.set.Spec = apps.StatefulSetSpec{Replicas: new(int32(1)), Template: core.PodTemplateSpec{Spec: spec}}
	f.set.Status.UpdateRevision = "first"
	f.pod.ObjectMeta = meta.ObjectMeta{Name: "etcd-0", UID: "a", Generation: 1}
	f.pod.Labels = map[string]string{apps.StatefulSetRevisionLabel: "first"}
	f.pod.Spec = *spec.DeepCopy()
	f.pod.Status = core.PodStatus{ObservedGeneration: 1, ContainerStatuses: []core.ContainerStatus{{Name: "etcd", ContainerID: "1"}}}
	f.status().State = isUp()
	return f
}

func (f *fakeNode) open(name string) (*Set, error) {
	server := httptest.NewServer(f)
	f.t.Cleanup(server.Close)
	return Open(f.t.Context(), Options{Name: name, Kubeconfig: writeKubeconfig(f.t, server, "staging"), Say: func(string) {}})
}

func (f *fakeNode) mustOpen() *Set {
	f.t.Helper()
	s, err := f.open("shop/etcd")
	testenv.Must(f.t, err)
	return s
}

// writeKubeconfig writes it as an editor on Windows does.
func writeKubeconfig(t *testing.T, server *httptest.Server, context string) string {
	const config = "\ufeffcurrent-context: %s\r\ncontexts: [{name: %[1]s, context: {cluster: c, namespace: shop}}]\r\n" +
		"clusters: [{name: c, cluster: {server: '%s/proxy'}}]\r\n"
	return testenv.TempFile(t, "kubeconfig", fmt.Sprintf(config, context, server.URL))
}

func (f *fakeNode) change(do func()) {
	f.Lock()
	defer f.Unlock()
	do()
}

func (f *fakeNode) etcd() *core.Container {
	return &f.pod.Spec.Containers[slices.IndexFunc(f.pod.Spec.Containers, func(c core.Container) bool { return c.Name == "etcd" })]
}

func (f *fakeNode) status() *core.ContainerStatus { return &f.pod.Status.ContainerStatuses[0] }

func (f *fakeNode) runs() (runs bool) {
	f.change(func() { runs = f.status().State.Running != nil && f.etcd().Image == "etcd:3" })
	return runs
}

func (f *fakeNode) withTool() *fakeNode {
	f.pod.Status.EphemeralContainerStatuses = []core.ContainerStatus{{Name: toolPrefix + "0", State: isUp()}}
	return f
}

func (f *fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := path.Base(r.URL.Path)
	isRead := r.Method == http.MethodGet || name == "selfsubjectaccessreviews"
	if f.isReadOnly && !isRead && name != "exec" {
		f.t.Errorf("%s %s leaves a trace", r.Method, r.URL)
	}
	if fate := f.outage.Next(); fate != holdtest.Answered {
		w.WriteHeader(http.StatusServiceUnavailable)
		if fate == holdtest.Refused || name == "exec" {
			return
		}
		w = httptest.NewRecorder()
	}
	code, isCode := f.objects[name].(int)
	switch {
	case isCode:
		w.WriteHeader(code)
	case name == "exec":
		f.serveExec(w, r)
	case f.objects[name] != nil:
		_ = json.NewEncoder(w).Encode(f.objects[name])
	case isRead:
		f.change(func() { f.serveRead(w, r) })
	default:
		f.change(func() { f.serveChange(w, r) })
	}
}

func (f *fakeNode) serveRead(w http.ResponseWriter, r *http.Request) {
	var answer any
	switch r.Method + " " + r.URL.Path {
	case "GET /proxy/apis/apps/v1/namespaces/shop/statefulsets/etcd":
		answer = f.set
	case "GET /proxy/apis/apps/v1/statefulsets":
		answer = apps.StatefulSetList{Items: []apps.StatefulSet{f.set, {Name: "postgres"}}}
	case "GET /proxy/api/v1/namespaces/shop/pods/etcd-0":
		if f.lag--; f.lag == 0 {
			f.pod.Status.ObservedGeneration = f.pod.Generation
			f.pod.Status.ContainerStatuses[0].ContainerID = fmt.Sprint(f.pod.Generation)
		}
		answer = f.pod
	case "POST /proxy/apis/authorization.k8s.io/v1/selfsubjectaccessreviews":
		var review struct {
			Spec struct{ ResourceAttributes kubeapi.Right }
		}
		_ = json.NewDecoder(r.Body).Decode(&review)
		asked := review.Spec.ResourceAttributes
		answer = map[string]any{"status": map[string]bool{"allowed": !slices.Contains(f.denied, podRight{asked.Verb, asked.Subresource})}}
	default:
		http.NotFound(w, r)
		return
	}
	_ = json.NewEncoder(w).Encode(answer)
}

func (f *fakeNode) serveChange(w http.ResponseWriter, r *http.Request) {
	var answer core.Pod
	var refusal *apierrors.StatusError
	switch r.Method {
	case http.MethodDelete:
		f.deleted = true
		f.setImage("etcd:3")
	case http.MethodPatch:
		answer, refusal = f.patch(r)
	default:
		_ = json.NewDecoder(r.Body).Decode(&answer)
		refusal = f.admitAll(answer.Spec.Containers)
	}

	w.Header().Set("Content-Type", "application/json")
	if refusal != nil {
		refusal.ErrStatus.TypeMeta = meta.TypeMeta{APIVersion: "v1", Kind: "Status"}
		w.WriteHeader(int(refusal.ErrStatus.Code))
		_ = json.NewEncoder(w).Encode(refusal.ErrStatus)
		return
	}
	_ = json.NewEncoder(w).Encode(answer)
}

// syncPod is what the kubelet does with a new spec.
func (f *fakeNode) syncPod(spec core.PodSpec) {
	before := f.pod.Spec.EphemeralContainers
	image := f.etcd().Image
	f.pod.Spec = spec
	if f.etcd().Image != image {
		f.setImage(f.etcd().Image)
	}

	statuses := f.pod.Status.EphemeralContainerStatuses
	for _, c := range spec.EphemeralContainers {
		if !slices.ContainsFunc(before, func(old core.EphemeralContainer) bool { return old.Name == c.Name }) {
			state := f.start(core.Container(c.EphemeralContainerCommon))
			statuses = append(statuses, core.ContainerStatus{Name: c.Name, ImageID: f.pulledID, State: state})
		}
	}
	slices.SortFunc(statuses, func(a, b core.ContainerStatus) int { return strings.Compare(a.Name, b.Name) })
	f.pod.Status.EphemeralContainerStatuses = statuses
}

func (f *fakeNode) setImage(image string) {
	f.etcd().Image = image
	f.pod.Generation++
	if f.isSlow {
		f.lag = 2
		return
	}
	f.status().State = waitingFor("InvalidImageName")
	if !strings.HasSuffix(image, heldSuffix) {
		f.status().State = isUp()
		f.status().ContainerID += "1"
	}
}

// serveExec only pretends to send signals and to have a ToolDir, because it shares this machine.
func (f *fakeNode) serveExec(w http.ResponseWriter, r *http.Request) {
	if !wsstream.IsWebSocketRequest(r) {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	serveCommand(w, r, func(stdout io.Writer) error {
		argv := r.URL.Query()["command"]
		if strings.Contains(argv[2], "kill ") || slices.Contains(argv, supervisor.ToolDir) {
			return nil
		}
		command := exec.Command(argv[0], argv[1:]...)
		command.Env = append(os.Environ(), "ETCD_DATA_DIR="+f.dataDir)
		command.Stdout = stdout
		return command.Run()
	})
}

func serveCommand(w http.ResponseWriter, r *http.Request, run func(stdout io.Writer) error) {
	channels := []wsstream.ChannelType{wsstream.IgnoreChannel, wsstream.WriteChannel, wsstream.WriteChannel, wsstream.WriteChannel}
	conn := wsstream.NewConn(map[string]wsstream.ChannelProtocolConfig{"v5.channel.k8s.io": {Binary: true, Channels: channels}})
	_, streams, err := conn.Open(w, r)
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	result := meta.Status{Status: meta.StatusSuccess}
	if err := run(streams[1]); err != nil {
		result = meta.Status{Status: meta.StatusFailure, Message: err.Error()}
	}
	_ = json.NewEncoder(streams[3]).Encode(result)
}

func TestMain(m *testing.M) {
	kubeapi.DiscardLogs()
	labtest.Main(m)
}
