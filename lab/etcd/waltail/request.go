package waltail

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

const (
	longestKey   = 32
	longestValue = 16
	// internalRequest describes what members write for themselves, such as their versions.
	internalRequest = "metadata"
)

// describeEntry says in a few words what an entry asks for. Of requests about users it gives only the kind.
func describeEntry(entry *raftpb.Entry) string {
	if entry.GetType() != raftpb.EntryNormal {
		return "membership change"
	}
	if len(entry.Data) == 0 {
		return "no-op"
	}
	var request pb.InternalRaftRequest
	if proto.Unmarshal(entry.Data, &request) != nil {
		return internalRequest // Up to etcd 3.5, they have an older format.
	}
	if write := describeWrite(request.Put, request.DeleteRange); write != "" {
		return write
	}
	for _, op := range slices.Concat(request.GetTxn().GetSuccess(), request.GetTxn().GetFailure()) {
		key := string(op.GetRequestPut().GetKey()) + string(op.GetRequestDeleteRange().GetKey())
		if key != "" {
			return cmp.Or(describeBulk(key), "txn on "+showKey(key))
		}
	}
	if request.Alarm != nil {
		return "alarm " + strings.ToLower(request.Alarm.GetAction().String())
	}
	name := datadir.NameRequest(&request)
	if name == datadir.NoWrite || strings.HasPrefix(name, "cluster ") {
		return internalRequest
	}
	return name
}

func describeWrite(put *pb.PutRequest, deletion *pb.DeleteRangeRequest) string {
	key := string(put.GetKey()) + string(deletion.GetKey())
	switch bulk := describeBulk(key); {
	case key == "":
		return ""
	case bulk != "":
		return bulk
	case len(deletion.GetRangeEnd()) > 0:
		return "delete from " + showKey(key)
	case deletion != nil:
		return "delete " + showKey(key)
	case len(put.Value) > longestValue:
		return fmt.Sprintf("put %s (%s)", showKey(key), lab.Counted(len(put.Value), "byte"))
	}
	return fmt.Sprintf("put %s %s", showKey(key), lab.ShowKey(string(put.Value)))
}

// describeBulk gives the many writes of etcdrill itself one description, so that they share a span and hide no other entry.
func describeBulk(key string) string {
	for _, prefix := range []string{"load/", "seed/", lab.OwnPrefix} {
		if strings.HasPrefix(key, prefix) {
			return "test writes"
		}
	}
	return ""
}

func showKey(key string) string {
	if len(key) > longestKey {
		return lab.ShowKey(key[:longestKey]) + "…"
	}
	return lab.ShowKey(key)
}
