package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

const definitionKind = "CustomResourceDefinition"

// Apply creates or changes the objects of a text. It returns their kinds and names.
func Apply(ctx context.Context, p *lab.Process, text string) ([]string, error) {
	manifests, err := ParseManifests(text)
	if err != nil {
		return nil, err
	}
	return ApplyManifests(ctx, p, manifests)
}

// ApplyManifests begins with namespaces and definitions of kinds, and waits until those kinds are served.
func ApplyManifests(ctx context.Context, p *lab.Process, manifests []Manifest) (applied []string, _ error) {
	rank := func(m Manifest) int {
		if m.Kind == "Namespace" || m.Kind == definitionKind {
			return 0
		}
		return 1
	}
	ordered := slices.SortedStableFunc(slices.Values(manifests), func(a, b Manifest) int { return cmp.Compare(rank(a), rank(b)) })
	for _, m := range ordered {
		if err := applyManifest(ctx, p, m); err != nil {
			return applied, fmt.Errorf("%s %s: %w", m.Kind, m.FullName(), err)
		}
		applied = append(applied, m.Kind+" "+m.FullName())
	}
	return applied, nil
}

func applyManifest(ctx context.Context, p *lab.Process, m Manifest) error {
	k, err := findKind(ctx, p, m.Version, m.Kind)
	if err != nil {
		return err
	}
	if !k.Namespaced {
		m.Namespace = "" // kubectl and the API server ignore it too.
	}
	where, err := k.findPath(m.FullName())
	if err != nil {
		return err
	}
	body, err := json.Marshal(m.Content)
	if err != nil {
		return err
	}
	if _, err := Request(ctx, p, http.MethodPatch, where+"?fieldManager=etcdrill&force=true", applyType, string(body)); err != nil {
		return err
	}
	if m.Kind != definitionKind {
		return nil
	}
	return lab.Until(ctx, "its kind to be served", func(ctx context.Context) error { return verifyServed(ctx, p, where) })
}

// verifyServed reads a definition, and asks for its kind in each version that it serves.
func verifyServed(ctx context.Context, p *lab.Process, where string) error {
	var definition struct {
		Spec struct {
			Group    string
			Names    struct{ Plural string }
			Versions []struct {
				Name   string
				Served bool
			}
		}
		Status struct{ Conditions []Condition }
	}
	if err := GetObject(ctx, p, where, &definition); err != nil {
		return err
	}
	if !slices.Contains(definition.Status.Conditions, Condition{"Established", "True"}) {
		return errors.New("it is not established")
	}
	for _, version := range definition.Spec.Versions {
		if !version.Served {
			continue
		}
		if _, err := findKind(ctx, p, definition.Spec.Group+"/"+version.Name, definition.Spec.Names.Plural); err != nil {
			return err
		}
	}
	return nil
}
