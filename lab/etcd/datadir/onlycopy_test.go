package datadir

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// store answers reads as a member that has made changes, from revision 2 on. A change is KEY=VALUE,
// or KEY for a deletion. An empty one is a revision whose record was lost.
type store struct {
	pb.UnimplementedKVServer
	changes []string
	compact int64
}

func (s *store) revision() int64 { return int64(len(s.changes)) + 1 }

func (s *store) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	switch {
	case r.Revision > s.revision():
		return nil, rpctypes.ErrGRPCFutureRev
	case r.Revision > 0 && r.Revision < s.compact:
		return nil, rpctypes.ErrGRPCCompacted
	case r.Revision == 0:
		r.Revision = s.revision()
	}
	var kvs []*mvccpb.KeyValue
	for i, c := range s.changes[:r.Revision-1] {
		key, value, put := strings.Cut(c, "=")
		inRange := key >= string(r.Key) && (string(r.RangeEnd) == "\x00" || key < string(r.RangeEnd))
		if key != string(r.Key) && !inRange || key == "" {
			continue
		}
		kvs = slices.DeleteFunc(kvs, func(kv *mvccpb.KeyValue) bool { return string(kv.Key) == key })
		if put {
			kvs = append(kvs, &mvccpb.KeyValue{Key: []byte(key), Value: []byte(value), ModRevision: int64(i) + 2})
		}
	}
	slices.SortFunc(kvs, func(a, b *mvccpb.KeyValue) int { return strings.Compare(string(a.Key), string(b.Key)) })
	out := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: s.revision()}, Kvs: kvs, Count: int64(len(kvs))}
	if r.Limit > 0 && r.Limit < int64(len(kvs)) {
		out.Kvs, out.More = kvs[:r.Limit], true
	}
	return out, nil
}

func (s *store) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	out := &pb.TxnResponse{Header: &pb.ResponseHeader{}, Succeeded: true}
	for _, op := range r.Success {
		one, err := s.Range(ctx, op.GetRequestRange())
		if err != nil {
			return nil, err
		}
		out.Responses = append(out.Responses, &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: one}})
	}
	return out, nil
}

// serve makes a member of a store.
func (s *store) serve(t *testing.T, name string) *lab.Node {
	t.Helper()
	h := testenv.Host{Listener: bufconn.Listen(1 << 16)}
	server := grpc.NewServer()
	pb.RegisterKVServer(server, s)
	go func() { _ = server.Serve(h.Listener) }()
	t.Cleanup(server.Stop)
	url := "http://" + name + ":2379"
	return &lab.Node{Name: name, Host: h, Etcd: lab.Etcd{ClientURL: url, LocalURL: url, DataDir: t.TempDir()}}
}

// write writes the store as a database into the data directory of a node.
func (s *store) write(t *testing.T, m *lab.Node) {
	t.Helper()
	keys := Bucket{}
	for i, c := range s.changes {
		key, value, _ := strings.Cut(c, "=")
		keys.AddChange(t, i+2, key, value, 0)
	}
	WriteBuckets(t, DatabasePath(m.Etcd.DataDir), map[string]Bucket{"key": keys})
}

// What only one member has is history. Other bytes at the same revision are damage.
func TestCompareHistories(t *testing.T) {
	t.Parallel()
	var many []string
	for i := range 1200 {
		many = append(many, fmt.Sprintf("many/%04d=x", i))
	}
	common := []string{"a=1", "b=1", "c=1"}
	for name, test := range map[string]struct {
		a, b         []string // after the common ones
		compA, compB int64
		onlyA, onlyB string
		unknown      bool // of a
	}{
		"the same":                           {a: []string{"d=1", "a"}, b: []string{"d=1", "a"}},
		"one has more":                       {a: []string{"order=paid"}, onlyA: "order"},
		"each has something":                 {a: []string{"order=paid", "a=2"}, b: []string{"x=1", "b=2"}, onlyA: "a order", onlyB: "b x"},
		"other bytes":                        {a: []string{"order=paid"}, b: []string{"order=paie"}},
		"a lost record":                      {a: []string{""}, b: []string{"order=paid"}, onlyB: "order"},
		"a deletion":                         {a: []string{"a"}, b: []string{"x=1"}, onlyA: "a", onlyB: "x"},
		"a change that was lost, not there":  {a: []string{"", "d=1"}, b: []string{"a=2", "d=1"}, onlyB: "a"},
		"a change applied twice":             {a: []string{"d=1", "d=1", "e=1"}, b: []string{"d=1", "e=1"}, onlyA: "d e", onlyB: "e"},
		"what etcdrill writes":               {a: []string{lab.OwnPrefix + "x=1"}},
		"many keys":                          {a: append([]string{"order=paid"}, many...), b: append([]string{"other=1"}, many...), onlyA: "order", onlyB: "other"},
		"compacted, and overwritten there":   {a: []string{"order=paid", "x=1"}, b: []string{"order=open", "order=late"}, compB: 6, onlyA: "order x", onlyB: "order"},
		"a deletion that may be lost record": {a: []string{"", "x=1"}, b: []string{"order=paid", "x=1"}, compA: 6, onlyB: "order", unknown: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var sides [2]*side
			for i, s := range []*store{{changes: slices.Concat(common, test.a), compact: test.compA}, {changes: slices.Concat(common, test.b), compact: test.compB}} {
				m := s.serve(t, fmt.Sprint("m", i+1))
				cli, err := etcd.Local(&lab.Cluster{}, m)
				if err != nil {
					t.Fatal(err)
				}
				defer cli.Close()
				sides[i] = &side{hash: etcd.Hash{Node: m, Revision: s.revision(), Compact: s.compact}, cli: cli, keys: etcd.NewKeyReader(cli, "", s.revision(), clientv3.WithKeysOnly())}
			}
			if err := compareSides(t.Context(), sides[0], sides[1]); err != nil {
				t.Fatal(err)
			}
			a, b := sides[0].only, sides[1].only
			if strings.Join(a.Keys, " ") != test.onlyA || strings.Join(b.Keys, " ") != test.onlyB || a.Count != len(a.Keys) || b.Count != len(b.Keys) {
				t.Errorf("only a: %s, only b: %s, want %q and %q", a, b, test.onlyA, test.onlyB)
			}
			if (a.Unknown != "") != test.unknown || b.Unknown != "" {
				t.Errorf("unknown: %q, %q", a.Unknown, b.Unknown)
			}
		})
	}
}

// The last changes in the database of a stopped member are looked up in one that runs.
func TestLookUpChanges(t *testing.T) {
	t.Parallel()
	common := []string{"a=1", "b=1", "c=1"}
	for name, test := range map[string]struct {
		stopped, running []string // after the common ones
		compact          int64
		another          bool // cluster
		only             string
		unknown          bool
	}{
		"nothing since":                         {},
		"the others went on":                    {running: []string{"d=1", "a=2", "b"}},
		"it went on":                            {stopped: []string{"order=paid", "a"}, only: "a order"},
		"both went on":                          {stopped: []string{"order=paid", "a=2"}, running: []string{"x=1", "a=3", "b=2"}, only: "a order"},
		"a deletion that the others have":       {stopped: []string{"a"}, running: []string{"a", "x=1"}},
		"the others went on for long":           {running: []string{"d=1", "a=2", "b"}, compact: 7},
		"its last change was overwritten since": {stopped: []string{"a=2"}, running: []string{"a=2", "a=3"}, compact: 6, unknown: true},
		"both went on for long":                 {stopped: []string{"order=paid", "b=2"}, running: []string{"x=1", "y=1", "a=3"}, compact: 7, only: "b order"},
		"a new cluster without its last change": {stopped: []string{"order=paid"}, running: []string{"a=2", "a=3"}, compact: 6, another: true, only: "order"},
		"a new cluster with all":                {stopped: []string{"order=paid"}, running: []string{"order=paid", "a=3"}, another: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &lab.Node{Name: "m1", Host: testenv.Host{}, Etcd: lab.Etcd{DataDir: t.TempDir()}}
			(&store{changes: slices.Concat(common, test.stopped)}).write(t, m)
			l := &lookup{running: (&store{changes: slices.Concat(common, test.running), compact: test.compact}).serve(t, "m2"), one: !test.another}
			if err := l.compare(t.Context(), &lab.Cluster{}, m); err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(l.only.Keys, " "); got != test.only || (l.only.Unknown != "") != test.unknown {
				t.Errorf("only %q, unknown %q, want %q, %v", got, l.only.Unknown, test.only, test.unknown)
			}
		})
	}
}

// Logs that have parted may continue with the same entries.
func TestParted(t *testing.T) {
	log := func(end uint64, sums ...uint64) Log { return Log{End: Position{Term: 2, Index: end}, sums: sums} }
	for name, c := range map[string]struct {
		one, other Log
		from, to   uint64
	}{
		"equal":                    {log(5, 3, 4, 5), log(5, 3, 4, 5), 6, 5},
		"one is behind":            {log(5, 3, 4, 5), log(4, 4), 5, 4},
		"they part":                {log(7, 3, 4, 5, 6, 7), log(6, 2, 3, 4, 50, 60), 5, 6},
		"they part and meet again": {log(7, 3, 4, 5, 6, 7), log(7, 3, 40, 50, 6, 7), 4, 5},
		"nothing in common":        {log(9, 8, 9), log(4, 3, 4), 1, 0},
	} {
		if from, to := c.one.parted(c.other); from != c.from || to != c.to {
			t.Errorf("%s: from %d to %d, want %d to %d", name, from, to, c.from, c.to)
		}
	}
}
