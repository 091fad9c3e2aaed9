package datadir

import (
	"hash/crc32"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap/snappb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Entries as etcd 3.5 writes them. It writes all fields of a request.
func TestDescribeV2(t *testing.T) {
	request := func(method, key string) []byte {
		b := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), 7)
		for field, text := range []string{method, key, "value"} {
			b = protowire.AppendString(protowire.AppendTag(b, protowire.Number(field+2), protowire.BytesType), text)
		}
		return protowire.AppendVarint(protowire.AppendTag(b, 5, protowire.VarintType), 0)
	}
	put := Marshal(t, &pb.InternalRaftRequest{ID: 1, Put: &pb.PutRequest{Key: []byte("color")}})
	for name, c := range map[string]struct {
		data []byte
		want string
	}{
		"empty":           {nil, ""},
		"API v3":          {put, ""},
		"a member":        {request("PUT", "/0/members/8e9e05c52164694d/attributes"), ""},
		"the version":     {request("PUT", "/0/version"), ""},
		"a key":           {request("PUT", "/1/overlay/net"), `PUT "/1/overlay/net"`},
		"a key like ours": {request("PUT", "/1/0/members/8e9e05c52164694d/attributes"), `PUT "/1/0/members/8e9e05c52164694d/attributes"`},
		"a deletion":      {request("DELETE", "/0/version"), `DELETE "/0/version"`},
		"time passes":     {request("SYNC", ""), `SYNC ""`},
		"in another one":  {protowire.AppendBytes(protowire.AppendTag(nil, 2, protowire.BytesType), request("PUT", "/1/a")), `PUT "/1/a"`},
	} {
		var r pb.InternalRaftRequest
		if got := describeV2(c.data, proto.Unmarshal(c.data, &r) != nil); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestV2Keys(t *testing.T) {
	file := func(store string) []byte {
		snapshot := Marshal(t, &raftpb.Snapshot{Data: []byte(store)})
		sum := crc32.Checksum(snapshot, crc32.MakeTable(crc32.Castagnoli))
		return Marshal(t, &snappb.Snapshot{Crc: &sum, Data: snapshot})
	}
	store := func(children string) string {
		return `{"Root":{"Path":"/","Value":"","Children":{"0":{"Path":"/0","Children":{"members":{"Path":"/0/members","Children":{}}}}` + children + `}},"CurrentIndex":5,"CurrentVersion":2}`
	}
	const users = `,"2":{"Path":"/2","Children":{"enabled":{"Path":"/2/enabled","Value":"false","Children":null},"roles":{"Path":"/2/roles","Children":{}}}}`
	for name, c := range map[string]struct {
		file     []byte
		emptyToo bool
		want     []string
		fails    bool
	}{
		"never used":         {file: file(store(`,"1":{"Path":"/1","Children":{}}`))},
		"a key":              {file: file(store(`,"1":{"Path":"/1","Children":{"color":{"Path":"/1/color","Value":"blue","Children":null}}}`)), want: []string{"/1/color"}},
		"hidden":             {file: file(store(`,"1":{"Path":"/1","Children":{"_etcd":{"Path":"/1/_etcd","Children":{}}}}`))},
		"no users left":      {file: file(store(users))},
		"no users, 3.6.0":    {file: file(store(users)), emptyToo: true, want: []string{"/2/enabled", "/2/roles"}},
		"a role":             {file: file(store(`,"2":{"Path":"/2","Children":{"roles":{"Path":"/2/roles","Children":{"guest":{"Path":"/2/roles/guest"}}}}}`)), want: []string{"/2/roles"}},
		"no store":           {file: file(`{}`), fails: true},
		"another checksum":   {file: append(file(store("")), 8, 1), fails: true},
		"cut":                {file: file(store(""))[:40], fails: true},
		"not written at all": {fails: true},
	} {
		got, err := v2Keys(c.file, c.emptyToo)
		if !slices.Equal(got, c.want) || (err != nil) != c.fails {
			t.Errorf("%s: %q, %v, want %q", name, got, err, c.want)
		}
	}
}
