package kubeapi

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// newContexts writes a kubeconfig with a context for each user, which a server answers.
func newContexts(t *testing.T, s *httptest.Server, users map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	if err := os.WriteFile(filepath.Join(dir, "ca.crt"), ca, 0o600); err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("apiVersion: v1\nkind: Config\ncurrent-context: mine\nclusters:\n- name: c\n  cluster: {server: %q, certificate-authority: ca.crt}\ncontexts:\n", s.URL)
	for name := range users {
		text += fmt.Sprintf("- name: %s\n  context: {cluster: c, user: %s, namespace: drills}\n", name, name)
	}
	text += "- name: lost\n  context: {cluster: gone, user: mine}\nusers:\n"
	for name, user := range users {
		text += fmt.Sprintf("- name: %s\n  user: %s\n", name, user)
	}
	file := filepath.Join(dir, "config")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestContextSignsInAsKubectlDoes(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s %s", r.URL.Path, r.Header.Get("Authorization"))
	}))
	defer s.Close()
	token := testenv.TempFile(t, "token", "from-file\n")
	users := map[string]string{
		"mine":    "{token: hush}",
		"file":    fmt.Sprintf("{tokenFile: %q}", token),
		"basic":   "{username: a, password: b}",
		"command": "{exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: ./login, env: [{name: WHO, value: signed-in}]}}",
		"fails":   "{exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: sh, args: [-c, 'exit 7']}}",
	}
	config := newContexts(t, s, users)
	const plugin = `#!/bin/sh
printf '{"apiVersion": "client.authentication.k8s.io/v1beta1", "kind": "ExecCredential", "status": {"token": "%s"}}' "$WHO"`
	if err := testenv.WriteProgram(filepath.Join(filepath.Dir(config), "login"), []byte(plugin), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"mine": "Bearer hush", "file": "Bearer from-file", "basic": "Basic YTpi", "command": "Bearer signed-in"} {
		c, err := OpenNamed(config+".missing:"+config, name)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		code, answer, err := c.Send(t.Context(), http.MethodGet, "/readyz", "", "")
		if err != nil || code != http.StatusOK || answer != "/readyz "+want || c.Namespace != "drills" {
			t.Errorf("%s: %d %q, %v, namespace %s", name, code, answer, err, c.Namespace)
		}
	}
	c, err := OpenNamed(config, "fails")
	if err == nil {
		_, _, err = c.Send(t.Context(), http.MethodGet, "/readyz", "", "")
	}
	if err == nil || !strings.Contains(err.Error(), "exit code 7") {
		t.Errorf("a command that fails: %v", err)
	}
	t.Setenv("KUBECONFIG", config)
	for name, want := range map[string]string{"": "expected the name", "other": `no context "other"`, "lost": `no cluster "gone"`} {
		if _, err := OpenNamed("", name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("context %q: %v, want %q", name, err, want)
		}
	}
}
