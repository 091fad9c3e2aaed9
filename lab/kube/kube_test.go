package kube

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/pki"
)

// host is this machine, as far as a client needs one.
type host struct{ lab.Host }

func (host) Addr() string { return "192.0.2.1" }
func (host) Dir() string  { return "/lab/hosts/m1" }
func (host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// noService is an etcd that is not asked for anything.
type noService struct{ lab.Service }

// newNode is a node with an API server at a URL.
func newNode(url string, trust *x509.CertPool) *lab.Node {
	m := &lab.Node{Name: "m1", Host: host{}, Etcd: lab.Etcd{Service: noService{}, LocalURL: "https://127.0.0.1:2379", PKI: "/lab/hosts/m1/pki"}}
	m.Others = []*lab.Process{{Node: m, Name: lab.ProgramAPIServer, URLs: []string{url}, TLS: &tls.Config{RootCAs: trust}}}
	return m
}

func TestFlags(t *testing.T) {
	m := newNode("https://127.0.0.1:6443", nil)
	c := &lab.Cluster{TLS: &tls.Config{}, Spec: lab.Spec{Kube: lab.Kubernetes{APIFlags: map[string]string{"service-cluster-ip-range": "10.0.0.0/24", "v": "4"}}}}
	f, err := newFlags(c, m.Others[0])
	if err != nil {
		t.Fatal(err)
	}
	text := f.String()
	for _, want := range []string{
		"--secure-port=6443\n", "--etcd-servers=https://127.0.0.1:2379\n", "--etcd-cafile=/lab/hosts/m1/kubernetes/etcd-ca.crt\n",
		"--service-cluster-ip-range=10.0.0.0/24\n", "--v=4\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
	if f, err = newFlags(&lab.Cluster{}, m.Others[0]); err != nil || f["etcd-cafile"] != "" || f["client-ca-file"] == "" {
		t.Errorf("flags for an etcd without TLS: %v, %v", f, err)
	}
}

// A controller manager signs for service accounts, a scheduler does not. Both have a
// user of their own, which Kubernetes gives its rights by name.
func TestControllerFlags(t *testing.T) {
	m := newNode("https://127.0.0.1:6443", nil)
	m.Others = nil
	place := Place{Inner: "127.0.0.1", Public: "127.0.0.1", Port: 6443, Args: func(program string) string { return "/lab/" + program + ".args" }}
	AddProcesses(lab.Spec{}, m, []string{lab.ProgramEtcd, lab.ProgramAPIServer, lab.ProgramControllers, lab.ProgramScheduler}, place, func(string) lab.Service { return nil })
	for program, want := range map[string]struct {
		port  string
		signs bool
	}{lab.ProgramControllers: {"6444", true}, lab.ProgramScheduler: {"6445", false}} {
		p, err := m.Process(program)
		if err != nil {
			t.Fatal(err)
		}
		f, err := newControllerFlags(p)
		if err != nil {
			t.Fatal(err)
		}
		if f["secure-port"] != want.port || f["kubeconfig"] != "/lab/hosts/m1/kubernetes/"+program+".conf" || (f["service-account-private-key-file"] != "") != want.signs {
			t.Errorf("%s: %v", program, f)
		}
	}
}

func TestConfig(t *testing.T) {
	data, err := newConfig(map[string]string{"m2": "https://b", "m1": "https://a"}, "m1", []byte("authority"), pki.Pair{Cert: []byte("cert"), Key: []byte("key")})
	if err != nil {
		t.Fatal(err)
	}
	var got struct {
		Current  string `json:"current-context"`
		Clusters []struct {
			Name    string
			Cluster struct {
				Server string
				CA     []byte `json:"certificate-authority-data"`
			}
		}
	}
	if err := json.Unmarshal(data, &got); err != nil || got.Current != "m1" || len(got.Clusters) != 2 || got.Clusters[1].Cluster.Server != "https://b" || string(got.Clusters[1].Cluster.CA) != "authority" {
		t.Errorf("%v: %s", err, data)
	}
}

func TestFindCommands(t *testing.T) {
	cache, assets := t.TempDir(), t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	t.Setenv("HOME", cache)
	t.Setenv(AssetsVariable, assets)
	install := func(dir string, mode os.FileMode) string {
		t.Helper()
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, lab.ProgramAPIServer), nil, mode); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	expect := func(given, want string) {
		t.Helper()
		if got, err := FindCommands(given, lab.ProgramAPIServer); err != nil || got != want {
			t.Errorf("found %q, %v, want %q", got, err, want)
		}
	}

	user, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := FindCommands("", lab.ProgramAPIServer); err == nil || !strings.Contains(err.Error(), assets) || !strings.Contains(err.Error(), user) {
		t.Errorf("no place has one: %v, want all places that were tried", err)
	}
	install(filepath.Join(user, "etcdrill-kube", "v1.9.0"), 0o755)
	newest := install(filepath.Join(user, "etcdrill-kube", "v1.37.0"), 0o755)
	expect("", newest)
	install(assets, 0o644)
	expect("", newest) // the file in assets can't be run
	if err := os.Chmod(filepath.Join(assets, lab.ProgramAPIServer), 0o755); err != nil {
		t.Fatal(err)
	}
	expect("", assets)
	given := install(t.TempDir(), 0o755)
	expect(given, given)
	if _, err := FindCommands(filepath.Join(given, "none"), lab.ProgramAPIServer); err == nil || strings.Contains(err.Error(), assets) {
		t.Errorf("a directory that was given and has none: %v, want no other place", err)
	}
}

// The answers are those that Kubernetes 1.37 gave.
func TestClient(t *testing.T) {
	const object = `{"kind":"ConfigMap","metadata":{"name":"color","uid":"u1","resourceVersion":"42"},"data":{"value":"blue"}}`
	answers := map[string]struct {
		code int
		body string
	}{
		"GET /readyz": {500, "[+]ping ok\n[-]etcd failed: reason withheld\n[+]log ok\nreadyz check failed\n"},
		"PATCH /api/v1/namespaces/default/configmaps/color": {201, object},
		"GET /api/v1/namespaces/default/configmaps/color":   {200, object},
		"GET /api/v1/namespaces/default/configmaps/none":    {404, `{"kind":"Status","status":"Failure","message":"configmaps \"none\" not found","reason":"NotFound","code":404}`},
	}
	var sent string
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPatch {
			body, _ := io.ReadAll(r.Body)
			sent = string(body)
		}
		a := answers[r.Method+" "+r.URL.Path]
		w.WriteHeader(a.code)
		io.WriteString(w, a.body)
	}))
	defer s.Close()
	trust := x509.NewCertPool()
	trust.AddCert(s.Certificate())
	m := newNode(s.URL, trust)
	c, p := &lab.Cluster{Nodes: []*lab.Node{m}}, m.Others[0]

	if got := Look(t.Context(), c); len(got) != 1 || got[0].Ready || strings.Join(got[0].Failing, ",") != "etcd" || got[0].Error != "" {
		t.Errorf("status: %+v, want that etcd fails", got)
	}
	if _, err := FindReady(t.Context(), c); err == nil || !strings.Contains(err.Error(), "m1 fails etcd") {
		t.Errorf("a ready API server: %v", err)
	}
	if w, err := PutConfigMap(t.Context(), p, "color", `b"lue`); err != nil || w.Metadata.ResourceVersion != "42" {
		t.Errorf("put: %+v, %v", w, err)
	}
	var written ConfigMap
	if err := json.Unmarshal([]byte(sent), &written); err != nil || written.Value() != `b"lue` {
		t.Errorf("sent %s, %v", sent, err)
	}
	if r, err := GetConfigMap(t.Context(), p, "color"); err != nil || r.Value() != "blue" {
		t.Errorf("get: %+v, %v", r, err)
	}
	var no *RefusedError
	if _, err := GetConfigMap(t.Context(), p, "none"); !errors.As(err, &no) || no.Code != 404 || !strings.Contains(no.Message, "not found") {
		t.Errorf("get of what is not there: %v", err)
	}
	s.Close()
	if got := Look(t.Context(), c); got[0].Error == "" || got[0].Ready {
		t.Errorf("status of a server that is gone: %+v", got)
	}
}
