package kube

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// registry is where API servers store their objects.
const registry = "/registry/"

// internal are kinds and directories of objects that API servers store for themselves. Events
// vanish while one looks.
var internal = []string{"RangeAllocation", "Event", "masterleases", "peerserverleases"}

// encryptedBy matches the beginning of an encrypted value, which names its provider and its key.
var encryptedBy = regexp.MustCompile(`^k8s:enc:[^:]+:[^:]+:[^:]*:`)

// nameResource reads the kind from the words of a key, as in secrets or widgets.example.com.
func nameResource(words []string) string {
	if group := words[2]; strings.Contains(group, ".") {
		return words[3] + "." + group
	}
	return words[2]
}

// storedKind is a kind of objects in etcd, with one of them. Encrypted ones have no version, and count apart for each key.
type storedKind struct {
	version, kind string
	count         int
	example       string // NAMESPACE/NAME, or NAME
}

// Unreadable are stored objects that an API server doesn't show.
type Unreadable struct {
	Kind string // with its version, such as policy/v1beta1 PodSecurityPolicy
	Why  string
}

func (u Unreadable) String() string { return u.Kind + ": " + u.Why }

// FindUnreadable finds the kinds of objects in etcd that an API server can't read, as after an
// upgrade to a release without them. It reads all of etcd, and one object of each kind through the
// API.
func FindUnreadable(ctx context.Context, c *lab.Cluster, server *lab.Process) ([]Unreadable, error) {
	kinds, err := listStoredKinds(ctx, c)
	if err != nil {
		return nil, err
	}
	if len(kinds) == 0 {
		return nil, fmt.Errorf("etcd has no Kubernetes objects under %s", registry)
	}
	versions, err := listVersions(ctx, server)
	if err != nil {
		return nil, err
	}
	var out []Unreadable
	for _, s := range kinds {
		why, err := s.read(ctx, server, versions)
		if err != nil {
			return nil, err
		}
		if why != "" {
			out = append(out, Unreadable{strings.TrimSpace(s.version + " " + s.kind), fmt.Sprintf("%s, %s", lab.Counted(s.count, "object"), why)})
		}
	}
	return out, nil
}

// read reads the example through the API, and tells why that is not possible.
func (s storedKind) read(ctx context.Context, server *lab.Process, versions []string) (why string, err error) {
	group := path.Dir(s.version) // "." for v1
	i := slices.IndexFunc(versions, func(v string) bool { return path.Dir(v) == group })
	if i < 0 {
		return "the API server has no group " + group, nil
	}
	version := versions[i]
	if s.version == "" {
		version = ""
	}
	k, err := findKind(ctx, server, version, s.kind)
	if _, ok := errors.AsType[*lab.Failure](err); ok {
		return "the API server has no such kind", nil
	} else if err != nil {
		return "", err
	}
	name := s.example
	if !k.Namespaced {
		name = path.Base(name)
	}
	where, err := k.findPath(name)
	if err != nil {
		return "", err
	}
	var refused *RefusedError
	if err := GetObject(ctx, server, where, &struct{}{}); errors.As(err, &refused) {
		return refused.Message, nil
	} else if err != nil {
		return "", err
	}
	return "", nil
}

// listStoredKinds lists the kinds of objects in etcd, in order.
func listStoredKinds(ctx context.Context, c *lab.Cluster) ([]storedKind, error) {
	cli, err := etcd.Client(c)
	if err != nil {
		return nil, err
	}
	defer cli.Close()
	found := map[string]*storedKind{}
	_, err = etcd.EachKey(ctx, cli, registry, 0, func(kv *mvccpb.KeyValue) {
		version, kind := ParseType(kv.Value)
		words := strings.Split(string(kv.Key), "/")
		group := version + " " + kind
		if match := encryptedBy.Find(kv.Value); match != nil && len(words) > 3 {
			version, kind = "", nameResource(words)
			group = kind + " " + string(match)
		}
		if kind == "" || slices.Contains(internal, kind) || slices.Contains(internal, words[2]) {
			return
		}
		s := found[group]
		if s == nil {
			s = &storedKind{version: version, kind: kind, example: strings.Join(words[len(words)-2:], "/")}
			found[group] = s
		}
		s.count++
	})
	if err != nil {
		return nil, err
	}
	var out []storedKind
	for _, name := range slices.Sorted(maps.Keys(found)) {
		out = append(out, *found[name])
	}
	return out, nil
}

// ListStoredSecrets lists NAMESPACE/NAME of each Secret that etcd has.
func ListStoredSecrets(ctx context.Context, c *lab.Cluster) (names []string, _ error) {
	cli, err := etcd.Client(c)
	if err != nil {
		return nil, err
	}
	defer func() { _ = cli.Close() }()
	ctx, cancel := c.WithTimeout(ctx, LookLimit)
	defer cancel()
	const prefix = registry + "secrets/"
	_, err = etcd.EachKey(ctx, cli, prefix, 0, func(kv *mvccpb.KeyValue) { names = append(names, strings.TrimPrefix(string(kv.Key), prefix)) })
	return names, err
}
