package datadir

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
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
	"github.com/etcdrill/etcdrill/lab/etcd/ondisk"
)

// Up to 3.5, etcd has a second store, of the API v2. 3.6 does not start if that has keys of clients,
// or if the log has requests that change them (FE67).

// memberAttributes and clusterVersion are what etcd itself writes into the store.
var memberAttributes = regexp.MustCompile(`^/0/members/[[:xdigit:]]{1,16}/attributes$`)

const clusterVersion = "/0/version"

// v2Request is a request of the API v2. Paths of clients' keys begin with /1/, those of users and roles with /2/.
type v2Request struct{ method, path string }

// parseV2 reads an entry of a log as a request of the API v2. old tells that it is no request of the API v3.
func parseV2(data []byte, old bool) (r v2Request, ok bool) {
	etcd.Fields(data, func(field protowire.Number, typ protowire.Type, body []byte) {
		if typ != protowire.BytesType {
			return
		}
		switch text, _ := protowire.ConsumeBytes(body); field {
		case 2:
			r.method = string(text)
		case 3:
			r.path = string(text)
		}
	})
	if !isMethod(r.method) { // a request in another one
		return parseV2([]byte(r.method), true)
	}
	return r, old || r.method != ""
}

// isChange tells whether the request writes or deletes something of a client.
func (r v2Request) isChange() bool {
	writes := slices.Contains([]string{http.MethodPut, http.MethodPost, http.MethodDelete}, r.method)
	return writes && !strings.HasPrefix(r.path, "/0/")
}

// describeV2 describes an entry of a log that 3.6 refuses as one of the API v2, such as
// `PUT "/1/color"`. It is empty for other entries.
func describeV2(data []byte, old bool) string {
	r, ok := parseV2(data, old)
	isOwn := r.method == http.MethodPut && (memberAttributes.MatchString(r.path) || r.path == clusterVersion)
	if !ok || isOwn {
		return ""
	}
	return fmt.Sprintf("%s %q", r.method, r.path)
}

// FindV2Keys finds the v2 keys that a member may have: those of its last raft snapshot, and those that were written
// since. The log doesn't say whether a deletion succeeded, so a deleted key counts until the next raft snapshot.
func FindV2Keys(ctx context.Context, m *lab.Node, log Log) OnlyCopy {
	var found OnlyCopy
	add := func(path string) { found.add("v2:" + strings.TrimPrefix(path, "/1")) }
	for _, path := range log.v2Written {
		add(path)
	}
	if log.Snapshot == 0 {
		return found
	}

	file, err := readSnapFile(ctx, m, log.Snapshot)
	var root *v2Node
	if err == nil {
		root, err = parseV2Store(file)
	}
	if err != nil {
		found.Unknown = "its v2 store can't be read: " + err.Error()
		return found
	}
	delete(root.Children, "0") // etcd's own
	root.eachKey(add)
	return found
}

func readSnapFile(ctx context.Context, m *lab.Node, index uint64) ([]byte, error) {
	var data bytes.Buffer
	dir := path.Join(m.Etcd.DataDir, "member", "snap")
	argv := []string{"sh", "-c", `cat "$1"/*-"$2".snap`, "sh", dir, fmt.Sprintf("%016x", index)}
	_, err := m.Host.Run(ctx, lab.Cmd{Argv: argv, Stdout: &data})
	return data.Bytes(), err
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
	file, err := readSnapFile(ctx, m, snapshot)
	if err != nil {
		return nil, fmt.Errorf("raft snapshot of %s: %w", m.Name, err)
	}
	// The directories of users and roles stay when their last one is deleted.
	emptyToo := slices.Compare(release[:], []int{3, 6, 3}) < 0
	keys, err := v2Keys(file, emptyToo)
	if err != nil {
		return nil, fmt.Errorf("raft snapshot of %s in %s: %w", m.Name, m.Etcd.DataDir, err)
	}
	return keys, nil
}

// v2Node is a key or a directory of the store.
type v2Node struct {
	Path     string
	Children map[string]*v2Node
}

func (n *v2Node) eachKey(do func(path string)) {
	if n.Children == nil { // an empty directory has an empty map
		do(n.Path)
	}
	for _, child := range n.Children {
		child.eachKey(do)
	}
}

// parseV2Store returns the root of the store in a file with a raft snapshot.
func parseV2Store(file []byte) (*v2Node, error) {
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
	return store.Root, nil
}

// v2Keys finds keys of clients in a file with a raft snapshot. emptyToo adds those of users and
// roles that are empty directories.
func v2Keys(file []byte, emptyToo bool) ([]string, error) {
	root, err := parseV2Store(file)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, name := range slices.Sorted(maps.Keys(root.Children)) {
		top := root.Children[name]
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
	if len(packed.Data) == 0 || ondisk.Checksum(0, packed.Data) != packed.GetCrc() {
		return nil, errors.New("it is damaged")
	}
	var s raftpb.Snapshot
	return &s, proto.Unmarshal(packed.Data, &s)
}
