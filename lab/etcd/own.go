package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
)

// ownLeases, below the prefix, has a key for each lease that etcdrill has granted in an adopted cluster.
const ownLeases = "lease/"

// ownTTL is how long the keys of a load stay if etcdrill never removes them. No
// drill runs longer.
const ownTTL = 7 * 24 * time.Hour

// CountOwn counts the keys of lab.OwnPrefix in a cluster.
func CountOwn(ctx context.Context, c *lab.Cluster) (int64, error) {
	cli, err := Client(c)
	if err != nil {
		return 0, err
	}
	defer cli.Close()
	n, err := countOwn(ctx, c, cli)
	if err != nil {
		return 0, fmt.Errorf("keys below %s: %w", c.Spec.LoadPrefix(), err)
	}
	return n, nil
}

func countOwn(ctx context.Context, c *lab.Cluster, cli *clientv3.Client) (int64, error) {
	r, err := cli.Get(ctx, c.Spec.LoadPrefix(), clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return r.Count, nil
}

// GrantOwn returns a lease for the keys that a load writes into an adopted
// cluster. RemoveOwn revokes it.
//
// A member that was paused or cut off may get a write minutes after its client
// gave up, and apply it after RemoveOwn (FC6). etcd refuses a write whose lease is
// gone.
func GrantOwn(ctx context.Context, c *lab.Cluster, name string) (id int64, err error) {
	err = withQuorum(ctx, c, func(ctx context.Context, cli *clientv3.Client) error {
		lease, err := cli.Grant(ctx, int64(ownTTL/time.Second))
		if err != nil {
			return err
		}
		id = int64(lease.ID)
		_, err = cli.Put(ctx, c.Spec.LoadPrefix()+ownLeases+name, "", clientv3.WithLease(lease.ID))
		return err
	})
	return id, err
}

// RegrantOwn brings the lease of GrantOwn back, if somebody has restored a snapshot from before it. missing is called
// first, with the revision of that cluster.
func RegrantOwn(ctx context.Context, c *lab.Cluster, cli *clientv3.Client, name string, id int64, missing func(revision int64)) error {
	key := c.Spec.LoadPrefix() + ownLeases + name
	conn := cli.ActiveConnection()
	got, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte(key)})
	if err != nil || got.Count > 0 {
		return err
	}
	missing(got.Header.Revision)

	_, err = pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: int64(ownTTL / time.Second)})
	if err != nil && !errors.Is(rpctypes.Error(err), rpctypes.ErrLeaseExist) {
		return err
	}
	_, err = cli.Put(ctx, key, "", clientv3.WithLease(clientv3.LeaseID(id)))
	return err
}

// RemoveOwn takes the keys of lab.OwnPrefix away again, with their leases, and
// writes nothing where there are none. It needs a quorum, and waits for one as long
// as ctx allows.
func RemoveOwn(ctx context.Context, c *lab.Cluster) error {
	return withQuorum(ctx, c, func(ctx context.Context, cli *clientv3.Client) error {
		n, err := countOwn(ctx, c, cli)
		if err != nil || n == 0 {
			return err
		}
		leases, err := cli.Get(ctx, c.Spec.LoadPrefix()+ownLeases, clientv3.WithPrefix()) // with values, for the leases (FE52)
		if err != nil {
			return err
		}
		for _, kv := range leases.Kvs {
			if _, err := cli.Revoke(ctx, clientv3.LeaseID(kv.Lease)); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
				return err
			}
		}
		_, err = cli.Delete(ctx, c.Spec.LoadPrefix(), clientv3.WithPrefix())
		return err
	})
}

// withQuorum calls change, and calls it again while etcd answers that it has no
// quorum: members that have just come back answer that they timed out.
func withQuorum(ctx context.Context, c *lab.Cluster, change func(context.Context, *clientv3.Client) error) error {
	cli, err := Client(c)
	if err != nil {
		return err
	}
	defer cli.Close()
	var final error
	err = lab.Until(ctx, "a quorum", func(ctx context.Context) error {
		err := change(ctx, cli)
		if err != nil && !slices.ContainsFunc(disturbed, func(text string) bool { return strings.Contains(err.Error(), text) }) {
			final = err
			return nil
		}
		return err
	})
	if err = cmp.Or(final, err); err != nil {
		return fmt.Errorf("keys below %s: %w", c.Spec.LoadPrefix(), err)
	}
	return nil
}
