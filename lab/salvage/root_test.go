package salvage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// An old page in the place of the root leads to a part of the keys. The others are found, or a doubt covers them.
func TestStaleRootOfKeys(t *testing.T) {
	const keys, last = 1000, 1001 // in a tree of three levels
	var all []*mvccpb.KeyValue
	for revision := int64(2); revision <= last; revision++ {
		all = append(all, &mvccpb.KeyValue{Key: fmt.Append(nil, "key", revision), Value: bytes.Repeat([]byte("v"), 900), CreateRevision: revision, ModRevision: revision, Version: 1})
	}
	for name, c := range map[string]struct {
		compacted int64
		path      []int // from the root to the page that replaces it; -1 is the last child
		lostEnd   bool
		early     bool // the first revision is in doubt
	}{
		"a leaf":                              {compacted: last - 10, path: []int{1, 1}, early: true},
		"a branch":                            {compacted: last - 10, path: []int{1}, early: true},
		"a branch, and no writes since":       {compacted: last, path: []int{1}, early: true},
		"the first branch":                    {compacted: last - 10, path: []int{0}},
		"the last branch, without its end":    {compacted: last - 10, path: []int{-1}, lostEnd: true, early: true},
		"the right root, without its end":     {compacted: last - 10, lostEnd: true},
		"the right root, and a deletion last": {compacted: last + 1},
	} {
		t.Run(name, func(t *testing.T) {
			data := makeDatabase(t, c.compacted, all...)
			page := func(id uint64) []byte { return data[id*snapshotPage:][:snapshotPage] }
			buckets := decodeNode(page(datadir.ReadMetas(data)[0].Root), 0).elements
			root := binary.LittleEndian.Uint64(buckets[slices.IndexFunc(buckets, func(e element) bool { return string(e.key) == "key" })].value)
			descend := func(path ...int) []byte {
				p := page(root)
				for _, i := range path {
					children := decodeNode(p, 0).elements
					p = page(children[(i+len(children))%len(children)].child)
				}
				return p
			}
			if c.lostEnd {
				clear(descend(-1, -1)[:8]) // its number; a scan still finds its records
			}
			copy(page(root)[8:], descend(c.path...)[8:])

			a, err := openDatabase(t, data).Save(t.Context(), t.TempDir()+"/saved.db", 0)
			if err != nil {
				t.Fatal(err)
			}
			damaged, early := c.lostEnd || c.path != nil, slices.Contains(a.Doubtful, "key2")
			if a.Keys != keys || (len(a.Damage) > 0) != damaged || early != c.early {
				t.Errorf("%d keys, damage %v, doubts %v; want %d keys, damage: %v, the first key in doubt: %v", a.Keys, a.Damage, a.Doubts, keys, damaged, c.early)
			}
		})
	}
}
