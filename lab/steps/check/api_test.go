package check_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/steps/check"
)

// apiHost reaches a server in memory, so that a test can run on a fake clock.
type apiHost struct {
	lab.Host
	transport *http.Transport
}

func (h apiHost) Dial(ctx context.Context, address string) (net.Conn, error) {
	if !strings.HasPrefix(address, "example.com:") { // that of httptest
		return h.Host.Dial(ctx, address)
	}
	return h.transport.DialContext(ctx, "tcp", address)
}

// newLab is a lab with an API server that answers as do says, on node m1, and a worker.
func newLab(t *testing.T, do http.HandlerFunc) *lab.Env {
	s := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/readyz") {
			do(w, r)
		}
	}))
	host := apiHost{testenv.Host{Address: "10.0.0.1"}, s.Client().Transport.(*http.Transport)}
	c := &lab.Cluster{Nodes: []*lab.Node{{Name: "m1", Host: host}}}
	c.Others = []*lab.Node{{Name: "w1", Host: testenv.Host{Address: "10.0.0.2"}}}
	for _, m := range c.AllNodes() {
		m.Others = append(m.Others, &lab.Process{Node: m, Name: lab.ProgramKubelet})
	}
	m1 := c.Nodes[0]
	m1.Others = append(m1.Others, &lab.Process{Node: m1, Name: lab.ProgramAPIServer, URLs: []string{s.URL}})
	return &lab.Env{Cluster: c}
}

// A lease that can't be read any more is not abandoned: the check could not look.
func TestLeaseUnread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := 0
		e := newLab(t, func(w http.ResponseWriter, _ *http.Request) {
			if reads++; reads > 1 {
				w.WriteHeader(http.StatusInternalServerError)
				return
			}
			fmt.Fprint(w, `{"spec": {"holderIdentity": "m1", "renewTime": "2026-12-17T12:00:00Z"}}`)
		})
		err := (&check.APILease{Name: "kube-scheduler", Abandoned: true}).Holds(t.Context(), e)
		var f *lab.Failure
		if err == nil || errors.As(err, &f) || !strings.Contains(err.Error(), "could not tell") {
			t.Errorf("a lease that can't be read: %v, want that the check could not tell", err)
		}
	})
}

// Each check holds, fails, or says that it could not look.
func TestAPIObjects(t *testing.T) {
	t.Parallel()
	const (
		lease = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-scheduler"
		nodes = "/api/v1/nodes"
		pods  = "/api/v1/pods"
		slice = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes"
	)
	answers := map[string]string{
		nodes: `{"items": [{"metadata": {"name": "m1"}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}},
			{"metadata": {"name": "w1"}, "status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}]}`,
		pods: `{"items": [
			{"metadata": {"name": "a", "namespace": "default"}, "spec": {"nodeName": "w1"}, "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}},
			{"metadata": {"name": "b", "namespace": "default", "deletionTimestamp": "2026-12-17T12:00:00Z"}, "spec": {"nodeName": "m1"}, "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}},
			{"metadata": {"name": "c", "namespace": "default"}, "status": {"phase": "Pending"}}]}`,
		slice: `{"endpoints": [{"addresses": ["10.0.0.1"]}]}`,
	}
	on := func(names ...string) lab.Selector { return lab.Selector{Text: strings.Join(names, ", "), Names: names} }
	const holds, failed, unknown = "holds", "failed", "could not look"
	for _, c := range []struct {
		check lab.Check
		want  string
		says  string
	}{
		{&check.APINodes{Ready: "true"}, failed, "w1"},
		{&check.APINodes{Ready: "true", Member: on("m1")}, holds, ""},
		{&check.APINodes{Ready: "false", Member: on("w1")}, holds, ""},
		{&check.APINodes{Ready: "false", Member: on("m1")}, failed, "m1"},
		{&check.APINodes{Ready: "false", Member: on("w9")}, unknown, "w9"},
		{&check.APIPods{Labels: "app=web", Running: 1}, holds, ""},
		{&check.APIPods{Labels: "app=web", Running: 1, On: on("w1")}, holds, ""},
		{&check.APIPods{Labels: "app=web", Running: 1, On: on("m1")}, failed, "default/a Running on w1"},
		{&check.APIPods{Labels: "app=web", Running: 1, Once: true}, failed, "default/b Terminating on m1"},
		{&check.APIPods{Labels: "app=web", Running: 2}, failed, "default/c Pending"},
		{&check.APIEndpoints{Member: on("m1")}, holds, ""},
	} {
		for _, broken := range []bool{false, true} {
			e := newLab(t, func(w http.ResponseWriter, r *http.Request) {
				if broken {
					w.WriteHeader(http.StatusInternalServerError)
				}
				fmt.Fprint(w, answers[r.URL.Path])
			})
			if broken {
				c.want, c.says = unknown, "500"
			}
			err := c.check.Holds(t.Context(), e)
			got := holds
			if f := (*lab.Failure)(nil); errors.As(err, &f) {
				got = failed
			} else if err != nil {
				got = unknown
			}
			if got != c.want || err != nil && !strings.Contains(err.Error(), c.says) {
				t.Errorf("%T %+v: %v, want that it %s and says %q", c.check, c.check, err, c.want, c.says)
			}
		}
	}
	e := newLab(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"endpoints": [{"addresses": ["10.0.0.9"]}]}`)
	})
	if err := (&check.APIEndpoints{Member: on("m1")}).Holds(t.Context(), e); err == nil || !strings.Contains(err.Error(), "want m1, got 10.0.0.9") {
		t.Errorf("another address is an endpoint: %v", err)
	}
	renewals := 0
	e = newLab(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != lease {
			w.WriteHeader(http.StatusNotFound)
		}
		renewals++
		fmt.Fprintf(w, `{"spec": {"holderIdentity": "m1_1234", "renewTime": "2026-12-17T12:00:%02dZ"}}`, renewals)
	})
	if err := (&check.APILease{Name: lab.ProgramScheduler, Holder: on("m1")}).Holds(t.Context(), e); err != nil {
		t.Errorf("m1 holds the lease: %v", err)
	}
	if err := (&check.APILease{Name: lab.ProgramScheduler, Holder: on("w1")}).Holds(t.Context(), e); err == nil || !strings.Contains(err.Error(), "want w1, got m1") {
		t.Errorf("m1 holds the lease, and not w1: %v", err)
	}
}
