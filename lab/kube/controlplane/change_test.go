package controlplane

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
)

func TestChangeArgs(t *testing.T) {
	args := []string{"kube-apiserver", "--a=1", "--ab=2", "--c", "plain"}
	for _, x := range []struct {
		flags map[string]string
		want  string
	}{
		{map[string]string{"a": "3", "new": "4"}, "kube-apiserver --a=3 --ab=2 --c plain --new=4"},
		{map[string]string{"c": "", "plain": "5"}, "kube-apiserver --a=1 --ab=2 --plain=5"},
	} {
		if got := strings.Join(changeArgs(args, x.flags), " "); got != x.want {
			t.Errorf("%v: got %s, want %s", x.flags, got, x.want)
		}
	}
}

// All else of a manifest stays as it is, in its order.
func TestChangeManifest(t *testing.T) {
	const manifest = `apiVersion: v1
kind: Pod
metadata:
  name: kube-apiserver
spec:
  containers:
  - command:
    - kube-apiserver
    - --profiling=true
    image: a
  hostNetwork: true
`
	got, err := ChangeManifest([]byte(manifest), map[string]string{"profiling": "false"})
	if want := strings.Replace(manifest, "true", "false", 1); err != nil || string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
	for _, bad := range []string{"kind: [", "kind: Pod"} {
		if _, err := ChangeManifest([]byte(bad), nil); err == nil {
			t.Errorf("%q was taken", bad)
		}
	}
}

// Each runtime counts for its node, and one that doesn't answer is no zero.
func TestCountPods(t *testing.T) {
	c := &lab.Cluster{}
	for name, text := range map[string]string{"w1": "a 10 RUNNING\nb 11 RUNNING\n", "w2": ""} {
		m := &lab.Node{Name: name, Host: &ruletest.Host{Prints: map[string]string{"ctr": text}}}
		m.Others = []*lab.Process{{Node: m, Name: lab.ProgramRuntime}}
		c.Others = append(c.Others, m)
	}
	if got, err := kube.CountPods(t.Context(), c, nil, "app=web"); err != nil || got["w1"] != 2 || got["w2"] != 0 || len(got) != 2 {
		t.Errorf("got %v, %v, want two on w1", got, err)
	}
	if got, err := kube.CountPods(t.Context(), c, []string{"w2"}, "app=web"); err != nil || len(got) != 1 {
		t.Errorf("got %v, %v, want w2 alone", got, err)
	}
	c.Others[0].Host = &ruletest.Host{Broken: errors.New("no answer")}
	if got, err := kube.CountPods(t.Context(), c, nil, "app=web"); err == nil {
		t.Errorf("a host without an answer has %v", got)
	}
}

// A member gets its new settings as flags. What its image sets by variables stays there.
func TestChangeEtcdManifest(t *testing.T) {
	const manifest = "kind: Pod\nspec:\n  containers:\n  - command:\n    - etcd\n    - --cert-file=/pki/server.crt\n    - --initial-cluster=a=https://a:2380\n    - --name=a\n    - --peer-cert-file=/pki/peer.crt\n    - --force-new-cluster=true\n"
	started := map[string]string{"client-transport-security/cert-file": "/pki/server.crt", "peer-transport-security/cert-file": "/pki/peer.crt",
		"initial-cluster": "a=https://a:2380", "name": "a", "data-dir": "/data", "force-new-cluster": "true"}
	found := settings.Found(&lab.Node{Name: "m1", Etcd: lab.Etcd{Started: started}})
	found.Delete("initial-cluster-token")
	if got, err := ChangeEtcdManifest([]byte(manifest), found, started); err != nil || string(got) != manifest {
		t.Errorf("without a change: %v\n%s", err, got)
	}
	found.Set("initial-cluster", "a=https://a:2380,b=https://b:2380")
	found.Set("quota-backend-bytes", 16<<20)
	found.Delete("force-new-cluster")
	found.Set("grpc-keepalive-timeout", int64(20*time.Second)) // as in a file: nanoseconds
	data, err := ChangeEtcdManifest([]byte(manifest), found, started)
	if err != nil {
		t.Fatal(err)
	}
	got, err := ParseProgramFile(data)
	want := kube.Flags{"cert-file": "/pki/server.crt", "peer-cert-file": "/pki/peer.crt", "name": "a", "initial-cluster": "a=https://a:2380,b=https://b:2380", "quota-backend-bytes": "16777216", "grpc-keepalive-timeout": "20s"}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("%v, %v, want %v", got, err, want)
	}
	if _, err := ChangeEtcdManifest([]byte("kind: Pod\n"), found, started); err == nil {
		t.Error("a manifest without a container was taken")
	}
}

// People add containers to the Pod of etcd, give it variables, and write flags in all ways. Only the
// settings that changed are touched.
func TestChangePatchedManifest(t *testing.T) {
	const sidecar = "  - name: backups\n    command:\n    - sh\n    - -c\n    - sleep 60\n"
	manifest := "kind: Pod\nspec:\n  containers:\n" + sidecar + "  - name: etcd\n    command:\n    - etcd\n    args:\n    - --name\n    - a\n    - -data-dir=/data\n    - --client-cert-auth\n" +
		"    env:\n    - name: ETCD_QUOTA_BACKEND_BYTES\n      value: \"100\"\n    - name: ETCD_ELECTION_TIMEOUT\n      value: \"3000\"\n"
	argv, err := ReadArgs([]byte(manifest))
	if err != nil {
		t.Fatal(err)
	}
	env, err := ReadVariables([]byte(manifest))
	if err != nil {
		t.Fatal(err)
	}
	started, err := settings.ParseStart(argv, env, "/", nil)
	if err != nil || started.DataDir != "/data" || started.Name != "a" || started.Election != 3*time.Second {
		t.Fatalf("read %+v, %v", started, err)
	}
	s := settings.Found(&lab.Node{Etcd: lab.Etcd{Started: started.All}})
	if got, err := ChangeEtcdManifest([]byte(manifest), s, started.All); err != nil || string(got) != manifest {
		t.Errorf("without a change: %v\n%s", err, got)
	}
	s.Set("quota-backend-bytes", 200)
	s.Set("name", "b")
	got, err := ChangeEtcdManifest([]byte(manifest), s, started.All)
	want := strings.NewReplacer("    - --name\n    - a\n", "    - --name=b\n", "    - --client-cert-auth\n", "    - --client-cert-auth\n    - --quota-backend-bytes=200\n",
		"    - name: ETCD_QUOTA_BACKEND_BYTES\n      value: \"100\"\n", "").Replace(manifest)
	if err != nil || string(got) != want {
		t.Errorf("%v, got\n%s\nwant\n%s", err, got, want)
	}

	// What a shell starts isn't changed, and continues as it is.
	shell := "kind: Pod\nspec:\n  containers:\n" + sidecar + "  - name: etcd\n    command:\n    - sh\n    - -c\n    - exec etcd --name=a\n"
	if got, err := ChangeEtcdManifest([]byte(shell), settings.Found(&lab.Node{Etcd: lab.Etcd{Started: started.All}}), started.All); err != nil || string(got) != shell {
		t.Errorf("a shell without a change: %v\n%s", err, got)
	}
	if got, err := ChangeEtcdManifest([]byte(shell), s, started.All); err == nil || !strings.Contains(err.Error(), "a shell starts etcd") {
		t.Errorf("a shell with other settings: %v\n%s", err, got)
	}
	// An operation knows it before it stops the member.
	for text, ok := range map[string]bool{manifest: true, shell: false, "": true} {
		files := map[string]string{}
		if text != "" {
			files[kube.ManifestPath(lab.ProgramEtcd)] = text
		}
		m := &lab.Node{Name: "m1", Host: &ruletest.Host{Files: files}, Etcd: lab.Etcd{Runner: podRunner{}, Started: started.All}}
		if err := VerifyChangeable(t.Context(), m); (err == nil) != ok {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// podRunner is that of an etcd in a static Pod.
type podRunner struct{ lab.Runner }

func (podRunner) IsPod(context.Context) (bool, error) { return true, nil }
