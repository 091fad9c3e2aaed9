package kube

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A plug-in lies beside the kubeconfig and talks to its user, and the kubeconfig acts as somebody else.
func TestContextAsKubectlReadsIt(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprint(w, r.Header["Authorization"], r.Header["Impersonate-User"], r.Header["Impersonate-Group"], r.Header["Impersonate-Uid"])
	}))
	defer s.Close()
	dir := t.TempDir()
	config := fmt.Sprintf(`{contexts: [{name: c, context: {cluster: k, user: u}}], clusters: [{name: k, cluster: {server: %q}}],
  users: [{name: u, user: {as: deployer, as-groups: [a, b], exec: {command: ./login}}}]}`, s.URL)
	plugin := "#!/bin/sh\necho enter the code 1234 >&2\necho '{\"status\": {\"token\": \"t\"}}'\n"
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600), os.WriteFile(filepath.Join(dir, "login"), []byte(plugin), 0o700)); err != nil {
		t.Fatal(err)
	}
	c, err := OpenContext(filepath.Join(dir, "config"), "c")
	if err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	c.Stderr = &said
	if _, got, err := c.Send(t.Context(), http.MethodGet, "/", "", ""); got != "[Bearer t] [deployer] [a b] []" || said.String() != "enter the code 1234\n" {
		t.Errorf("the server got %s, and the user %q: %v", got, said.String(), err)
	}
}
