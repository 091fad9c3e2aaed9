package restore

import (
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// previewSettings says what writeConfig changes in the files of the members' owner.
func (r *Restore) previewSettings(ctx context.Context, e *lab.Env) ([]string, error) {
	targets := r.targets(e)
	lines := make([][]string, len(targets))
	err := lab.Each(targets, func(i int, m *lab.Node) error {
		if !m.IsFound() || m.Etcd.Restriction.NoReconfigure {
			return nil
		}
		wanted, err := r.newSettings(e, m, func() (settings.Settings, error) { return settings.Found(m), nil })
		if err == nil {
			lines[i], err = settings.Preview(ctx, m, wanted, false)
		}
		return err
	})
	return slices.Concat(lines...), err
}
