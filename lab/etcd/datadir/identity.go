package datadir

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Identity says whose data a directory has. Its WAL tells. The zero value means that there is no data.
type Identity struct {
	Member, Cluster string // ids, hexadecimal
	Unknown         string // why the WAL doesn't tell
}

func newIdentity(member, cluster uint64) Identity {
	return Identity{Member: etcd.HexID(member), Cluster: etcd.HexID(cluster)}
}

// HasData tells whether there is a WAL, whole or damaged.
func (i Identity) HasData() bool { return i != Identity{} }

// IsKnown tells whether the ids could be read.
func (i Identity) IsKnown() bool { return i.Member != "" }

// String is for messages.
func (i Identity) String() string {
	switch {
	case i.IsKnown():
		return "member " + i.Member + " of cluster " + i.Cluster
	case i.HasData():
		return "unknown: " + i.Unknown
	}
	return "no data"
}

// The form of an identity in journals and backups.
const (
	storedMember  = "member "
	storedCluster = " of cluster "
	storedUnknown = "unknown: "
)

// MarshalText writes the form of journals and backups.
func (i Identity) MarshalText() ([]byte, error) {
	switch {
	case i.IsKnown():
		return []byte(storedMember + i.Member + storedCluster + i.Cluster), nil
	case i.HasData():
		return []byte(storedUnknown + i.Unknown), nil
	}
	return nil, nil
}

// UnmarshalText reads it. Any other text is data of an unknown member.
func (i *Identity) UnmarshalText(text []byte) error {
	rest, named := strings.CutPrefix(string(text), storedMember)
	if member, cluster, ok := strings.Cut(rest, storedCluster); named && ok && member != "" {
		*i = Identity{Member: member, Cluster: cluster}
	} else {
		*i = Identity{Unknown: cmp.Or(strings.TrimPrefix(string(text), storedUnknown), string(text))}
	}
	return nil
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
		id, found = newIdentity(m.GetNodeID(), m.GetClusterID()), true
		return false, nil
	})
	if err == nil && !found {
		err = errors.New("it doesn't record which member it belongs to")
	}
	if err != nil {
		return id, fmt.Errorf("WAL: %w", err)
	}
	return id, nil
}
