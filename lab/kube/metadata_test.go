package kube

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// stored is an object as kube-apiserver 1.37 wrote it to etcd.
func stored(t *testing.T, name string) []byte {
	t.Helper()
	return testenv.ReadFile(t, "testdata/"+name+".pb")
}

func TestParseStoredObjects(t *testing.T) {
	marked, renewed := time.Date(2026, 12, 26, 15, 47, 53, 0, time.UTC), time.Date(2026, 12, 26, 14, 5, 6, 123456000, time.UTC)
	both := func(name, json string) [][]byte { return [][]byte{stored(t, name), []byte(json)} }
	for _, data := range both("service", `{"metadata": {"uid": "a4cb2559-d8fd-437b-b903-7cacb51bd94a",
		"deletionTimestamp": "2026-12-26T15:47:53Z",
		"ownerReferences": [{"uid": "owner-1"}],
		"finalizers": ["a"]},
		"spec": {"clusterIPs": ["10.96.192.98"], "ports": [{"nodePort": 30080}, {"port": 1}]}}`) {
		want := Meta{UID: "a4cb2559-d8fd-437b-b903-7cacb51bd94a", Owners: []string{"owner-1"}, Marked: marked, HasFinalizers: true}
		if got := ParseMeta(data); !reflect.DeepEqual(got, want) {
			t.Errorf("%+v, want %+v", got, want)
		}
		if got := ParseAllocations(data); fmt.Sprint(got) != "[cluster IP 10.96.192.98 node port 30080]" {
			t.Errorf("it has %q", got)
		}
	}
	for _, data := range both("pod", `{"metadata": {"deletionTimestamp": "2026-12-26T15:48:23Z", "deletionGracePeriodSeconds": 30}}`) {
		if got := ParseMeta(data).Marked; !got.Equal(marked) {
			t.Errorf("a Pod with a grace period was marked at %s", got)
		}
	}
	for _, data := range both("volume", `{"metadata": {"deletionTimestamp": null}, "spec": {"claimRef": {"uid": "claim-1"}, "persistentVolumeReclaimPolicy": "Retain"}}`) {
		if claim, policy := ParseVolume(data); claim != "claim-1" || policy != "Retain" || !ParseMeta(data).Marked.IsZero() {
			t.Errorf("claim %q, policy %q, %+v", claim, policy, ParseMeta(data))
		}
	}
	for _, data := range both("lease", `{"spec": {"renewTime": "2026-12-26T14:05:06.123456Z"}}`) {
		if got := ParseRenewal(data); !got.Equal(renewed) {
			t.Errorf("renewed at %s", got)
		}
	}
}

// Damage never makes a parser panic, and a truncated object never gets another UID.
func TestParseDamagedObjects(t *testing.T) {
	seed := testenv.Seed()
	r := rand.New(rand.NewPCG(seed, 1))
	for _, name := range []string{"service", "pod", "volume", "lease"} {
		whole := stored(t, name)
		for range 2000 {
			data := slices.Clone(whole[:1+r.IntN(len(whole))])
			if uid := ParseMeta(data).UID; uid != "" && uid != ParseMeta(whole).UID {
				t.Fatalf("seed %d: %d bytes of %s have the UID %q", seed, len(data), name, uid)
			}
			for range 3 {
				data[r.IntN(len(data))] = byte(r.Uint32())
			}
			ParseMeta(data)
			ParseRenewal(data)
			ParseVolume(data)
			ParseAllocations(data)
			Update(Name{Resource: "services"}, data, whole)
			Update(Name{Resource: "services"}, whole, data)
			ParseKey("/registry/" + string(data))
		}
	}
}

func TestNamesOfKeys(t *testing.T) {
	for _, c := range []struct{ key, name, path, matches, misses string }{
		{"/registry/deployments/shop/web", "deployments/shop/web", "/api/v1/namespaces/shop/deployments/web", "Deployment.apps/web", "deploy/bank/web"},
		{"/registry/services/specs/shop/web", "services/shop/web", "/api/v1/namespaces/shop/services/web", "svc/shop/web", "services.serving.knative.dev/web"},
		{"/registry/services/endpoints/shop/web", "endpoints/shop/web", "/api/v1/namespaces/shop/endpoints/web", "ep/web", "svc/web"},
		{"/kubernetes.io/ingress/shop/web", "ingress/shop/web", "/api/v1/namespaces/shop/ingresses/web", "ingress/web", "ingress/we"},
		{"/registry/minions/w1", "minions/w1", "/api/v1/nodes/w1", "node/w1", "ns/w1"},
		{"/registry/example.com/policies/shop/p", "policies.example.com/shop/p", "/api/v1/namespaces/shop/policies/p", "policy.example.com/p", "policy.example.org/p"},
	} {
		n := ParseKey(c.key)
		matches, _ := ParsePattern(c.matches, "")
		misses, ok := ParsePattern(c.misses, "")
		if n.String() != c.name || n.Path("v1") != c.path || !matches.Matches(n) || !ok || misses.Matches(n) {
			t.Errorf("%s is %s at %s; %s matches: %t; %s matches: %t", c.key, n, n.Path("v1"), c.matches, matches.Matches(n), c.misses, misses.Matches(n))
		}
	}
	for _, key := range []string{"", "shop/a/b", "/registry/health", "/registry2/pods/a/b"} {
		if n := ParseKey(key); n != (Name{}) {
			t.Errorf("%q is the object %s", key, n)
		}
	}
	for _, text := range []string{"web", "/web", "deploy/", "deploy//web", "deploy/bank/web", "a/b/c/d"} {
		if _, ok := ParsePattern(text, "shop"); ok {
			t.Errorf("%q in namespace shop is accepted", text)
		}
	}
}
