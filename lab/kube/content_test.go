package kube_test

import (
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab/kube"
)

func TestKeysOfOpenShiftMatchTheirNames(t *testing.T) {
	for name, key := range map[string]string{
		"route.route.openshift.io/web": "/openshift.io/routes/shop/web",
		"oauthclient/console":          "/openshift.io/oauth/clients/console",
	} {
		if pattern, _ := kube.ParsePattern(name, "shop"); !pattern.Matches(kube.ParseKey(key)) {
			t.Errorf("%s doesn't match %+v", name, kube.ParseKey(key))
		}
	}
}

func TestContentHasTheSpecAndNoStatus(t *testing.T) {
	want := kube.Content{{Path: "spec.replicas", Value: "2"}}
	for _, stored := range []string{
		`{"metadata": {"generation":4}, "spec": {"replicas": 2}, "status": {"replicas": 1}}`,
		"k8s\x00\x12\x0c\x0a\x02\x38\x04\x12\x02\x08\x02\x1a\x02\x08\x01",
	} {
		got, _ := kube.ParseContent(kube.ParseKey("/registry/deployments/shop/web"), []byte(stored))
		if !slices.Equal(got, want) || kube.ParseGeneration([]byte(stored)) != 4 {
			t.Errorf("%q: %v", stored, got)
		}
	}
}
