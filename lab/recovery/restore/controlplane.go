package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// checkSecrets refuses a snapshot with Secrets that no API server could read afterwards.
func (r *Restore) checkSecrets(ctx context.Context, e *lab.Env, snapshot string, content *datadir.Database) error {
	if len(content.Encrypted) == 0 || r.onEmpty {
		return nil
	}
	d := controlplane.Decryption{File: snapshot, Remedy: controlplane.GiveKeyBack, LoseSecrets: r.LoseSecrets}
	if r.ReadFile != nil {
		d.Remedy = "`identity` restores the old key too, if it was saved with `recipients`."
		d.Restored = func(node, file string) ([]byte, error) {
			for _, f := range r.Settings[node] {
				if f.Path == file {
					return r.ReadFile(f.SHA256)
				}
			}
			return nil, nil
		}
	}
	return d.Check(ctx, e)
}

// connectControlPlanes is the step after which the API servers use the restored cluster.
const connectControlPlanes = "connect the control planes"

// connectControlPlanes gives the control planes the settings of a backup, and leads them to the
// members of the restored cluster.
func (r *Restore) connectControlPlanes(ctx context.Context, e *lab.Env, members []*lab.Node) error {
	for _, name := range slices.Sorted(maps.Keys(r.Settings)) {
		m, err := e.Node(name)
		if err != nil {
			return err
		}
		var files []controlplane.SettingsFile
		for _, f := range r.Settings[name] {
			data, err := r.ReadFile(f.SHA256)
			if err != nil {
				return err
			}
			files = append(files, controlplane.SettingsFile{Path: f.Path, Data: data})
		}
		if err := controlplane.WriteSettings(ctx, e, m, files); err != nil {
			return fmt.Errorf("settings of %s: %w", name, err)
		}
	}
	if err := controlplane.NameMembers(ctx, e, members); err != nil {
		return err
	}
	if e.Spec.Kube.HasPods() {
		if err := kube.WaitSteady(ctx, e.Cluster); err != nil {
			return err
		}
	}
	return controlplane.RecordEndpoints(ctx, e.Cluster) // the snapshot may be of a time with other members
}
