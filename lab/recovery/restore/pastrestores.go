package restore

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// knownClusters is what is known about the present and past clusters of a lab.
type knownClusters struct {
	ids     []string // of clusters and members, hexadecimal
	tokens  []string
	Highest int64 // revision
}

// FindKnownClusters reads members, configurations and data on the hosts, and the journals
// of earlier operations.
func FindKnownClusters(ctx context.Context, e *lab.Env, all survey.Records, places []state.Node, look []lab.Status) (knownClusters, error) {
	var k knownClusters
	for _, s := range look {
		if s.Up {
			k.ids = append(k.ids, s.ID, s.Cluster)
			k.Highest = max(k.Highest, s.Revision)
		}
	}
	recorded, err := backup.Highest(e.Cluster)
	if err != nil {
		return k, err
	}
	k.Highest = max(k.Highest, recorded)
	for i, p := range places {
		if p.Old.HasData() {
			if p.Old.IsKnown() {
				k.ids = append(k.ids, p.Old.Member, p.Old.Cluster)
			}
			if !p.Ran { // a running etcd locks its database
				if rev, err := datadir.StoredRevision(ctx, e.Nodes[i], e.Nodes[i].Etcd.DataDir); err == nil {
					k.Highest = max(k.Highest, rev)
				} else {
					e.Note(p.Name, "can't read the revision of its database: %s", err)
				}
			}
		}
		if p.Config {
			k.addConfigured(all.Find(p.Name).Config)
		}
	}
	past, err := ListRestores(e.Cluster)
	if err != nil {
		return k, err
	}
	for _, before := range past {
		d := before.Decided
		k.ids = append(append(k.ids, d.IDs...), d.Cluster)
		for _, p := range d.Nodes {
			k.ids = append(k.ids, p.New.Member) // units keep their first token, so the settings may not tell
		}
		k.tokens = append(k.tokens, d.Token)
		k.Highest = max(k.Highest, d.Highest, d.Revision+d.Bump)
	}
	return k, nil
}

// addConfigured adds the cluster that a member would found with its settings.
func (k *knownClusters) addConfigured(s settings.Settings) {
	j := settings.Join{Token: s.Token(), Cluster: map[string]string{}}
	for pair := range strings.SplitSeq(fmt.Sprint(s.Get("initial-cluster")), ",") {
		if name, url, ok := strings.Cut(pair, "="); ok {
			j.Cluster[name] = url
		}
	}
	k.tokens = append(k.tokens, j.Token)
	if ids, err := datadir.Identities(j); err == nil {
		for _, id := range ids {
			k.ids = append(k.ids, id.Member, id.Cluster)
		}
	}
}

// ListRestores lists all earlier restores of a lab, including those that were part of a
// switch or of the restore of a backup.
func ListRestores(c *lab.Cluster) ([]*Restore, error) {
	all, err := operation.List(c)
	if err != nil {
		return nil, err
	}
	var out []*Restore
	for _, s := range all {
		r, err := ReadRestore(s.Name, s.Plan)
		if err != nil {
			return nil, fmt.Errorf("operation %s: %w", s.ID, err)
		}
		if r != nil {
			out = append(out, r)
		}
	}
	return out, nil
}

// ReadRestore reads the restore in the plan of an operation. It is nil if the operation has none.
func ReadRestore(name string, plan []byte) (*Restore, error) {
	switch name {
	case "restore":
		var r Restore
		return &r, json.Unmarshal(plan, &r)
	case "backup-restore":
		var b BackupRestore
		return &b.Restore, json.Unmarshal(plan, &b)
	case "switch":
		var s struct {
			To      []string
			Decided struct {
				Source  string
				Restore Plan
			}
		}
		if err := json.Unmarshal(plan, &s); err != nil || s.Decided.Source == "" {
			return nil, err
		}
		return AfterFreeze(s.To, s.Decided.Source, s.Decided.Restore), nil
	}
	return nil, nil
}

// AfterFreeze makes the restore of a snapshot that was saved on source after all writes had stopped.
func AfterFreeze(hosts []string, source string, plan Plan) *Restore {
	return &Restore{Hosts: hosts, From: source, File: "switch-" + plan.Token + ".snapshot", Decided: plan, Source: fromSwitch}
}
