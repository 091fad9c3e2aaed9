package statefulset

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"sigs.k8s.io/yaml"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// ruleNode is a fakeNode that records its requests, runs no command, and is described in YAML.
type ruleNode struct {
	*fakeNode
	kubeconfig string
	toolImage  string
	calls      *ruletest.Calls
	logs       [2]string         // of this run and the previous one
	prints     map[string]string // by a part of the command; "" makes it fail
	afterWrite func()            // what else the kubelet does after a change
	said       []string
}

// runPodRules runs a test on a fake clock, which starts at 2000-01-01. That clock only moves while no connection is open.
func runPodRules(t *testing.T, test func(rules *ruletest.Book, newNode func() *ruleNode)) {
	var current atomic.Pointer[ruleNode]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { current.Load().ServeHTTP(w, r) }))
	defer server.Close()
	kubeconfig := writeKubeconfig(t, server, "c")

	transport := http.DefaultTransport
	http.DefaultTransport = directTransport{server.Config.Handler}
	defer func() { http.DefaultTransport = transport }()

	// One of these sleeps until the real time of the last error, which is decades ahead of that clock.
	handlers := utilruntime.ErrorHandlers
	utilruntime.ErrorHandlers = nil
	defer func() { utilruntime.ErrorHandlers = handlers }()

	synctest.Test(t, func(t *testing.T) {
		// If client-go closes a command's connection first, its heartbeat ends only at the next ping. The clock stops with the test.
		t.Cleanup(func() { synctest.Sleep(time.Minute) })
		rules := ruletest.Open(t)
		rules.Mask(` --kubeconfig .*? --context c| Manager:\{.*?Adopt:all\}`, "")
		test(rules, func() *ruleNode {
			n := &ruleNode{fakeNode: newFakeNode(t).withTool(), kubeconfig: kubeconfig, afterWrite: func() {}}
			n.pod.Status.PodIP = "192.0.2.1"
			n.prints = map[string]string{"sha256sum": withChecksum("A=1\x00"), "kill -s": "s", "printf none": "none"}
			current.Store(n)
			return n
		})
	})
}

// directTransport answers without a connection. Only commands need one.
type directTransport struct{ http.Handler }

func (d directTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := httptest.NewRecorder()
	request := httptest.NewRequest(r.Method, r.URL.String(), r.Body)
	request.Header = r.Header
	d.ServeHTTP(answer, request)
	return answer.Result(), nil
}

func withChecksum(text string) string {
	return fmt.Sprintf("%x  -\n%s", sha256.Sum256([]byte(text)), text)
}

// merge takes fields in YAML. "<30s>" stands for the time 30 seconds ago.
func (n *ruleNode) merge(into any, fields string) *ruleNode {
	fields = regexp.MustCompile(`<\w+>`).ReplaceAllStringFunc(fields, func(ago string) string {
		d, err := time.ParseDuration(strings.Trim(ago, "<>"))
		testenv.Must(n.t, err)
		return strconv.Quote(time.Now().Add(-d).UTC().Format(time.RFC3339))
	})
	n.change(func() { testenv.Must(n.t, yaml.UnmarshalStrict([]byte("{"+fields+"}"), into)) })
	return n
}

func (n *ruleNode) withSet(fields string) *ruleNode    { return n.merge(&n.set, fields) }
func (n *ruleNode) withPod(fields string) *ruleNode    { return n.merge(&n.pod, fields) }
func (n *ruleNode) withEtcd(fields string) *ruleNode   { return n.merge(n.etcd(), fields) }
func (n *ruleNode) withStatus(fields string) *ruleNode { return n.merge(n.status(), fields) }

func (n *ruleNode) withObject(name, fields string) *ruleNode {
	n.objects[name] = &map[string]any{}
	return n.merge(n.objects[name], fields)
}

func (n *ruleNode) without(name string) *ruleNode {
	n.objects[name] = http.StatusNotFound
	return n
}

func (n *ruleNode) withoutTool() *ruleNode {
	n.pod.Status.EphemeralContainerStatuses = nil
	return n
}

func (n *ruleNode) printing(command, output string) *ruleNode {
	n.prints[command] = output
	return n
}

func (n *ruleNode) waiting(reason string) *ruleNode {
	n.status().State = waitingFor(reason)
	return n
}

func (n *ruleNode) crashed(restarts int, end string) *ruleNode {
	return n.waiting("CrashLoopBackOff").withStatus(fmt.Sprintf("restartCount: %d, lastState: {terminated: {%s}}", restarts, end))
}

func (n *ruleNode) held() *ruleNode {
	n.setImage("etcd:3" + heldSuffix)
	return n
}

func (n *ruleNode) recording(calls *ruletest.Calls) *ruleNode {
	n.calls = calls
	return n
}

// ask opens the set, and gives its last Pod 20 seconds for a call. It adds what became of the Pod.
func (n *ruleNode) ask(call func(*pod, context.Context) any) string {
	ctx, cancel := context.WithTimeout(n.t.Context(), 20100*time.Millisecond)
	defer cancel()
	n.said = nil
	say := func(text string) { n.said = append(n.said, text) }
	set, err := Open(ctx, Options{Name: "shop/etcd", Kubeconfig: n.kubeconfig, ToolImage: n.toolImage, Say: say})
	if err != nil {
		return ruletest.Show(err)
	}
	result := ruletest.Show(call(set.pods[len(set.pods)-1], ctx))
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) // The API has whole seconds.

	n.Lock()
	defer n.Unlock()
	var added []string
	for _, c := range n.pod.Spec.EphemeralContainers {
		added = append(added, fmt.Sprint(c.Name, " ", c.Image, " ", c.ImagePullPolicy))
	}
	return result + " " + ruletest.Show(struct {
		Held, Deleted bool
		Added, Said   []string
	}{strings.HasSuffix(n.etcd().Image, heldSuffix), n.deleted, added, n.said})
}

func (n *ruleNode) do(call func(*pod, context.Context) error) string {
	return n.ask(func(p *pod, ctx context.Context) any { return call(p, ctx) })
}

func (n *ruleNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := path.Base(r.URL.Path)
	if name == "exec" {
		n.pretendExec(w, r)
		return
	}
	call := strings.Replace(r.Method+" "+name, "POST selfsubjectaccessreviews", "may", 1)
	if r.URL.Query().Has("dryRun") {
		call += " dry"
	}
	if err := n.calls.Add("%s", call); err != nil {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusTeapot)
		fmt.Fprintf(w, `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 418, "message": %q}`, err)
		return
	}
	if name == "log" {
		fmt.Fprint(w, n.logs[strings.Count(r.URL.RawQuery, "previous=true")])
		return
	}
	n.fakeNode.ServeHTTP(w, r)
	if call == "PATCH etcd-0" {
		n.change(n.afterWrite)
	}
}

func (n *ruleNode) pretendExec(w http.ResponseWriter, r *http.Request) {
	command := strings.Join(r.URL.Query()["command"], " ")
	name, output := "", " "
	for part, printed := range n.prints {
		if strings.Contains(command, part) && len(part) > len(name) {
			name, output = part, printed
		}
	}
	failure := n.calls.Add("exec [%s] in %s", name, r.URL.Query().Get("container"))
	serveCommand(w, r, func(stdout io.Writer) error {
		if failure != nil || output == "" {
			return cmp.Or(failure, exec.ErrNotFound)
		}
		_, err := io.WriteString(stdout, output)
		return err
	})
}
