package backup

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// modelCluster is as much of etcd as pruning can see.
type modelCluster struct {
	id       string
	former   []string
	address  string
	salt     string
	revision int64
	keys     map[string]datadir.PresentKey
	saves    *int // shared with its clones, so that all snapshots have different names
}

// newModelCluster has so many keys under data/.
func newModelCluster(id string, keys int) *modelCluster {
	c := &modelCluster{id: id, address: "http://localhost:2379", revision: 1, keys: map[string]datadir.PresentKey{}, saves: new(0)}
	c.fill("data/", keys)
	return c
}

func (c *modelCluster) clone() *modelCluster {
	other := *c
	other.keys = maps.Clone(c.keys)
	return &other
}

func (c *modelCluster) put(key, value string) {
	c.revision++
	k, exists := c.keys[key]
	if !exists {
		k = datadir.PresentKey{Key: []byte(key), Created: c.revision}
	}
	k.Value = []byte(value)
	k.Modified = c.revision
	c.keys[key] = k
}

func (c *modelCluster) fill(prefix string, keys int) {
	for i := range keys {
		c.put(fmt.Sprint(prefix, i), "v")
	}
}

func (c *modelCluster) deleteIf(matches func(key string) bool) (deleted []string) {
	c.revision++
	for _, key := range slices.Sorted(maps.Keys(c.keys)) {
		if matches(key) {
			delete(c.keys, key)
			deleted = append(deleted, key)
		}
	}
	return deleted
}

// replaceByRestore is what a restore by etcdrill does to the cluster's identity.
func (c *modelCluster) replaceByRestore(from *modelCluster) {
	c.former = append(slices.Clone(c.former), c.id)
	c.id = fmt.Sprint("restored-", *c.saves)
	c.keys = maps.Clone(from.keys)
	c.revision += 1_000_000_000
}

func (c *modelCluster) save(at time.Time) Entry {
	sampler := newSampler(c.salt)
	for _, k := range c.keys {
		sampler.add(k)
	}
	*c.saves++
	b := &Backup{Version: 1, ID: fmt.Sprint(*c.saves), Time: at, Cluster: c.id, sample: sampler.finish(c.revision)}
	b.Data = &Snapshot{Revision: c.revision, Keys: int64(len(c.keys))}
	b.sample.Addresses = []string{c.address}
	b.sample.Former = c.former
	return Entry{Name: b.nameOf(at) + "-" + b.ID, Backup: b}
}
