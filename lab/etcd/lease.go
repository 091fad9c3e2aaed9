package etcd

import (
	"context"
	"fmt"
	"io/fs"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
)

// LeaseKey is the key that is written with the lease a drill calls name. The
// lease is found again by it, also from another process.
func LeaseKey(c *lab.Cluster, name string) string { return c.Key("lease/" + name) }

// FindLease returns the id of the lease a drill calls name, by a linearizable
// read. When its key is not there, because the lease has ended or was never
// granted, the error matches fs.ErrNotExist.
func FindLease(ctx context.Context, c *lab.Cluster, cli *clientv3.Client, name string) (int64, error) {
	key := LeaseKey(c, name)
	r, err := cli.Get(ctx, key)
	if err != nil {
		return 0, fmt.Errorf("lease %s: %w", name, err)
	}
	if len(r.Kvs) == 0 || r.Kvs[0].Lease == 0 {
		return 0, lab.Errorf("lease %s: there is no key %s with a lease: it has expired, or `%s` never ran: %w",
			name, key, lab.Etcdrill("do", "lease").InDrills("do: lease"), fs.ErrNotExist)
	}
	return r.Kvs[0].Lease, nil
}

// IsLastingLease tells from its TTL in seconds whether the loss of a lease counts even if it has no keys. One of a minute
// or less doesn't: its holder must expect to lose it in any outage. Neither do etcdrill's own leases.
func IsLastingLease(ttl int64) bool {
	return ttl > int64(markTTL/time.Second) && ttl != int64(ownTTL/time.Second)
}
