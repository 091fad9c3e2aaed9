package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// These requests need no library of Kubernetes: an API server tells which kinds it has,
// and merges manifests itself.

const (
	applyType = "application/apply-patch+yaml"
	mergeType = "application/merge-patch+json"
)

// kind is a kind of objects, as an API server describes it.
type kind struct {
	Kind         string
	Name         string // plural, as in paths
	SingularName string
	ShortNames   []string
	Namespaced   bool
	group        string // path of its group and version
}

// findPath is the path of an object. The name is NAME in the namespace default, or
// NAMESPACE/NAME.
func (k kind) findPath(name string) (string, error) {
	namespace, rest, found := strings.Cut(name, "/")
	switch {
	case !found:
		namespace, rest = "default", name
	case !k.Namespaced:
		return "", fmt.Errorf("%s %s: expected a name without a namespace", k.Kind, name)
	}
	if !k.Namespaced {
		return path.Join(k.group, k.Name, url.PathEscape(rest)), nil
	}
	return path.Join(k.group, "namespaces", url.PathEscape(namespace), k.Name, url.PathEscape(rest)), nil
}

// groupPath is the path of a version such as v1 or apps/v1.
func groupPath(version string) string {
	if strings.Contains(version, "/") {
		return "/apis/" + version
	}
	return "/api/" + version
}

// findKind finds a kind by a name that kubectl knows too, such as Deployment, deploy or deployments.apps.
// No version means the one that the API server prefers.
func findKind(ctx context.Context, p *lab.Process, version, word string) (kind, error) {
	versions := []string{version}
	if version == "" {
		var err error
		if versions, err = listVersions(ctx, p); err != nil {
			return kind{}, err
		}
	}
	short, group, hasGroup := strings.Cut(strings.ToLower(word), ".")
	for _, v := range versions {
		if hasGroup && path.Dir(v) != group {
			continue
		}
		var list struct{ Resources []kind }
		if err := GetObject(ctx, p, groupPath(v), &list); err != nil && !IsNotFound(err) {
			return kind{}, fmt.Errorf("kinds of %s: %w", v, err)
		}
		for _, k := range list.Resources {
			names := append(k.ShortNames, k.Name, k.SingularName, strings.ToLower(k.Kind))
			if !strings.Contains(k.Name, "/") && slices.Contains(names, short) {
				k.group = groupPath(v)
				return k, nil
			}
		}
	}
	return kind{}, lab.Failf("%s has no kind %q", p, strings.TrimSpace(version+" "+word))
}

// listVersions lists the version of each group that the API server prefers, such as apps/v1.
func listVersions(ctx context.Context, p *lab.Process) ([]string, error) {
	var list struct {
		Groups []struct {
			PreferredVersion struct{ GroupVersion string }
		}
	}
	if err := GetObject(ctx, p, "/apis", &list); err != nil {
		return nil, err
	}
	out := []string{"v1"}
	for _, g := range list.Groups {
		out = append(out, g.PreferredVersion.GroupVersion)
	}
	return out, nil
}

func GetObject(ctx context.Context, p API, path string, into any) error {
	answer, err := Request(ctx, p, http.MethodGet, path, "", "")
	if err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(answer), into); err != nil {
		return fmt.Errorf("%s: %s: %w", p, path, err)
	}
	return nil
}

// MergeObject changes parts of an object, and leaves the others as they are.
func MergeObject(ctx context.Context, server *lab.Process, path string, patch Object) error {
	data, err := json.Marshal(patch)
	if err == nil {
		_, err = Request(ctx, server, http.MethodPatch, path, mergeType, string(data))
	}
	return err
}

// manifestHead is the type of a stored object.
type manifestHead struct{ APIVersion, Kind string }

// BeginDeletion asks for the deletion of an object, and returns its path. Finalizers may keep it for a while.
func BeginDeletion(ctx context.Context, p *lab.Process, word, name string) (string, error) {
	k, err := findKind(ctx, p, "", word)
	if err != nil {
		return "", err
	}
	where, err := k.findPath(name)
	if err != nil {
		return "", err
	}
	if _, err := Request(ctx, p, http.MethodDelete, where, "", ""); err != nil {
		return "", fmt.Errorf("%s %s: %w", k.Kind, name, err)
	}
	return where, nil
}

// Delete deletes an object and waits until it is gone.
func Delete(ctx context.Context, p *lab.Process, word, name string) error {
	where, err := BeginDeletion(ctx, p, word, name)
	if err != nil {
		return err
	}
	return lab.Until(ctx, fmt.Sprintf("%s %s to be gone", word, name), func(ctx context.Context) error {
		_, err := Request(ctx, p, http.MethodGet, where, "", "")
		if IsNotFound(err) {
			return nil
		}
		if err == nil {
			err = errors.New("it is still there")
		}
		return err
	})
}

// DeleteAll deletes all objects of a kind, in all namespaces. It doesn't wait until they are
// gone, because controllers may make new ones. It returns their number.
func DeleteAll(ctx context.Context, p *lab.Process, word string) (int, error) {
	k, err := findKind(ctx, p, "", word)
	if err != nil {
		return 0, err
	}
	var list struct {
		Items []struct {
			Metadata struct{ Name, Namespace string }
		}
	}
	if err := GetObject(ctx, p, path.Join(k.group, k.Name), &list); err != nil {
		return 0, err
	}
	for _, i := range list.Items {
		where, err := k.findPath(strings.TrimPrefix(i.Metadata.Namespace+"/"+i.Metadata.Name, "/"))
		if err != nil {
			return 0, err
		}
		if _, err := Request(ctx, p, http.MethodDelete, where, "", ""); err != nil && !IsNotFound(err) {
			return 0, fmt.Errorf("%s %s: %w", k.Kind, i.Metadata.Name, err)
		}
	}
	return len(list.Items), nil
}

// IsNotFound tells whether an API server says that there is no such object.
func IsNotFound(err error) bool {
	var no *RefusedError
	return errors.As(err, &no) && no.Code == http.StatusNotFound
}

// Scale sets the number of Pods of a Deployment, or of another kind that has one.
func Scale(ctx context.Context, p *lab.Process, word, name string, replicas int) error {
	k, err := findKind(ctx, p, "", word)
	if err != nil {
		return err
	}
	where, err := k.findPath(name)
	if err != nil {
		return err
	}
	if _, err := Request(ctx, p, http.MethodPatch, where+"/scale", mergeType, fmt.Sprintf(`{"spec": {"replicas": %d}}`, replicas)); err != nil {
		return fmt.Errorf("%s %s: %w", k.Kind, name, err)
	}
	return nil
}

type Object = map[string]any
