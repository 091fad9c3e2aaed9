package rehearsal_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// guarded has a webhook that API servers ask before they create a ConfigMap, and a Secret.
const guarded = `
apiVersion: v1
kind: Secret
metadata: {name: password, namespace: default}
stringData: {value: %s}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: guard}
webhooks:
- name: guard.example.com
  clientConfig: {url: "https://%s/"}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]
  failurePolicy: Fail
  timeoutSeconds: 2
  sideEffects: None
  admissionReviewVersions: [v1]
`

// The API server of the original asks a webhook. That of the copy has the same webhook in its
// data, and never reaches it.
//
//test:needs kube
func TestKubeCopyCallsNobody(t *testing.T) {
	labtest.NeedsKube(t)
	calls, address := listen(t)
	l := labtest.Up(t, 1, 0, func(s *lab.Spec) { s.Kube.ControlPlanes = 1 })
	ctx := testenv.Within(t, 2*time.Minute)
	const password = "correct-horse-battery"
	if _, err := kube.Apply(ctx, kube.Servers(l.Cluster)[0], fmt.Sprintf(guarded, password, address)); err != nil {
		t.Fatal(err)
	}
	testenv.Until(t, 2*time.Minute, "the webhook to be asked", func(ctx context.Context) error {
		kube.PutConfigMap(ctx, kube.Servers(l.Cluster)[0], fmt.Sprintf("color-%d", time.Now().UnixNano()), "blue")
		if calls.Load() == 0 {
			return fmt.Errorf("no call")
		}
		return nil
	})

	copied, root := copyWithoutSecrets(t, l)
	before := calls.Load()
	testenv.Until(t, 2*time.Minute, "the webhook to be known", func(ctx context.Context) error {
		_, err := kube.PutConfigMap(ctx, kube.Servers(copied)[0], fmt.Sprintf("color-%d", time.Now().UnixNano()), "blue")
		if err == nil || !strings.Contains(err.Error(), "guard.example.com") {
			return fmt.Errorf("want a refusal in the name of the webhook, got %v", err)
		}
		return nil
	})
	if n := calls.Load() - before; n > 0 {
		t.Errorf("the copy called the webhook of the original %d times", n)
	}
	if file := findText(t, root, password); file != "" {
		t.Errorf("%s has a Secret", file)
	}
}

// A copy without Secrets has none of any API server, whatever their prefixes are.
//
//test:needs labs
func TestCopyWithoutSecrets(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	for name, keys := range map[string][]string{
		"several prefixes": {"/registry/secrets/shop/card", "/kubernetes.io/secrets/shop/card", "/tenant-a/secrets/shop/card"},
		"no Secrets":       nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			password := rand.Text() // which the programs of the lab don't have
			l := labtest.Up(t, 1, 0, nil)
			l.Put(t, "/kubernetes.io/configmaps/shop/colors", "blue")
			for _, key := range keys {
				l.Put(t, key, password)
			}
			copied, root := copyWithoutSecrets(t, l)
			got, _, err := etcd.ReadKeys(t.Context(), copied, copied.Nodes[0], 0)
			if _, ok := got["/kubernetes.io/configmaps/shop/colors"]; err != nil || !ok || len(got) != 1 {
				t.Errorf("keys of the copy: %v, %v", got, err)
			}
			if file := findText(t, root, password); file != "" {
				t.Errorf("%s has a Secret", file)
			}
		})
	}
}

// copyWithoutSecrets makes a copy of a lab below a new directory, until the test ends.
func copyWithoutSecrets(t *testing.T, l *labtest.Lab) (copied *lab.Cluster, root string) {
	t.Helper()
	ctx := testenv.Within(t, 2*time.Minute)
	c, err := rehearsal.Take(ctx, l.Env, rehearsal.Options{WithoutSecrets: true})
	testenv.Must(t, err)
	root = t.TempDir()
	d := local.New(local.Options{Root: root, Binary: os.Getenv("ETCDRILL_BINARY")})
	t.Cleanup(func() { testenv.Must(t, d.Down(context.Background(), "copy"), c.Close()) })
	copied, err = c.Driver(d, l.Observe).Up(ctx, "copy", c.Spec)
	testenv.Must(t, err)
	return copied, root
}

// listen counts connections to an address.
func listen(t *testing.T) (*atomic.Int32, string) {
	l := testenv.Listen(t)
	n := &atomic.Int32{}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			n.Add(1)
			c.Close()
		}
	}()
	return n, l.Addr().String()
}

// findText returns a file below a directory that has a text.
func findText(t *testing.T, dir, text string) string {
	found, files := "", 0
	err := filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(file)
		files++
		if bytes.Contains(data, []byte(text)) {
			found = file
		}
		return err
	})
	if err != nil || files == 0 {
		t.Fatalf("read %d files of the copy: %v", files, err)
	}
	return found
}
