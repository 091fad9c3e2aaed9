package kind_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/kind"
	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// newSpec is the spec of a lab with control planes and workers.
func newSpec(members, workers int) lab.Spec {
	var s lab.Spec
	drill.Defaults(&s)
	s.Members = members
	if workers > 0 {
		s.Kube.ControlPlanes, s.Kube.Workers = members, workers
	}
	return s
}

// Without an engine nothing is possible, for one reason.
func TestNoEngine(t *testing.T) {
	t.Setenv("DOCKER_HOST", "unix://"+filepath.Join(t.TempDir(), "none"))
	d := kind.New(kind.Options{Root: t.TempDir()})
	if lacks := d.Capabilities(t.Context()).Lacks(nil); len(lacks) != 1 || !strings.Contains(lacks[0], "no container engine") {
		t.Errorf("lacks %q", lacks)
	}
	if _, err := d.Up(t.Context(), "x", newSpec(1, 0)); err == nil || !strings.Contains(err.Error(), "no container engine") {
		t.Errorf("up without an engine: %v", err)
	}
}

// TestKind makes a cluster, breaks and heals it, adopts it a second time as a cluster of
// the user, and removes it.
//
//test:needs kind
func TestKind(t *testing.T) {
	if !testenv.Requires(kind.Name) {
		t.Skip("make test-kind runs it")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	root := t.TempDir()
	options := kind.Options{Root: root, Binary: os.Getenv("ETCDRILL_BINARY"), Config: os.Getenv("ETCDRILL_KIND_CONFIG"), Say: func(what string) { t.Log(what) }}
	d, other := kind.New(options), kind.New(options)
	id := "k" + strconv.Itoa(os.Getpid()) // an interrupted test leaves its cluster in the engine
	t.Cleanup(func() {
		testenv.Must(t, d.Down(context.WithoutCancel(ctx), id))
		left, err := other.ListLabs(context.WithoutCancel(ctx))
		if err != nil || slices.ContainsFunc(left, func(l lab.FoundLab) bool { return l.ID == id || l.ID == "look" }) {
			t.Errorf("left: %v, %v", left, err)
		}
	})
	made, err := d.Up(ctx, id, newSpec(1, 1))
	testenv.Must(t, err)
	c, err := other.Open(ctx, id)
	testenv.Must(t, err)
	if names := c.Names(); !slices.Equal(names, []string{"m1", "w1"}) || len(made.Found) != 2 {
		t.Fatalf("nodes %q, found %q", names, made.Found)
	}
	server := kube.Servers(c)[0]
	nodes, err := kube.ListNodes(ctx, c, server)
	if testenv.Must(t, err); len(nodes) != 2 || !nodes["m1"] || !nodes["w1"] {
		t.Errorf("Kubernetes has the nodes %v", nodes)
	}

	// What is stopped stays away, though the kubelet restarts it, and comes back.
	for _, p := range []*lab.Process{c.Nodes[0].EtcdProcess(), server} {
		before, err := p.State(ctx)
		testenv.Must(t, err)
		testenv.Must(t, p.Stop(ctx))
		if st, err := p.State(ctx); err != nil || st.Running || !before.Running || st.Restarts != "the kubelet" {
			t.Errorf("%s: %+v, %v; before it was stopped %+v", p, st, err, before)
		}
		testenv.Must(t, p.Start(ctx))
		testenv.Must(t, kube.WaitReady(ctx, server))
	}
	if log, err := server.Log(ctx, 1000); err != nil || len(log) == 0 {
		t.Errorf("log of the API server: %q, %v", log, err)
	}

	// The same cluster, as one that the user has.
	spec := newSpec(1, 0)
	spec.Adopt = &lab.Adopt{Name: kind.ClusterName(id), Unit: "etcd"}
	theirs, err := other.Up(ctx, "look", spec)
	testenv.Must(t, err)
	testenv.Must(t, etcd.Serves(ctx, theirs))
	if err := theirs.Nodes[0].Etcd.Stop(ctx); err == nil {
		t.Error("a cluster that was adopted read-only was changed")
	}
	testenv.Must(t, other.Down(ctx, "look"))
	testenv.Must(t, kube.WaitReady(ctx, server))
}
