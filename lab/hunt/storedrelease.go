package hunt

import (
	"context"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

// FindStoredRelease returns the etcd version of the results that the hunt would continue, or "" if there are none.
// It looks at one result. Open refuses those of another version.
func (h *Coordinator) FindStoredRelease(ctx context.Context, store string, others []string) (string, error) {
	for _, dir := range slices.Concat([]string{h.Out}, others) {
		results, err := ReadResults(dir)
		if err != nil {
			return "", err
		}
		if len(results) > 0 {
			return results[0].Etcd, nil
		}
	}
	if store == "" {
		return "", nil
	}

	shared, err := h.openShared(store)
	if err != nil {
		return "", err
	}
	ids, err := shared.List(ctx)
	if err != nil || len(ids) == 0 {
		return "", err
	}
	oldest, err := shared.Read(ctx, slices.Sorted(maps.Keys(ids))[:1])
	if err != nil {
		return "", err
	}
	return oldest[0].Etcd, nil
}

func (h *Coordinator) openShared(store string) (*Shared, error) {
	opened, err := backup.OpenStore(h.Parts.NewEnv(&lab.Cluster{}), store)
	if err != nil {
		return nil, exit.Usagef("--store: %s", err)
	}
	return &Shared{Store: opened}, nil
}
