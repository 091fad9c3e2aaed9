package kube

import (
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

// All but the annotation stays, in its order.
func TestAnnotateManifest(t *testing.T) {
	for _, c := range []struct{ manifest, want string }{
		{"apiVersion: v1\nkind: Pod\nmetadata:\n  annotations:\n    a: \"1\"\n  name: x\nspec: {}\n", "apiVersion: v1\nkind: Pod\nmetadata:\n  annotations:\n    a: \"1\"\n    b: \"2\"\n  name: x\nspec: {}\n"},
		{"kind: Pod\nmetadata:\n  annotations:\n    b: \"1\"\n", "kind: Pod\nmetadata:\n  annotations:\n    b: \"2\"\n"},
		{"kind: Pod\n", "kind: Pod\nmetadata:\n  annotations:\n    b: \"2\"\n"},
	} {
		if got, err := AnnotateManifest([]byte(c.manifest), "b", "2"); err != nil || string(got) != c.want {
			t.Errorf("%q: got %q, %v, want %q", c.manifest, got, err, c.want)
		}
	}
	if _, err := AnnotateManifest([]byte("kind: [\n"), "b", "2"); err == nil {
		t.Error("a manifest that can't be read was taken")
	}
}

func TestReadPodLog(t *testing.T) {
	const log = "2026-12-17T19:38:55.5Z stderr F E1217 19:38:55 \"it failed\"\n2026-12-17T19:38:55.6Z stdout P half \n19:38 of a line\n"
	h := &ruletest.Host{Prints: map[string]string{"/var/log/pods": log}}
	got, err := ReadPodLog(t.Context(), h, lab.ProgramAPIServer, 100)
	if want := "E1217 19:38:55 \"it failed\"\nhalf \n19:38 of a line\n"; err != nil || string(got) != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
