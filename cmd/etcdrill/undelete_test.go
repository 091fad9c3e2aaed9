package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/root"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// On somebody's cluster, with authentication, only the code of the plan confirms.
//
//test:needs labs
func TestUndeleteThroughEndpoints(t *testing.T) {
	testenv.SkipIfQuick(t)
	isolateEtcdctl(t)
	c := startHidden(t)
	c.open()
	for name, value := range map[string]string{"CACERT": c.cert, "CERT": c.cert, "KEY": c.key, "USER": "root", "PASSWORD": endpointPassword} {
		t.Setenv("ETCDCTL_"+name, value)
	}
	for _, op := range []clientv3.Op{clientv3.OpPut("shop/a", "1"), clientv3.OpPut("shop/b", "2"), clientv3.OpPut("shop/c", "3"), clientv3.OpDelete("shop/", clientv3.WithPrefix())} {
		_, err := c.client.Do(inTime(t), op)
		failOn(t, err)
	}
	at := " --endpoints " + c.addrs[0]
	runExpecting(t, 0, "history"+at, "revision 6: 3 keys under shop/ deleted", "etcdrill undelete --prefix shop/ --since 6 --until 6 --endpoints")
	confirming := func() string {
		var said bytes.Buffer
		code := root.Run(strings.Fields("undelete --prefix shop/ --yes"+at), &said, &said)
		found := regexp.MustCompile(`etcdrill (undelete .* --confirm \w+)`).FindStringSubmatch(said.String())
		if code != exit.Usage || found == nil {
			t.Fatalf("--yes: exit %d: %s", code, &said)
		}
		return found[1]
	}
	outdated := confirming()
	_, err := c.client.Put(inTime(t), "shop/b", "new")
	failOn(t, err)
	runExpecting(t, exit.Usage, outdated, "is not the code of this plan")
	runExpecting(t, exit.Unknown, confirming(), "2 keys came back", "exists with another value")
	r, err := c.client.Get(inTime(t), "shop/", clientv3.WithPrefix())
	failOn(t, err)
	if len(r.Kvs) != 3 || string(r.Kvs[0].Value)+string(r.Kvs[1].Value)+string(r.Kvs[2].Value) != "1new3" {
		t.Errorf("the keys are %v", r.Kvs)
	}

	// Each of these commands prints the next one.
	_, err = c.client.Put(inTime(t), "shop/a", "bad")
	failOn(t, err)
	t.Setenv("ETCDCTL_CACERT", "")
	line := "history --insecure-skip-tls-verify" + at
	for range 2 {
		var said bytes.Buffer
		root.Run(strings.Fields(line), &said, &said)
		if line = regexp.MustCompile(`revert --prefix .*`).FindString(said.String()); line == "" {
			t.Fatalf("no command in: %s", &said)
		}
	}
	runExpecting(t, 0, line, "Reverted 1 key")
}

// Each etcd version gives the last values: from its history, and after a compaction from its WAL.
//
//test:needs old-etcds
func TestUndeleteOnReleases(t *testing.T) {
	releases := listReleases(t)
	t.Parallel()
	for _, release := range releases {
		t.Run(release, func(t *testing.T) {
			b := here(t)
			t.Cleanup(func() { removeLabs(t, b.home()) })
			b.expect(t, 0, "", "up", "--members", "1", "--etcd", museum(release))
			for _, line := range []string{"do put shop/a old", "do put shop/b old", "snapshot save --no-boot", "do put shop/a new", "do delete shop/ --prefix",
				"undelete --prefix shop/ --yes", "check value shop/a --is new", "do put shop/b newer", "do delete shop/ --prefix", "do put other x", "do compact --physical",
				"undelete --prefix shop/ --yes", "check value shop/b --is newer"} {
				b.expect(t, 0, "", strings.Fields(line)...)
			}
		})
	}
}

const shopManifest = `
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: Secret, metadata: {name: password, namespace: shop}, stringData: {value: old}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {type: NodePort, selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteOnce],
  persistentVolumeReclaimPolicy: Retain, hostPath: {path: /var/lib/shop}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: shop}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop}, spec: {replicas: 2, selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {terminationGracePeriodSeconds: 1,
    volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: password, secret: {secretName: password}}],
    containers: [{name: pause, image: "` + kube.PauseImage + `", volumeMounts: [{name: data, mountPath: /data}, {name: password, mountPath: /password}]}]}}}}
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: widgets.example.com}, spec: {group: example.com, scope: Namespaced,
  names: {kind: Widget, plural: widgets}, versions: [{name: v1, served: true, storage: true,
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
`

// A namespace and a CRD are deleted, other things change, and the history is compacted. ETCDRILL_STAY says for how
// long the objects must then stay.
//
//test:needs kube:all
func TestUndeleteOnKubeadm(t *testing.T) {
	stay, err := time.ParseDuration(os.Getenv("ETCDRILL_STAY"))
	if err != nil {
		t.Skip("make test-kube ALL=1 runs it")
	}
	b := elsewhere(t, "docker")
	t.Cleanup(func() { b.expect(t, 0, "", "down", ownName("undelete")) })
	b.expect(t, 0, "", "up", ownName("undelete"), "--members", "1", "--control-planes", "1", "--workers", "1", "--encrypt",
		"--api-flags", "storage-media-type=application/vnd.kubernetes.protobuf") // as outside of labs
	try := func(script string) (string, error) {
		var said bytes.Buffer
		cmd := b.command("exec", "m1", "--", "sh", "-ec", "export KUBECONFIG=/etc/kubernetes/admin.conf\n"+script)
		cmd.Stderr = &said
		out, err := cmd.Output()
		if err != nil {
			err = errors.Join(err, errors.New(said.String()))
		}
		return strings.TrimSpace(string(out)), err
	}
	run := func(script string) string {
		t.Helper()
		out, err := try(script)
		failOn(t, err)
		return out
	}
	await := func(script, want string) {
		t.Helper()
		testenv.Until(t, 5*time.Minute, script, func(context.Context) error {
			if got, err := try(script); err != nil || got != want {
				return errors.Join(err, fmt.Errorf("got %q, want %q", got, want))
			}
			return nil
		})
	}
	change := func(args ...string) {
		t.Helper()
		out := b.must(t, append(args, "--yes")...)
		t.Logf("it has printed:\n%s", out)
	}
	const (
		objects = `kubectl -n shop get ns/shop crd/widgets.example.com pv/disk -o custom-columns=:.kind,:.metadata.name,:.metadata.uid,:.status.phase --no-headers
kubectl -n shop get deploy,rs,svc,secret,pvc,cm,sa,widgets -o custom-columns=:.kind,:.metadata.name,:.metadata.uid,:.spec.clusterIP,:.data.value,:.status.phase --no-headers`
		running = `kubectl -n shop get pods --no-headers | grep -c '1/1 *Running'`
	)
	run("kubectl apply -f - <<'END'" + shopManifest + "END\nkubectl -n shop create configmap obsolete; kubectl create configmap bank --from-literal value=old")
	await(running, "2")
	b.expect(t, 0, "", "snapshot", "save", "--label", "last-night", "--no-boot")
	run(`echo '{"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "blue", "namespace": "shop"}}' | kubectl create -f -
kubectl create -f - <<END
{apiVersion: v1, kind: ConfigMap, metadata: {name: of-blue, namespace: shop,
  ownerReferences: [{apiVersion: example.com/v1, kind: Widget, name: blue, uid: "$(kubectl -n shop get widget blue -o jsonpath={.metadata.uid})"}]}}
END
kubectl -n shop patch secret password -p '{"stringData": {"value": "new"}}'
kubectl -n shop delete configmap obsolete`)
	before := run(objects)
	b.expect(t, 0, "k8s:enc:", "do", "get", "/registry/secrets/shop/password")

	run("kubectl delete ns shop; kubectl delete crd widgets.example.com; kubectl patch configmap bank -p '{\"data\": {\"value\": \"new\"}}'; kubectl create ns later")
	b.expect(t, 0, "", "do", "compact", "--physical")
	b.expect(t, 0, "of namespace shop deleted by apiserver-etcd-client at about", "history", "-n", "shop")
	change("undelete", "--namespace", "shop")
	await(running, "2")
	await(objects, before)
	time.Sleep(stay) // an object that is deleted meanwhile never gets its UID back
	await(running, "2")
	await(objects, before)
	t.Logf("after %s:\n%s", stay, run(objects+"\nkubectl -n shop get pods"))
	if got := strings.Fields(run("kubectl get cm bank -o jsonpath='{.data.value} '; kubectl get ns later -o name")); !slices.Equal(got, []string{"new", "namespace/later"}) {
		t.Errorf("the other changes are now %q", got)
	}

	// The garbage collector has just seen these owners go.
	run("kubectl -n shop delete deploy web; kubectl delete crd widgets.example.com")
	await("kubectl -n shop get rs,pods,cm -o name", "configmap/kube-root-ca.crt")
	change("undelete", "deploy/web")
	change("undelete", "crd/widgets.example.com")
	await(running, "2")
	await(objects, before)

	// A bad apply, undone by the command that history prints.
	const settings = `kubectl -n shop get deploy/web cm/of-blue secret/password -o custom-columns=:.spec.replicas,:..image,:.data --no-headers`
	good := run(settings)
	run(`kubectl -n shop get deploy/web -o yaml | sed 's/replicas: 2/replicas: 3/; s/image: .*/image: localhost\/wrong/' >/tmp/bad.yaml
kubectl -n shop apply -f /tmp/bad.yaml -f - <<END
# two more
{apiVersion: v1, kind: List, items: [{apiVersion: v1, kind: ConfigMap, metadata: {name: of-blue}, data: {value: bad}},
 {apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {value: bad}}]}
END`)
	await(running, "3")
	b.expect(t, 0, "", "do", "compact", "--physical")
	said, err := b.command("history", "-n", "shop").Output()
	failOn(t, err)
	change(strings.Fields(regexp.MustCompile(`revert .*`).FindString(string(said)))...)
	time.Sleep(stay)
	await(settings, good)
	await("kubectl -n shop get pods --no-headers | wc -l", "2")
	await(running, "2")

	b.expect(t, 0, "", "snapshot", "export", "last-night", "old.db")
	b.expect(t, 0, "replicas: 2", "snapshot", "get", "old.db", "deploy/web", "--driver", "local")
	b.expect(t, exit.Fail, "is encrypted", "snapshot", "get", "old.db", "secret/password")
}
