package recovery

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// checkSecrets refuses a snapshot with Secrets that no API server could read afterwards.
func (r *Restore) checkSecrets(ctx context.Context, e *lab.Env, content *etcd.Database) error {
	if len(content.Encrypted) == 0 || e.Spec.Kube.ControlPlanes == 0 || r.onEmpty {
		return nil
	}
	var config []byte
	var none error // why no API server has told its configuration
	for _, p := range kube.Servers(e.Cluster) {
		file, present, err := kube.ReadEncryption(ctx, p)
		if err != nil {
			none = err
			continue
		}
		config = present
		for _, f := range r.Settings[p.Node.Name] { // the backup brings its own
			if f.Path == file {
				if config, err = r.Source(f.SHA256); err != nil {
					return err
				}
			}
		}
		none = nil
		break
	}
	if none != nil {
		return none
	}
	lost := 0
	for by, n := range content.Encrypted {
		if !kube.CanDecrypt(config, by) {
			lost += n
		}
	}
	switch {
	case lost == 0:
		return nil
	case r.LoseSecrets:
		e.Note("", "the API servers will not be able to read %d Secrets", lost)
		return nil
	case r.Source != nil:
		return lab.Failf("the API servers could not read %d Secrets of the backup, because they have another encryption key now. `identity` restores the old key too, if it was saved with `recipients`. `lose-secrets` restores the backup all the same", lost)
	}
	return lab.Failf("the API servers could not read %d Secrets of the snapshot, because they have another encryption key now. Give them back their old --encryption-provider-config first. `lose-secrets` restores the snapshot all the same", lost)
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
		var files []kube.SettingsFile
		for _, f := range r.Settings[name] {
			data, err := r.Source(f.SHA256)
			if err != nil {
				return err
			}
			files = append(files, kube.SettingsFile{Path: f.Path, Data: data})
		}
		if err := kube.WriteSettings(ctx, e, m, files); err != nil {
			return fmt.Errorf("settings of %s: %w", name, err)
		}
	}
	if err := kube.NameMembers(ctx, e, members); err != nil {
		return err
	}
	return kube.RecordEndpoints(ctx, e.Cluster) // the snapshot may be of a time with other members
}
