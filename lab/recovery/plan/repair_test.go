package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// More than half of the voters say which data is right, also of those that
// could not be asked.
func TestBelieved(t *testing.T) {
	for _, c := range []struct {
		hashes []uint32 // by node
		voters int
		want   string
	}{
		{[]uint32{7, 7, 7}, 3, "m1, m2, m3"},
		{[]uint32{7, 8, 7}, 3, "m1, m3"},
		{[]uint32{7, 8, 9}, 3, ""},
		{[]uint32{7, 8}, 2, ""},
		{[]uint32{7}, 1, "m1"},
		{[]uint32{7, 7}, 4, ""},
		{[]uint32{7, 7, 8, 8}, 4, ""},
		{[]uint32{8, 7, 7, 7, 9}, 5, "m2, m3, m4"},
		{[]uint32{7, 7, 8}, 5, ""},
		{nil, 3, ""},
	} {
		var hashes []etcd.Hash
		for i, h := range c.hashes {
			hashes = append(hashes, etcd.Hash{Node: &lab.Node{Name: fmt.Sprint("m", i+1)}, Hash: h})
		}
		if got := strings.Join(findMajorityHash(hashes, c.voters), ", "); got != c.want {
			t.Errorf("%v of %d voters: %q is believed, want %q", c.hashes, c.voters, got, c.want)
		}
	}
}
