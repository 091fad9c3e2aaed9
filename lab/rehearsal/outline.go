package rehearsal

import (
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// sampleSize is how many values sampleKeys reads.
const sampleSize = 1000

// outline is what a restore test needs to know of a snapshot. Its size doesn't grow with the number of keys.
type outline struct {
	storage, version string // as in datadir.Database
	revision         int64
	keyCount         int
	encryptedCount   int
	someKeys         etcd.Keys
	hasAlarms        bool
	kubePrefix       string // empty without Kubernetes data
}

func newOutline(db *datadir.Database) *outline {
	o := &outline{
		storage:    db.Storage,
		version:    db.Version,
		revision:   db.Revision,
		keyCount:   len(db.Keys),
		someKeys:   etcd.Keys{},
		hasAlarms:  len(db.Alarms) > 0,
		kubePrefix: findKubePrefix(db),
	}
	for _, n := range db.Encrypted {
		o.encryptedCount += n
	}

	for key, value := range db.Keys { // in random order
		if len(o.someKeys) == sampleSize {
			break
		}
		o.someKeys[key] = value
	}
	return o
}
