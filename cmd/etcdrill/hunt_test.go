package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/root"
	"github.com/etcdrill/etcdrill/lab/exit"
)

func TestHuntFlags(t *testing.T) {
	t.Setenv("ETCDRILL_HOME", t.TempDir())
	cluster := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the cluster got %s %s", r.Method, r.URL) }))
	defer cluster.Close()
	config := filepath.Join(t.TempDir(), "config")
	text := fmt.Sprintf("clusters: [{name: c, cluster: {server: %q}}]\ncontexts: [{name: prod, context: {cluster: c}}]\n", cluster.URL)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, x := range []struct{ args, says string }{
		{"--on nomad", "expected kubernetes"},
		{"--on kubernetes --store dir --context prod", "expected s3://"},
		{"--on kubernetes --store s3://b --image x", "expected the name of a cluster's context. " + config + " has prod"},
		{"--on kubernetes --store s3://b --image x --context other", `no context "other"`},
		{"--on kubernetes --store s3://b --context prod", "--image"},
		{"--on kubernetes --store s3://b --image x --context prod --for 0s", "expected some time"},
		{"--worker -1", "non-negative number"},
		{"--until noon", "expected a time"},
	} {
		args := append([]string{"hunt", "--out", t.TempDir(), "--kubeconfig", config}, strings.Fields(x.args)...)
		var out, errs bytes.Buffer
		if code := root.Run(args, &out, &errs); code != exit.Usage || !strings.Contains(strings.Join(strings.Fields(errs.String()), " "), x.says) {
			t.Errorf("%s: exit %d, %s, want %q", x.args, code, &errs, x.says)
		}
	}
	var out, errs bytes.Buffer
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
	args := []string{"hunt", "--kubeconfig", config, "--on", "kubernetes", "--store", "s3://b", "--image", "x", "--context", "prod", "--dry-run"}
	if code := root.Run(args, &out, &errs); code != exit.Pass || !strings.Contains(out.String(), "kind: Job") || strings.Contains(out.String(), "hush") {
		t.Errorf("--dry-run: exit %d, %s%s", code, &out, &errs)
	}
}
