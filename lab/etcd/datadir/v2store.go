package datadir

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.etcd.io/etcd/server/v3/etcdserver/api/snap/snappb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Up to 3.5, etcd has a second store, of the API v2. 3.6 does not start if that has keys of clients,
// or if the log has requests that change them (FE67).

// memberAttributes and clusterVersion are what etcd itself writes into the store.
var memberAttributes = regexp.MustCompile(`^/0/members/[[:xdigit:]]{1,16}/attributes$`)

const clusterVersion = "/0/version"

// describeV2 describes an entry of a log that 3.6 refuses as one of the API v2, such as
// `PUT "/1/color"`. It is empty for other entries. old tells that the entry is no request of the API v3.
func describeV2(data []byte, old bool) string {
	var method, key string
	etcd.Fields(data, func(field protowire.Number, typ protowire.Type, body []byte) {
		if typ != protowire.BytesType {
			return
		}
		switch text, _ := protowire.ConsumeBytes(body); field {
		case 2:
			method = string(text)
		case 3:
			key = string(text)
		}
	})
	switch {
	case method == "" && !old:
		return "" // of the API v3, or empty
	case method != "" && !isMethod(method): // a request in another one
		return describeV2([]byte(method), true)
	case method == http.MethodPut && (memberAttributes.MatchString(key) || key == clusterVersion):
		return ""
	}
	return fmt.Sprintf("%s %q", method, key)
}

// isMethod tells whether a text is a method of the API v2, such as PUT or QGET.
func isMethod(text string) bool {
	return strings.Trim(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == ""
}

// ReadV2Keys reads which keys and directories of clients are in a member's store of the API v2, as of
// a raft snapshot, and keep a release of 3.6 from starting.
func ReadV2Keys(ctx context.Context, m *lab.Node, snapshot uint64, release [3]int) ([]string, error) {
	if snapshot == 0 {
		return nil, nil // it begins empty
	}
	var data bytes.Buffer
	dir := path.Join(m.Etcd.DataDir, "member", "snap")
	_, err := m.Host.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", `cat "$1"/*-"$2".snap`, "sh", dir, fmt.Sprintf("%016x", snapshot)}, Stdout: &data})
	if err != nil {
		return nil, fmt.Errorf("raft snapshot of %s: %w", m.Name, err)
	}
	// The directories of users and roles stay when their last one is deleted.
	emptyToo := slices.Compare(release[:], []int{3, 6, 3}) < 0
	keys, err := v2Keys(data.Bytes(), emptyToo)
	if err != nil {
		return nil, fmt.Errorf("raft snapshot of %s in %s: %w", m.Name, dir, err)
	}
	return keys, nil
}

// v2Node is a key or a directory of the store.
type v2Node struct {
	Path     string
	Children map[string]*v2Node
}

// v2Keys finds keys of clients in a file with a raft snapshot. emptyToo adds those of users and
// roles that are empty directories.
func v2Keys(file []byte, emptyToo bool) ([]string, error) {
	s, err := parseRaftSnapshot(file)
	if err != nil {
		return nil, err
	}
	var store struct{ Root *v2Node }
	if err := json.Unmarshal(s.Data, &store); err != nil {
		return nil, err
	}
	if store.Root == nil {
		return nil, errors.New("it has no store")
	}
	var out []string
	for _, name := range slices.Sorted(maps.Keys(store.Root.Children)) {
		top := store.Root.Children[name]
		if name == "0" { // etcd's own
			continue
		}
		for _, child := range slices.Sorted(maps.Keys(top.Children)) {
			// etcd does not list names that begin with an underscore.
			if n := top.Children[child]; !strings.HasPrefix(child, "_") && (name != "2" || emptyToo || len(n.Children) > 0) {
				out = append(out, n.Path)
			}
		}
	}
	return out, nil
}

// parseRaftSnapshot reads a .snap file.
func parseRaftSnapshot(file []byte) (*raftpb.Snapshot, error) {
	var packed snappb.Snapshot
	if err := proto.Unmarshal(file, &packed); err != nil {
		return nil, err
	}
	if len(packed.Data) == 0 || crc32.Checksum(packed.Data, walTable()) != packed.GetCrc() {
		return nil, errors.New("it is damaged")
	}
	var s raftpb.Snapshot
	return &s, proto.Unmarshal(packed.Data, &s)
}
