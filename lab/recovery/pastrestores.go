package recovery

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/operation"
)

// knownClusters is what is known about the present and past clusters of a lab.
type knownClusters struct {
	ids     []string // of clusters and members, hexadecimal
	tokens  []string
	highest int64 // revision
}

// findKnownClusters reads members, configurations and data on the hosts, and the journals
// of earlier operations.
func findKnownClusters(ctx context.Context, e *lab.Env, places []NodeState, look []lab.Status) (knownClusters, error) {
	var k knownClusters
	for _, s := range look {
		if s.Up {
			k.ids = append(k.ids, s.ID, s.Cluster)
			k.highest = max(k.highest, s.Revision)
		}
	}
	recorded, err := backup.Highest(e.Cluster)
	if err != nil {
		return k, err
	}
	k.highest = max(k.highest, recorded)
	for i, p := range places {
		if p.Old != "" {
			if member, cluster, ok := datadir.ParseIdentity(p.Old); ok {
				k.ids = append(k.ids, member, cluster)
			}
			if !p.Ran { // a running etcd locks its database
				if rev, err := datadir.StoredRevision(ctx, e.Nodes[i], e.Nodes[i].Etcd.DataDir); err == nil {
					k.highest = max(k.highest, rev)
				} else {
					e.Note(p.Name, "can't read the revision of its database: %s", err)
				}
			}
		}
		if !p.Config {
			continue
		}
		s, err := settings.Read(ctx, e.Nodes[i])
		if err != nil {
			return k, err
		}
		j := settings.Join{Token: fmt.Sprint(s.Get("initial-cluster-token")), Cluster: map[string]string{}}
		for _, pair := range strings.Split(fmt.Sprint(s.Get("initial-cluster")), ",") {
			if name, url, ok := strings.Cut(pair, "="); ok {
				j.Cluster[name] = url
			}
		}
		k.tokens = append(k.tokens, j.Token)
		if ids, err := datadir.Identities(j); err == nil {
			for _, id := range ids {
				k.ids = append(k.ids, etcd.HexID(id.Member), etcd.HexID(id.Cluster))
			}
		}
	}
	past, err := listRestores(e.Cluster)
	if err != nil {
		return k, err
	}
	for _, before := range past {
		d := before.Decided
		k.ids = append(append(k.ids, d.IDs...), d.Cluster)
		k.tokens = append(k.tokens, d.Token)
		k.highest = max(k.highest, d.Highest, d.Revision+d.Bump)
	}
	return k, nil
}

// listRestores lists all earlier restores of a lab, including those that were part of a
// switch or of the restore of a backup.
func listRestores(c *lab.Cluster) ([]*Restore, error) {
	all, err := operation.List(c)
	if err != nil {
		return nil, err
	}
	var out []*Restore
	table := Operations()
	for _, s := range all {
		op, ok := table.New(s.Name)
		if !ok {
			continue
		}
		if err := json.Unmarshal(s.Plan, op); err != nil {
			return nil, fmt.Errorf("operation %s: %w", s.ID, err)
		}
		switch op := op.(type) {
		case *Restore:
			out = append(out, op)
		case *BackupRestore:
			out = append(out, &op.Restore)
		case *Switch:
			if r := op.newRestore(); r != nil {
				out = append(out, r)
			}
		}
	}
	return out, nil
}
