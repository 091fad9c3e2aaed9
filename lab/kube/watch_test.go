package kube

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// answers is a server that gives one answer for each path: a status and a body.
type answers struct {
	sync.Mutex
	of map[string]string
}

func (a *answers) set(path, answer string) {
	a.Lock()
	defer a.Unlock()
	a.of[path] = answer
}

func (a *answers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.Lock()
	answer, found := a.of[r.URL.Path]
	a.Unlock()
	if !found {
		answer = `404 {"message": "not found"}`
	}
	code, body, _ := strings.Cut(answer, " ")
	var status int
	fmt.Sscan(code, &status)
	w.WriteHeader(status)
	io.WriteString(w, body)
}

// Every change is journaled once, with what fails.
func TestWatch(t *testing.T) {
	a := &answers{of: map[string]string{"/readyz": "200 ok", "/healthz": "200 ok"}}
	s := httptest.NewServer(a)
	defer s.Close()
	m := &lab.Node{Name: "m1", Host: testenv.Host{}}
	m.Others = []*lab.Process{
		{Node: m, Name: lab.ProgramAPIServer, URLs: []string{s.URL}},
		{Node: m, Name: lab.ProgramKubelet, URLs: []string{s.URL}, Alive: "/healthz"},
	}
	seen := make(chan lab.Event, 100)
	journal := lab.NewJournal(nil, time.Now(), func(e lab.Event) { seen <- e })
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); Watch(ctx, &lab.Cluster{Others: []*lab.Node{m}}, journal) }()
	next := func(want ...string) {
		t.Helper()
		missing := map[string]bool{}
		for _, w := range want {
			missing[w] = true
		}
		for range want {
			select {
			case e := <-seen:
				got := strings.TrimSpace(fmt.Sprintf("%s %s %s %s", e.Host, e.Process, e.Text, e.Error))
				if e.Text == lab.StateSilent {
					got = strings.TrimSpace(strings.TrimSuffix(got, e.Error))
				}
				if e.Kind != lab.EventProcess || !missing[got] {
					t.Fatalf("got %+v, want %q", e, want)
				}
				delete(missing, got)
			case <-time.After(20 * time.Second):
				t.Fatalf("no event in time, want %q", want)
			}
		}
	}
	next("m1 kube-apiserver ready", "m1 kubelet ready")
	a.set("/readyz", "500 [+]ping ok\n[-]etcd failed: reason withheld\n[-]informer-sync failed: reason withheld\n")
	next("m1 kube-apiserver not ready etcd, informer-sync")
	a.set("/readyz", "500 [+]ping ok\n[-]etcd failed: reason withheld\n")
	next("m1 kube-apiserver not ready etcd")
	a.set("/readyz", "200 ok")
	next("m1 kube-apiserver ready")
	s.CloseClientConnections()
	s.Close()
	next("m1 kube-apiserver no answer", "m1 kubelet no answer")
	cancel()
	<-done
	if len(seen) > 0 {
		t.Errorf("one more event: %+v", <-seen)
	}
}

func TestWatchLease(t *testing.T) {
	const path = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/" + lab.ProgramScheduler
	a := &answers{of: map[string]string{}}
	s := httptest.NewServer(a)
	defer s.Close()
	c := &lab.Cluster{}
	for i, name := range []string{"m1", "m2"} {
		m := &lab.Node{Name: name, Host: testenv.Host{}}
		leading := httptest.NewServer(&answers{of: map[string]string{"/metrics": fmt.Sprintf("200 other 1\nleader_election_master_status{name=%q} %d\n", lab.ProgramScheduler, i)}})
		defer leading.Close()
		m.Others = []*lab.Process{{Node: m, Name: lab.ProgramAPIServer, URLs: []string{s.URL}}, {Node: m, Name: lab.ProgramScheduler, URLs: []string{leading.URL}}}
		c.Nodes = append(c.Nodes, m)
	}
	c.Nodes[0].Others[0].URLs[0] = "http://127.0.0.1:1" // the other API server is asked
	w := leaseWatch{cluster: c, name: lab.ProgramScheduler, servers: Servers(c)}
	check := func(when, host, state string) {
		t.Helper()
		if e := w.look(t.Context()); e.Name != lab.ProgramScheduler || e.Host != host || e.Text != state {
			t.Errorf("%s: %+v, want %s of %q", when, e, state, host)
		}
	}
	lease := func(holder string, second int) {
		a.set(path, fmt.Sprintf(`200 {"spec": {"holderIdentity": %q, "renewTime": "2026-12-17T10:00:%02d.000001Z"}}`, holder, second))
	}
	check("before there is one", "", lab.StateNotReady)
	lease("m1_1234", 10)
	check("held by a host that is called like its node", "m1", lab.StateReady)
	lease("shared_5678", 11)
	check("held by one of several processes on a host", "m2", lab.StateReady)
	w.renewed = w.renewed.Add(-time.Minute)
	check("abandoned", "m2", lab.StateNotReady)
	a.set(path, `500 {"message": "etcdserver: request timed out"}`)
	check("without etcd", "", lab.StateSilent)
	lease("shared_5678", 12)
	check("renewed a minute ago, unseen", "m2", lab.StateNotReady)
	lease("m1_9999", 13)
	check("taken over", "m1", lab.StateReady)
}

func TestFindRenewal(t *testing.T) {
	now := time.Date(2026, 12, 17, 9, 0, 0, 0, time.UTC) // the holder's clock is an hour ahead
	seen := Lease{Holder: "m1", Renewed: "2026-12-17T10:00:00.000000Z"}
	for name, c := range map[string]struct {
		before, lease Lease
		want          time.Duration // after seen was renewed
	}{
		"the same":         {seen, seen, 0},
		"renewed just now": {seen, Lease{Holder: "m1", Renewed: "2026-12-17T10:00:30.000000Z"}, 30 * time.Second},
		"renewed unseen":   {seen, Lease{Holder: "m1", Renewed: "2026-12-17T10:00:02.000000Z"}, 2 * time.Second},
		"in the future":    {seen, Lease{Holder: "m1", Renewed: "2026-12-17T11:00:00.000000Z"}, 30 * time.Second},
		"another holder":   {seen, Lease{Holder: "m2", Renewed: "2026-12-17T10:00:02.000000Z"}, 30 * time.Second},
		"the first one":    {Lease{}, seen, 30 * time.Second},
	} {
		if got := findRenewal(c.before, c.lease, now.Add(-30*time.Second), now); !got.Equal(now.Add(c.want - 30*time.Second)) {
			t.Errorf("%s: %s", name, got)
		}
	}
}
