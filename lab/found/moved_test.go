package found

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

func TestFindMove(t *testing.T) {
	const old, own, all = "https://203.0.113.1:2380", "https://10.0.0.1:2380", "https://0.0.0.0:2380"
	for name, x := range map[string]struct {
		listed, listens, tells string
		want                   Move
	}{
		"at home":                    {own, own, own, Stayed},
		"by name":                    {"https://one:2380", all, "https://one:2380", Stayed},
		"behind a router":            {old, own, old, Stayed},
		"at all addresses":           {old, all, old, MaybeMoved},
		"moved":                      {old, old, old, Moved},
		"moved, and changed by hand": {old, own, own, Moved},
	} {
		s := &Server{Settings: etcd.StartSettings{PeerURLs: []string{x.listens}, All: map[string]string{"initial-advertise-peer-urls": x.tells}}}
		if got := s.FindMove([]string{x.listed}, []string{"127.0.0.1", "10.0.0.1"}); got != x.want {
			t.Errorf("%s: %d, want %d", name, got, x.want)
		}
	}
}
