package undelete_test

import (
	"fmt"
	"slices"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/undelete"
)

func (c cluster) planRevert(r undelete.Revert) *undelete.Plan {
	c.t.Helper()
	p, err := r.Plan(c.t.Context(), c.Env)
	if err != nil {
		c.t.Fatalf("%v\n%s", err, c.Notes())
	}
	c.t.Cleanup(func() { _ = p.Close() })
	return p
}

func TestRevertWritesOnlyWhatThePlanHasSeen(t *testing.T) {
	c := up(t)
	c.Put(t, "shop/a", "1", "shop/b", "2", "shop/c", "3", "shop/revoked", "r", "shop/again", "4", "bank", "1")
	shop := undelete.Revert{Prefix: "shop/", To: fmt.Sprint(c.do(clientv3.OpDelete("shop/revoked")))}
	c.do(clientv3.OpDelete("shop/c"), clientv3.OpDelete("shop/again"))
	c.Put(t, "shop/a", "bad", "shop/b", "bad", "shop/new", "n", "shop/again", "bad", "bank", "2")
	c.compact()

	p := c.planRevert(shop)
	c.Put(t, "shop/b", "meanwhile")
	if c.code(p) == c.code(c.planRevert(shop)) {
		t.Error("the code doesn't cover the values that are given up")
	}
	c.apply(p)
	c.leavesOut(p, "shop/b", "changed since the plan")
	for key, want := range map[string]string{"a": "1", "b": "meanwhile", "c": "3", "again": "4", "new": "n", "revoked": ""} {
		c.Has(t, "shop/"+key, want)
	}
	c.Has(t, "bank", "2")

	shop.DeleteNewer = true
	again := c.planRevert(shop)
	c.apply(again)
	c.Has(t, "shop/new", "")
	if p.IsComplete() || !again.IsComplete() {
		t.Errorf("first %+v, then %+v", p, again)
	}

	c.loseWAL()
	if _, err := shop.Plan(t.Context(), c.Env); lab.VerdictOf(err) != lab.Fail {
		t.Errorf("a compacted moment gives %v", err)
	}
}

func TestRevertOfObjectsKeepsIdentitiesAndSecrets(t *testing.T) {
	c := up(t)
	c.fillShop()
	const web = "deployments/shop/web"
	recreated := func(uid, value string) clientv3.Op {
		return clientv3.OpPut("/registry/configmaps/shop/a", fmt.Sprintf(`{"metadata": {"uid": %q}, "data": {"k": %q}}`, uid, value))
	}
	good := c.do(object(web, "", `"replicas": 2`), object("secrets/shop/s", "", `"password": "horse"`), recreated("uid-1", "good"),
		object("persistentvolumeclaims/shop/data", "", ""))
	c.remove("configmaps/shop/a")
	c.do(object(web, "", `"replicas": 0`), object("secrets/shop/s", "", `"password": "battery"`), recreated("uid-2", "bad"),
		object("replicasets/shop/web-1", ownedBy(web), `"replicas": 0`), object("persistentvolumeclaims/shop/data", "", `"volumeName": "a"`))

	p := c.planRevert(undelete.Revert{Namespace: "shop", To: fmt.Sprint(good)})
	var shown []string
	for _, k := range p.Keys {
		shown = append(shown, k.Difference...)
	}
	if want := []string{`data.k: "bad" -> "good"`, "spec.password: (secret)", `spec.replicas: "0" -> "2"`}; !slices.Equal(shown, want) {
		t.Errorf("it shows %q, want %q", shown, want)
	}

	c.do(object(web, "", `"replicas": 0}, "status": {"ready": 0`))
	c.apply(p)
	c.leavesOut(p, "persistentvolumeclaims/shop/data", "kubectl")
	c.Has(t, "/registry/"+web, string(object(web, "", `"replicas": 2`).ValueBytes()))
	c.Has(t, "/registry/configmaps/shop/a", string(recreated("uid-2", "good").ValueBytes()))
}
