package kube_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/kube"
)

func nameManifests(manifests []kube.Manifest) (names []string) {
	for _, m := range manifests {
		names = append(names, m.Kind+" "+m.FullName())
	}
	return names
}

// However objects are written down and saved, each is read once, in order, and with its numbers as they are.
func TestManifestsAreReadAsKubectlReadsThem(t *testing.T) {
	const size = "9007199254740993"
	const inJSON = `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "%s"}, "size": ` + size + "}"
	forms := []string{
		"apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: %s\n  resourceVersion: '7'\nsize: " + size,
		inJSON,
		"apiVersion: v1\nkind: List\nitems:\n- " + inJSON,
		"apiVersion: v1\nkind: ConfigMapList\nitems: [{metadata: {name: %s}, size: " + size + "}]",
	}
	separators := []string{"\n---\n", "\n--- # next\n", "\n---\n# only a comment\n---\n",
		"\n---\napiVersion: v1\nkind: List\nitems: []\n---\n"}
	r := rand.New(rand.NewPCG(111, 5))
	for range 200 {
		text := []string{"", "\ufeff", "---\n"}[r.IntN(3)]
		var want []string
		for n := range 1 + r.IntN(4) {
			text += fmt.Sprintf(forms[r.IntN(len(forms))], fmt.Sprint("c", n)) + separators[r.IntN(len(separators))]
			want = append(want, fmt.Sprint("ConfigMap c", n))
		}
		if r.IntN(2) == 0 {
			text = strings.ReplaceAll(text, "\n", "\r\n")
		}
		got, err := kube.ParseManifests(text)
		if err != nil || !slices.Equal(nameManifests(got), want) {
			t.Fatalf("%q: got %v, %v", text, nameManifests(got), err)
		}
		if sent, _ := json.Marshal(got[0].Content); !strings.Contains(string(sent), size) || strings.Contains(string(sent), "resourceVersion") {
			t.Fatalf("%q became %s", text, sent)
		}
		_, _ = kube.ParseManifests(text[:r.IntN(len(text))]) // It must not panic.
	}
}

func TestADirectoryGivesItsFilesOrItsResources(t *testing.T) {
	object := func(name string) string { return "{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + "}}" }
	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"plain": {want: "[ConfigMap a ConfigMap b]",
			files: map[string]string{"a.yaml": object("a"), "b.YML": object("b"), "README": "text", "below/c.yaml": object("c")}},
		"as kubebuilder makes it": {want: "[ConfigMap a]", files: map[string]string{"bases/a.yaml": object("a"), "patches/p.yaml": "spec: {}",
			"kustomization.yaml": "resources:\n- bases/a.yaml\n- .\npatches:\n# none\nconfigurations:\n- kustomizeconfig.yaml\n"}},
		"with patches": {want: `"patches" needs kustomize`,
			files: map[string]string{"a.yaml": object("a"), "kustomization.yaml": "resources: [a.yaml]\npatches: [{path: p.yaml}]"}},
		"empty":         {want: "expected at least one object", files: map[string]string{"README": "text"}},
		"a broken file": {want: "b.yaml: document 2", files: map[string]string{"a.yaml": object("a"), "b.yaml": object("b") + "\n---\n- 1"}},
	} {
		dir := t.TempDir()
		for file, text := range c.files {
			file = filepath.Join(dir, file)
			if os.MkdirAll(filepath.Dir(file), 0o700) != nil || os.WriteFile(file, []byte(text), 0o600) != nil {
				t.Fatal("can't write", file)
			}
		}
		manifests, err := kube.ReadManifests(dir)
		if got := fmt.Sprint(nameManifests(manifests), err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
