package etcd

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdrill/etcdrill/lab"
)

// sender sends a request to one member. Unlike a client, it never repeats it.
type sender func(context.Context, pb.KVClient, pb.MaintenanceClient) error

// request runs etcdctl with args on a member's host, so that the record has a command that people know. If only the client port
// is within reach, send makes the same request.
func request(ctx context.Context, e *lab.Env, m *lab.Node, send sender, args ...string) error {
	if e.Spec.IsEndpointsOnly() {
		return call(ctx, e.Cluster, m, send)
	}
	_, err := Tool(ctx, e, m, "etcdctl", args...)
	return err
}

func sendCompact(revision int64, physical bool) sender {
	return func(ctx context.Context, kv pb.KVClient, _ pb.MaintenanceClient) error {
		_, err := kv.Compact(ctx, &pb.CompactionRequest{Revision: revision, Physical: physical})
		return err
	}
}

func sendDefragment(ctx context.Context, _ pb.KVClient, mt pb.MaintenanceClient) error {
	_, err := mt.Defragment(ctx, &pb.DefragmentRequest{})
	return err
}

func sendDisarm(ctx context.Context, _ pb.KVClient, mt pb.MaintenanceClient) error {
	list, err := mt.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_GET})
	if err != nil {
		return err
	}
	for _, a := range list.Alarms {
		if _, err := mt.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: a.MemberID, Alarm: a.Alarm}); err != nil {
			return err
		}
	}
	return nil
}

// WaitForCompaction returns when a member has freed the pages of an earlier compaction. Each member does that in the background,
// and a defragmentation meanwhile would keep them. etcd refuses the repeated request only once that work is done.
func WaitForCompaction(ctx context.Context, c *lab.Cluster, m *lab.Node, revision int64) error {
	err := call(ctx, c, m, sendCompact(revision, true))
	if errors.Is(err, rpctypes.ErrGRPCCompacted) {
		return nil
	}
	return err
}

// PutKey writes a key through one member.
func PutKey(ctx context.Context, e *lab.Env, m *lab.Node, key, value string) error {
	return request(ctx, e, m, func(ctx context.Context, kv pb.KVClient, _ pb.MaintenanceClient) error {
		_, err := kv.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
		return err
	}, "put", key, value)
}

// DeleteKey deletes a key through one member.
func DeleteKey(ctx context.Context, e *lab.Env, m *lab.Node, key string) error {
	return request(ctx, e, m, func(ctx context.Context, kv pb.KVClient, _ pb.MaintenanceClient) error {
		_, err := kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(key)})
		return err
	}, "del", key)
}

// WaitUntilServing waits until a voting member answers a linearizable read, for which it must have caught up with a quorum.
func WaitUntilServing(ctx context.Context, c *lab.Cluster, m *lab.Node) error {
	return lab.Until(ctx, m.Name+" to serve", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(2*answer))
		defer cancel()
		_, err := RevisionOf(ctx, c, m, false)
		return err
	})
}
