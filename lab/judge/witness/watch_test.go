package witness

import (
	"context"
	"errors"
	"regexp"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

var errCompacted = errors.New("the history was compacted")

// watch passes on the events of a prefix from a revision on, until the stream breaks or take wants no more.
func watch(ctx context.Context, conn *grpc.ClientConn, prefix string, from int64, take func(*mvccpb.KeyValue) (wantsMore bool)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(conn).Watch(ctx)
	if err != nil {
		return err
	}
	create := &pb.WatchCreateRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix)), StartRevision: from}
	if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}); err != nil {
		return err
	}
	for {
		answer, err := stream.Recv()
		if err != nil {
			return err
		}
		if answer.CompactRevision > 0 {
			return errCompacted
		}
		for _, e := range answer.Events {
			if !take(e.Kv) {
				return nil
			}
		}
	}
}

// arrivals say when a watcher got the event of each revision.
type arrivals map[int64]time.Time

// follow watches the witness's keys through one member until ctx ends. After a break it pauses, and then resumes.
func follow(ctx context.Context, conn *grpc.ClientConn) arrivals {
	got, next := arrivals{}, int64(1)
	for ctx.Err() == nil {
		_ = watch(ctx, conn, ownPrefix, next, func(kv *mvccpb.KeyValue) bool { // The events that an error delays are the result.
			got[kv.ModRevision], next = time.Now(), kv.ModRevision+1
			return true
		})
		time.Sleep(requestInterval)
	}
	return got
}

// history is what etcd itself remembers of the load.
type history struct {
	ofClients []int64 // These are the revisions that the clients wrote.
	ofProbes  int
}

// readHistory returns nil if etcd no longer has all of it.
func readHistory(ctx context.Context, conn *grpc.ClientConn) (*history, error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	const prefix, lastKey = "load/", "load/witness"
	if _, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte(lastKey)}, grpc.WaitForReady(true)); err != nil {
		return nil, err
	}
	sharedKey := regexp.MustCompile(`/k\d+$`)
	var h history
	err := watch(ctx, conn, prefix, 1, func(kv *mvccpb.KeyValue) bool {
		switch {
		case string(kv.Key) == lastKey:
			return false
		case sharedKey.Match(kv.Key):
			h.ofClients = append(h.ofClients, kv.ModRevision)
		default:
			h.ofProbes++
		}
		return true
	})
	if errors.Is(err, errCompacted) {
		return nil, nil
	}
	return &h, err
}
