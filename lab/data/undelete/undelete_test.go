package undelete_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/data/undelete"
)

func TestMain(m *testing.M) { labtest.Main(m) }

type cluster struct {
	*labtest.Lab
	t *testing.T
}

func up(t *testing.T) cluster {
	t.Parallel()
	return cluster{labtest.Up(t, 1, 0, nil), t}
}

// do returns the revision after the last operation.
func (c cluster) do(ops ...clientv3.Op) (revision int64) {
	c.t.Helper()
	c.Client(c.t, func(ctx context.Context, cli *clientv3.Client) error {
		for _, op := range ops {
			r, err := cli.Txn(ctx).Then(op).Commit()
			if err != nil {
				return err
			}
			revision = r.Header.Revision
		}
		return nil
	})
	return revision
}

func (c cluster) grant() clientv3.LeaseID {
	c.t.Helper()
	lease, err := labtest.Connect(c.t, c.Cluster).Grant(testenv.Within(c.t, 30*time.Second), 600)
	testenv.Must(c.t, err)
	return lease.ID
}

func deleteAll(prefix string) clientv3.Op { return clientv3.OpDelete(prefix, clientv3.WithPrefix()) }

func (c cluster) compact() {
	revision := c.do(clientv3.OpPut("unrelated", "1"), clientv3.OpPut("unrelated", "2"))
	c.Client(c.t, func(ctx context.Context, cli *clientv3.Client) error {
		_, err := cli.Compact(ctx, revision, clientv3.WithCompactPhysical())
		return err
	})
}

func (c cluster) save(label string) {
	if _, _, err := (&backup.SaveSnapshot{Label: label, NoBoot: true}).Do(c.t.Context(), c.Env); err != nil {
		c.t.Fatal(err)
	}
}

// loseWAL leaves the running member without a WAL that can be copied.
func (c cluster) loseWAL() {
	files, _ := filepath.Glob(filepath.Join(c.Nodes[0].Etcd.DataDir, "member", "wal", "*.wal"))
	if len(files) != 1 || os.Remove(files[0]) != nil {
		c.t.Fatalf("can't remove %q", files)
	}
}

type planner interface {
	Plan(context.Context, *lab.Env) (*undelete.Plan, error)
}

// prepare makes the plan of an undelete or a revert.
func (c cluster) prepare(r planner) *undelete.Plan {
	c.t.Helper()
	p, err := r.Plan(c.t.Context(), c.Env)
	if err != nil {
		c.t.Fatalf("%v\n%s", err, c.Notes())
	}
	c.t.Cleanup(func() { _ = p.Close() })
	return p
}

// plan wants these keys or objects, in this order.
func (c cluster) plan(r undelete.Request, want ...string) *undelete.Plan {
	c.t.Helper()
	p := c.prepare(&r)
	var got []string
	for _, k := range p.Keys {
		got = append(got, k.String())
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("it plans %q, want %q\n%+v\n%s", got, want, p, c.Notes())
	}
	return p
}

func (c cluster) code(p *undelete.Plan) string {
	c.t.Helper()
	offer, err := gate.Preview(c.t.Context(), c.Env, p)
	if err != nil {
		c.t.Fatal(err)
	}
	return offer.Code()
}

func (c cluster) apply(p *undelete.Plan) {
	c.t.Helper()
	if err := gate.PassUnasked(c.t.Context(), c.Env, p); err != nil {
		c.t.Fatal(err)
	}
}

func (c cluster) refuses(r undelete.Request, says string) {
	c.t.Helper()
	if _, err := r.Plan(c.t.Context(), c.Env); lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), says) {
		c.t.Errorf("%v, want a failure with %q", err, says)
	}
}

func (c cluster) leavesOut(p *undelete.Plan, name, why string) {
	c.t.Helper()
	if !slices.ContainsFunc(p.LeftOut, func(k undelete.Key) bool { return k.String() == name && strings.Contains(k.Why, why) }) {
		c.t.Errorf("%s is not left out with %q: %+v", name, why, p.LeftOut)
	}
}

//test:needs labs
func TestOnlyTheAccidentIsUndone(t *testing.T) {
	c, shop := up(t), undelete.Request{Prefix: "shop/"}
	c.refuses(shop, "found no deletion")
	c.Put(t, "shop/a", "old", "shop/a", "a\x00\xff", "shop/b", "b", "shop/c", "c", "shop/d", "d", "shop/revoked", "r", "shop2/a", "x")
	c.do(clientv3.OpPut("shop/lock", "held", clientv3.WithLease(c.grant())))
	first := c.do(clientv3.OpDelete("shop/revoked"))
	c.do(deleteAll("shop"), clientv3.OpPut("shop/b", "new"), clientv3.OpPut("shop/temporary", "t"), clientv3.OpDelete("shop/temporary"))
	_, err := shop.Plan(t.Context(), c.Env)
	ambiguous, ok := errors.AsType[*undelete.AmbiguousError](err)
	if !ok || len(ambiguous.Candidates) != 2 || ambiguous.Candidates[1].Prefix != "shop/temporary" {
		t.Fatalf("%v, want the choice between two deletions", err)
	}
	burst := ambiguous.Candidates[0]
	accident := undelete.Request{Prefix: "shop/", Since: fmt.Sprint(burst.From), Until: fmt.Sprint(burst.To)}
	p := c.plan(accident, "shop/a", "shop/c", "shop/d")
	c.leavesOut(p, "shop/b", "another value")
	c.leavesOut(p, "shop/lock", "lease")
	c.Has(t, "shop/a", "")

	c.Put(t, "shop/c", "meanwhile")
	c.apply(p)
	c.leavesOut(p, "shop/c", "in the meantime")
	for key, want := range map[string]string{"shop/a": "a\x00\xff", "shop/b": "new", "shop/c": "meanwhile", "shop/d": "d",
		"shop/revoked": "", "shop/lock": "", "shop2/a": ""} {
		c.Has(t, key, want)
	}
	if p.IsComplete() || !strings.HasSuffix(p.Snapshot, "before-undelete") ||
		!strings.Contains(fmt.Sprint(p.Notes), "2 keys deleted separately") {
		t.Errorf("%+v", p)
	}
	c.plan(accident) // again
	c.do(clientv3.OpDelete("shop/d"))
	c.plan(shop, "shop/d")
	c.plan(undelete.Request{Prefix: "shop/", Since: fmt.Sprint(first)}, "shop/d", "shop/revoked", "shop/temporary")
	c.plan(undelete.Request{All: true, Until: fmt.Sprint(first)}, "shop/revoked")
}

//test:needs labs
func TestMoreThanFitsIntoARequest(t *testing.T) {
	c := up(t)
	var keys []string
	var puts []clientv3.Op
	value := func(i int) string { return strings.Repeat(fmt.Sprint(i%10), 1+i/245*600_000) }
	for i := range 250 {
		keys = append(keys, fmt.Sprintf("k/%03d", i))
		puts = append(puts, clientv3.OpPut(keys[i], value(i)))
	}
	c.do(append(puts, deleteAll("k/"))...)
	c.apply(c.plan(undelete.Request{Prefix: "k/"}, keys...))
	for _, i := range []int{0, 99, 100, 244, 245, 249} {
		c.Has(t, keys[i], value(i))
	}
}

//test:needs labs
func TestAfterCompaction(t *testing.T) {
	c, shop := up(t), undelete.Request{Prefix: "shop/"}
	c.Put(t, "shop/a", "old", "shop/b", "old", "shop/revoked", "old")
	c.compact()
	c.save("last-night")
	c.do(clientv3.OpDelete("shop/revoked"), clientv3.OpPut("shop/a", "new"), clientv3.OpPut("shop/c", "new"), deleteAll("shop/"))
	c.compact()
	c.save("too-late")
	replayed := c.plan(shop, "shop/a", "shop/b", "shop/c")
	if !replayed.IsComplete() || !strings.Contains(replayed.Source, "WAL") {
		t.Errorf("%+v", replayed)
	}

	c.loseWAL()
	alone := c.plan(shop, "shop/a", "shop/b", "shop/revoked")
	if alone.IsComplete() || c.code(alone) == c.code(replayed) || !strings.Contains(fmt.Sprint(alone.Notes), "may have changed") {
		t.Errorf("values of a snapshot pass for the last ones: %+v", alone)
	}
	c.refuses(undelete.Request{Prefix: "shop/", Store: t.TempDir()}, "compacted")
	c.apply(replayed)
	c.Has(t, "shop/a", "new")
}

//test:needs labs
func TestWithoutAnySnapshot(t *testing.T) {
	c := up(t)
	c.do(clientv3.OpPut("shop/a", "1"), clientv3.OpPut("shop/b", "2"), deleteAll("shop/"))
	c.compact()
	if p := c.plan(undelete.Request{Prefix: "shop/"}, "shop/a", "shop/b"); !p.IsComplete() || len(p.Notes) > 0 {
		t.Errorf("%+v", p)
	}
}

// object is a write of an object whose UID is its key. more is added to its metadata.
func object(key, more, spec string) clientv3.Op {
	return clientv3.OpPut("/registry/"+key, fmt.Sprintf(`{"metadata": {"uid": %q%s}, "spec": {%s}}`, key, more, spec))
}

func ownedBy(key string) string { return fmt.Sprintf(`, "ownerReferences": [{"uid": %q}]`, key) }

const (
	terminating = `, "deletionTimestamp": "2026-12-26T12:00:00Z"`
	widgets     = "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com"
)

func (c cluster) remove(keys ...string) {
	for _, key := range keys {
		c.do(clientv3.OpDelete("/registry/" + key))
	}
}

func (c cluster) fillShop() {
	c.do(object("namespaces/kube-system", "", ""), object("namespaces/shop", "", ""), object(widgets, "", ""),
		object("deployments/shop/web", "", ""), object("replicasets/shop/web-1", ownedBy("deployments/shop/web"), ""),
		object("pods/shop/web-1-a", ownedBy("replicasets/shop/web-1"), ""), object("events/shop/e", "", ""),
		object("example.com/widgets/shop/blue", "", ""), object("configmaps/shop/of-blue", ownedBy("example.com/widgets/shop/blue"), ""))
}

//test:needs labs
func TestNamespace(t *testing.T) {
	c, shop := up(t), undelete.Request{Namespace: "shop"}
	c.fillShop()
	sealed := func(key, by string) clientv3.Op {
		return clientv3.OpPut("/registry/secrets/"+key, "k8s:enc:kms:v2:"+by+":xyz")
	}
	c.do(object("configmaps/shop/obsolete", "", ""), object("persistentvolumeclaims/shop/a", "", ""),
		object("persistentvolumeclaims/shop/b", "", ""),
		object("persistentvolumes/a", "", `"claimRef": {"uid": "persistentvolumeclaims/shop/a"}, "persistentVolumeReclaimPolicy": "Retain"`),
		object("persistentvolumes/b", "", `"claimRef": {"uid": "persistentvolumeclaims/shop/b"}, "persistentVolumeReclaimPolicy": "Delete"`),
		object("services/specs/shop/web", "", `"clusterIPs": ["10.0.0.7"]`), object("configmaps/shop2/a", "", ""),
		sealed("shop/good", "now"), sealed("shop/rotated", "old"), sealed("kube-system/other", "now"))
	c.remove("configmaps/shop/obsolete")
	began := c.do(object("namespaces/shop", terminating, ""))
	c.do(object("deployments/shop/web", "", `"taken": "apart"`), object("persistentvolumeclaims/shop/a", terminating, ""),
		sealed("shop/good", "now:terminating"))
	c.remove("pods/shop/web-1-a", "events/shop/e", "deployments/shop/web", "replicasets/shop/web-1", "example.com/widgets/shop/blue",
		"configmaps/shop/of-blue", "configmaps/shop2/a",
		"persistentvolumeclaims/shop/a", "persistentvolumeclaims/shop/b", "persistentvolumes/a", "persistentvolumes/b",
		"services/specs/shop/web", "secrets/shop/good", "secrets/shop/rotated")
	c.refuses(shop, "still terminating")
	c.remove("namespaces/shop", widgets)
	c.do(object("services/specs/bank/web", "", `"clusterIPs": ["10.0.0.7"]`))
	c.leavesOut(c.plan(undelete.Request{Object: "deploy/web"}), "deployments/shop/web", "its namespace is gone")

	want := []string{"customresourcedefinitions.apiextensions.k8s.io/widgets.example.com", "persistentvolumes/a",
		"persistentvolumeclaims/shop/a", "persistentvolumeclaims/shop/b",
		"secrets/shop/good", "deployments/shop/web", "widgets.example.com/shop/blue", "configmaps/shop/of-blue", "replicasets/shop/web-1",
		"namespaces/shop"}
	p := c.plan(shop, want...)
	for _, k := range p.Keys {
		if k.Revision >= began {
			t.Errorf("%s gets its value of revision %d, and the deletion began at %d", k, k.Revision, began)
		}
	}
	for name, why := range map[string]string{"pods/shop/web-1-a": "recreates", "persistentvolumes/b": "storage is gone",
		"services/shop/web": "belongs to services/bank/web", "secrets/shop/rotated": "encryption key"} {
		c.leavesOut(p, name, why)
	}
	if p.IsComplete() || !strings.Contains(fmt.Sprint(p.Notes), "Restart kube-controller-manager") {
		t.Errorf("%+v", p)
	}
	c.plan(undelete.Request{Namespace: "shop", Since: fmt.Sprint(began)}, want...)
}

//test:needs labs
func TestObjectsAndWhatTheyOwn(t *testing.T) {
	c := up(t)
	c.fillShop()
	c.do(object("replicasets/shop/web-0", ownedBy("deployments/shop/web"), ""), object("deployments/bank/web", "", ""))
	c.remove("replicasets/shop/web-0", "deployments/bank/web", "deployments/shop/web", "replicasets/shop/web-1", "pods/shop/web-1-a")
	c.do(object(widgets, terminating, ""))
	c.remove("example.com/widgets/shop/blue", "configmaps/shop/of-blue", widgets)
	c.refuses(undelete.Request{Object: "deploy/web"}, "matches several")
	c.plan(undelete.Request{Object: "deploy/web", Namespace: "shop"}, "deployments/shop/web", "replicasets/shop/web-1")
	c.plan(undelete.Request{Object: "crd/widgets.example.com"}, "customresourcedefinitions.apiextensions.k8s.io/widgets.example.com",
		"widgets.example.com/shop/blue", "configmaps/shop/of-blue")
	c.leavesOut(c.plan(undelete.Request{Prefix: "/registry/example.com/"}), "widgets.example.com/shop/blue", "its CRD is gone")
	c.do(clientv3.OpPut("/registry/deployments/shop/web", `{"metadata": {"uid": "another"}}`))
	c.leavesOut(c.plan(undelete.Request{Object: "rs/web-1"}), "replicasets/shop/web-1", "its owner deployments/shop/web is gone")
}

// The last value of a Namespace is terminating. Written back, it would delete everything again.
//
//test:needs labs
func TestEncryptedNamespace(t *testing.T) {
	c := up(t)
	sealed := func(name, text string) clientv3.Op {
		return clientv3.OpPut("/registry/namespaces/"+name, "k8s:enc:kms:v2:k:"+text)
	}
	good := c.do(sealed("kube-system", ""), object("configmaps/shop/a", "", ""), sealed("shop", "active"))
	c.do(sealed("shop", "terminating"))
	c.remove("configmaps/shop/a", "namespaces/shop")
	c.refuses(undelete.Request{Namespace: "shop"}, "is encrypted")
	c.leavesOut(c.plan(undelete.Request{All: true}), "namespaces/shop", "may be terminating")
	if p := c.plan(undelete.Request{Namespace: "shop", Since: fmt.Sprint(good + 1)}, "configmaps/shop/a",
		"namespaces/shop"); p.Keys[1].Revision != good {
		t.Errorf("the namespace of revision %d, want %d", p.Keys[1].Revision, good)
	}
}

// Half of the deletion is compacted, and so is the Namespace's last good value.
//
//test:needs labs
func TestCompactionDuringTheDeletion(t *testing.T) {
	c := up(t)
	c.do(object("namespaces/shop", "", ""), object("configmaps/shop/a", "", ""), object("configmaps/shop/b", "", ""))
	c.save("last-night")
	c.do(object("namespaces/shop", terminating, ""))
	c.remove("configmaps/shop/a")
	c.compact()
	c.remove("configmaps/shop/b", "namespaces/shop")
	want := []string{"configmaps/shop/a", "configmaps/shop/b", "namespaces/shop"}
	if p := c.plan(undelete.Request{Namespace: "shop"}, want...); !p.IsComplete() {
		t.Errorf("with the WAL: %+v", p)
	}
	c.loseWAL()
	if p := c.plan(undelete.Request{Namespace: "shop"}, want...); p.IsComplete() {
		t.Errorf("without the WAL: %+v", p)
	}
}

// The snapshot has higher revisions than the cluster, as after a rebuild.
//
//test:needs labs
func TestSnapshotOfAnotherCluster(t *testing.T) {
	old := up(t)
	old.Put(t, "shop/a", "1", "shop/b", "2", "shop/c", "3", "shop/c", "4")
	old.save("old")
	files, _ := filepath.Glob(filepath.Join(old.Dir, lab.BackupsDir, "*.db"))
	c, r := cluster{labtest.Up(t, 1, 0, nil), t}, undelete.Request{Prefix: "shop/", Snapshot: files}
	c.Put(t, "shop/b", "new")
	c.refuses(r, "another cluster")
	r.Foreign = true
	p := c.plan(r, "shop/a", "shop/c")
	if c.apply(p); p.IsComplete() {
		t.Errorf("%+v", p)
	}
	c.Has(t, "shop/c", "4")
}

//test:needs labs
func TestKeyThatIsThereAgain(t *testing.T) {
	c := up(t)
	for _, value := range []string{"precious", "default"} {
		r := undelete.Request{Prefix: value}
		c.do(clientv3.OpPut(value, "precious"), deleteAll(value))
		early := c.plan(r, value)
		c.Put(t, value, value)
		late := c.plan(r)
		c.apply(early)
		c.Has(t, value, value)
		if want := value == "precious"; early.IsComplete() != want || late.IsComplete() != want {
			t.Errorf("%s: planned before it came: %+v\nand after: %+v", value, early, late)
		}
	}
}

//test:needs labs
func TestVolumeThatWasDeletedBeforeItsClaim(t *testing.T) {
	c := up(t)
	const claim = "persistentvolumeclaims/shop/a"
	const spec = `"claimRef": {"uid": "` + claim + `"}, "persistentVolumeReclaimPolicy": "Retain"`
	c.do(object("namespaces/shop", "", ""), object(claim, "", ""), object("persistentvolumes/a", "", spec))
	c.do(object("persistentvolumes/a", terminating, spec), object("namespaces/shop", terminating, ""))
	c.remove(claim, "persistentvolumes/a", "namespaces/shop")
	c.plan(undelete.Request{Namespace: "shop"}, "persistentvolumes/a", claim, "namespaces/shop")
}

//test:needs labs
func TestHalfOfTheDeletionLeftNoTrace(t *testing.T) {
	c := up(t)
	c.Put(t, "shop/a", "1", "shop/b", "2", "shop/c", "3")
	c.do(clientv3.OpDelete("shop/a"))
	c.compact()
	last := c.do(clientv3.OpDelete("shop/b"), clientv3.OpDelete("shop/c"))
	c.loseWAL()
	if p := c.plan(undelete.Request{Prefix: "shop/"}, "shop/b", "shop/c"); p.IsComplete() {
		t.Errorf("it is complete without shop/a: %+v", p)
	}
	if p := c.plan(undelete.Request{Prefix: "shop/", Since: fmt.Sprint(last)}, "shop/c"); !p.IsComplete() {
		t.Errorf("%+v", p)
	}
}
