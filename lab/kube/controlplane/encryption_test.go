package controlplane

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// All pages of a long list are read, also if one has some MiB.
func TestReadSecrets(t *testing.T) {
	const all = 2*secretsPerPage + 7
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from, limit := 0, 0
		_, _ = fmt.Sscan(r.URL.Query().Get("continue"), &from)
		_, _ = fmt.Sscan(r.URL.Query().Get("limit"), &limit)
		to := min(from+limit, all)
		items := make([]kube.Object, to-from)
		for i := range items {
			items[i] = kube.Object{"metadata": kube.Object{"name": fmt.Sprint(from + i)},
				"data": kube.Object{"value": strings.Repeat("a", 50_000)}}
		}
		meta := kube.Object{}
		if to < all {
			meta["continue"] = fmt.Sprint(to, " &=")
		}
		_ = json.NewEncoder(w).Encode(kube.Object{"metadata": meta, "items": items})
	}))
	defer s.Close()
	server := &lab.Process{Node: &lab.Node{Host: testenv.Host{}}, URLs: []string{s.URL}}
	if n, err := ReadSecrets(t.Context(), server); n != all || err != nil {
		t.Errorf("%d Secrets, %v, want %d", n, err, all)
	}
}

func TestIsSecret(t *testing.T) {
	for key, want := range map[string]bool{"/registry/secrets/shop/card": true, "/kubernetes.io/secrets/shop/card": true, "/a/b/secrets/shop/card": true,
		"/registry/configmaps/shop/colors": false, "/registry/configmaps/secrets/colors": false, "secrets": false} {
		if got := IsSecret(key, []byte("k8s:enc:secretbox:v1:key:")); got != want {
			t.Errorf("%s: %v", key, got)
		}
	}
	if !IsSecret("/other", []byte(`{"kind": "Secret", "apiVersion": "v1"}`)) {
		t.Error("a Secret under another key was not recognised")
	}
}

func TestASecretIsReadFromEtcdAndNotFromTheList(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/secrets/restored") {
			http.Error(w, "not transformable", http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, `{"items": []}`)
	}))
	defer s.Close()
	server := &lab.Process{Node: &lab.Node{Host: testenv.Host{}}, URLs: []string{s.URL}}
	if _, err := ReadSecrets(t.Context(), server, "default/restored"); !errors.As(err, new(*UnreadableError)) {
		t.Errorf("got %v", err)
	}
}
