package action

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// APIApply creates or changes objects of Kubernetes, as `kubectl apply --server-side`.
type APIApply struct {
	Manifest string `doc:"objects in YAML, separated by ---"`
	File     string `input:"path" doc:"local file that contains the objects"`
	ThroughAPI
}

func (*APIApply) Doc() string { return "Create or update Kubernetes objects" }

func (a *APIApply) Valid() error {
	_, err := a.read()
	return err
}

func (a *APIApply) read() (string, error) {
	if (a.Manifest == "") == (a.File == "") {
		return "", lab.KeyErrorf("expected one of {manifest} and {file}")
	}
	text := a.Manifest
	if a.File != "" {
		data, err := lab.ReadInput(a.File, lab.MaxManifests)
		if err != nil {
			return "", lab.KeyErrorf("{file}: %w", err)
		}
		text = string(data)
	}
	_, err := kube.SplitManifest(text)
	return text, err
}

func (a *APIApply) Do(ctx context.Context, e *lab.Env) error {
	manifest, err := a.read()
	if err != nil {
		return err
	}
	return a.apply(ctx, e, manifest)
}
