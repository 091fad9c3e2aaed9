package kube

import (
	"context"
	"io"
	"net/url"
	"sync"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/etcdrill/etcdrill/lab"
)

// KnownLabels has the labels of Pods that a run has applied or seen. A selector that matches none of them may be misspelt.
type KnownLabels struct {
	mu        sync.Mutex
	sets      []labels.Set
	selectors map[string]bool
}

// FindKnownLabels returns those of a run. Outside of one, they start empty.
func FindKnownLabels(held *lab.Held) *KnownLabels {
	create := func() io.Closer { return &KnownLabels{selectors: map[string]bool{}} }
	if held == nil {
		held = &lab.Held{}
	}
	return held.GetOrPut("labels of Pods", create).(*KnownLabels)
}

// Close lets a run hold them.
func (*KnownLabels) Close() error { return nil }

// AddManifests notes the labels of Pods, and of the templates for Pods.
func (k *KnownLabels) AddManifests(manifests []Manifest) {
	for _, m := range manifests {
		k.add(m.Content, m.Kind == "Pod")
	}
}

func (k *KnownLabels) add(object Object, isPod bool) {
	if !isPod {
		spec, _ := object["spec"].(Object)
		object, _ = spec["template"].(Object)
	}
	metadata, _ := object["metadata"].(Object)
	written, _ := metadata["labels"].(Object)
	set := labels.Set{}
	for key, value := range written {
		set[key], _ = value.(string)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.sets = append(k.sets, set)
}

// AddSelector notes one that has matched a Pod.
func (k *KnownLabels) AddSelector(selector string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.selectors[selector] = true
}

// Match tells whether a selector fits any Pod or template that is known.
func (k *KnownLabels) Match(selector string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	parsed, err := labels.Parse(selector)
	for _, set := range k.sets {
		if err == nil && len(set) > 0 && parsed.Matches(set) {
			return true
		}
	}
	return k.selectors[selector]
}

// AddFromAPI notes the Pods that match a selector, and the templates of all workloads.
func (k *KnownLabels) AddFromAPI(ctx context.Context, p *lab.Process, selector string) error {
	pods := "/api/v1/pods?labelSelector=" + url.QueryEscape(selector)
	const apps = "/apis/apps/v1/"
	for _, where := range []string{pods, apps + "deployments", apps + "statefulsets", apps + "daemonsets", "/apis/batch/v1/jobs"} {
		var list struct{ Items []Object }
		if err := GetObject(ctx, p, where, &list); err != nil {
			return err
		}
		for _, item := range list.Items {
			k.add(item, where == pods)
		}
	}
	return nil
}
