package undelete

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/salvage"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// The revisions in the history of a snapshotSource.
const (
	atSnapshot = iota + 1 // the keys of the snapshot are created
	atDeletion            // those that differ now are deleted
	atPresent             // their present versions are created
)

// snapshotSource makes up a history that leads from a snapshot to the present keys. The real one may be compacted, and the
// snapshot may be from another cluster. Unchanged keys are left out, unless they are Kubernetes objects.
type snapshotSource struct {
	e     *lab.Env
	scope string
	file  string            // of the snapshot. Its values stay there, because they may not fit into memory
	saved *datadir.Database // only the keys in scope
	now   *datadir.Database // History fills in the revision, the leases and the keys in scope

	do      func(salvage.Change) error
	pending []differingKey
}

type differingKey struct {
	name    string
	present *mvccpb.KeyValue // nil if the key is gone
}

func (s *snapshotSource) History(ctx context.Context, do func(salvage.Change) error) (*salvage.Coverage, error) {
	s.do = do
	if err := s.readPresent(ctx); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(s.saved.Keys)) {
		if _, exists := s.now.Keys[name]; exists {
			continue
		}
		if err := cmp.Or(ctx.Err(), s.add(differingKey{name: name})); err != nil {
			return nil, err
		}
	}
	return &salvage.Coverage{Last: s.now.Revision}, s.flush()
}

func (s *snapshotSource) readPresent(ctx context.Context) error {
	up, err := etcd.FindAnswering(ctx, s.e)
	if err != nil {
		return err
	}
	ctx, stop := s.e.ShowProgress(ctx, up[0].Name, "compare the keys with the snapshot")
	defer stop()

	var failed error
	leases := map[int64]bool{}
	s.now.Keys = etcd.Keys{}
	s.now.Revision, err = etcd.EachKeyOf(ctx, s.e.Cluster, up[0], s.scope, 0, func(kv *mvccpb.KeyValue) {
		leases[kv.Lease] = true
		if failed == nil {
			failed = s.addPresent(kv)
		}
	})

	// A lease without a key in scope counts as ended, so no key is attached to it again.
	for id := range leases {
		s.now.Leases = append(s.now.Leases, datadir.Lease{ID: id})
	}
	return cmp.Or(err, failed)
}

func (s *snapshotSource) addPresent(kv *mvccpb.KeyValue) error {
	name := string(kv.Key)
	sum := etcd.Sum(kv.Value)
	s.now.Keys[name] = etcd.Value{Revision: kv.ModRevision, Sum: sum}

	saved, wasSaved := s.saved.Keys[name]
	switch isUnchanged := wasSaved && saved.Sum == sum && s.saved.Leased[name] == kv.Lease; {
	case !isUnchanged:
		return s.add(differingKey{name: name, present: kv})
	case kube.ParseKey(name).IsObject():
		return s.do(newCreation(atSnapshot, kv.Key, kv.Value, kv.Lease))
	}
	return nil
}

// add collects keys, because reading their saved values opens the file.
func (s *snapshotSource) add(k differingKey) error {
	s.pending = append(s.pending, k)
	if len(s.pending) < etcd.TxnOps {
		return nil
	}
	return s.flush()
}

func (s *snapshotSource) flush() error {
	wanted := etcd.Keys{}
	for _, k := range s.pending {
		if saved, wasSaved := s.saved.Keys[k.name]; wasSaved {
			wanted[k.name] = saved
		}
	}
	values, err := datadir.ReadValues(s.file, wanted)
	if err != nil {
		return err
	}

	var changes []salvage.Change
	for _, k := range s.pending {
		key := []byte(k.name)
		if value, wasSaved := values[k.name]; wasSaved {
			changes = append(changes, newCreation(atSnapshot, key, value, s.saved.Leased[k.name]))
			changes = append(changes, salvage.Change{Revision: atDeletion, Key: key, Deleted: true})
		}
		if k.present != nil {
			changes = append(changes, newCreation(atPresent, key, k.present.Value, k.present.Lease))
		}
	}
	s.pending = nil

	for _, c := range changes {
		if err := s.do(c); err != nil {
			return err
		}
	}
	return nil
}

func newCreation(revision int64, key, value []byte, lease int64) salvage.Change {
	return salvage.Change{Revision: revision, CreateRevision: revision, Version: 1, Key: key, Value: value, Lease: lease}
}
