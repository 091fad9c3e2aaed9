package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Identity has the ids of a member and its cluster. They are in the member's WAL.
type Identity struct {
	Member  uint64
	Cluster uint64
}

// String writes both ids as etcdctl does.
func (i Identity) String() string {
	return "member " + etcd.HexID(i.Member) + " of cluster " + etcd.HexID(i.Cluster)
}

// ParseIdentity is the inverse of String: the ids as hexadecimal numbers. ok is
// false for what is no identity.
func ParseIdentity(text string) (member, cluster string, ok bool) {
	rest, named := strings.CutPrefix(text, "member ")
	member, cluster, ok = strings.Cut(rest, " of cluster ")
	return member, cluster, named && ok
}

// WALHead is how many bytes of a WAL file are enough for WALIdentity.
const WALHead = 512

// WALIdentity reads the identity from the first bytes of any file of a WAL.
func WALIdentity(head []byte) (Identity, error) {
	var id Identity
	found := false
	err := eachRecord(bytes.NewReader(head), func(r *walpb.Record, _ int64) (bool, error) {
		if r.GetType() != wal.MetadataType {
			return true, nil
		}
		var m pb.Metadata
		if err := proto.Unmarshal(r.Data, &m); err != nil {
			return false, err
		}
		id, found = Identity{Member: m.GetNodeID(), Cluster: m.GetClusterID()}, true
		return false, nil
	})
	if err == nil && !found {
		err = errors.New("it does not say whose it is")
	}
	if err != nil {
		return id, fmt.Errorf("WAL: %w", err)
	}
	return id, nil
}
