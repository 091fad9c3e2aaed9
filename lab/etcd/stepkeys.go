package etcd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
)

// NamedKey is a key as the arguments of a step name it, before lab.Cluster.Key places it.
type NamedKey struct {
	Key     string
	Prefix  bool // all keys that begin with it
	Written bool // the step creates it
}

// KeyNamer is an action or a check with keys among its arguments. Every step that passes an
// argument to lab.Cluster.Key must be one, so that the engine can say which keys it means.
type KeyNamer interface{ NamedKeys() []NamedKey }

// ListPlacedKeys lists the keys of a step that are not where it names them, but below lab.OwnPrefix.
func ListPlacedKeys(c *lab.Cluster, step *lab.Step) []NamedKey {
	namer, ok := step.Args.(KeyNamer)
	if !ok {
		return nil
	}
	return slices.DeleteFunc(namer.NamedKeys(), func(k NamedKey) bool { return k.Key == "" || c.Key(k.Key) == k.Key })
}

// Covers tells whether a key is meant.
func (k NamedKey) Covers(key string) bool {
	return key == k.Key || k.Prefix && strings.HasPrefix(key, k.Key)
}

func (k NamedKey) String() string {
	if k.Prefix {
		return fmt.Sprintf("prefix %q", k.Key)
	}
	return fmt.Sprintf("key %q", k.Key)
}

// Exists tells whether the cluster has such a key. It needs no quorum, because a fault may be active.
func (k NamedKey) Exists(ctx context.Context, e *lab.Env) (bool, error) {
	up, err := FindAnswering(ctx, e)
	if err != nil {
		return false, err
	}
	cli, err := Local(e.Cluster, up[0])
	if err != nil {
		return false, err
	}
	defer func() { _ = cli.Close() }() // only read
	options := []clientv3.OpOption{clientv3.WithSerializable(), clientv3.WithCountOnly()}
	if k.Prefix {
		options = append(options, clientv3.WithPrefix())
	}
	r, err := cli.Get(ctx, k.Key, options...)
	return err == nil && r.Count > 0, err
}

// ForeignKeyError refuses a step that seems to be meant for keys of an adopted cluster itself.
type ForeignKeyError struct {
	Cluster string
	Named   NamedKey
}

func (e *ForeignKeyError) Error() string {
	own := lab.OwnPrefix + e.Named.Key
	return fmt.Sprintf("on the existing cluster %q, steps only work under %s, so %s would mean %q. Nothing was done. "+
		"Use etcdctl for the cluster's own keys, or write %q if that is what you mean", e.Cluster, lab.OwnPrefix, e.Named, own, own)
}
