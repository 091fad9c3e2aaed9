package kube

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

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
		_, _ = io.WriteString(w, a.body)
	}))
	defer s.Close()
	trust := x509.NewCertPool()
	trust.AddCert(s.Certificate())
	m := &lab.Node{Name: "m1", Host: testenv.Host{}}
	m.Others = []*lab.Process{{Node: m, Name: lab.ProgramAPIServer, URLs: []string{s.URL}, TLS: &tls.Config{RootCAs: trust}}}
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
