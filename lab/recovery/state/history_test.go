package state

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

func TestOutdatedDisksMayNotFormAQuorum(t *testing.T) {
	nodes := []Node{{Name: "m1"}, {Name: "m2"}, {Name: "m3"}}
	current := datadir.Log{End: datadir.Position{Term: 2, Index: 20}, Commit: 20}
	old := datadir.Log{End: datadir.Position{Term: 2, Index: 10}, Commit: 10}
	uncommitted := datadir.Log{End: current.End, Commit: 10}

	for name, c := range map[string]struct {
		logs    []datadir.Log
		refused bool
	}{
		"one lags":                    {[]datadir.Log{current, current, old}, false},
		"one has uncommitted entries": {[]datadir.Log{uncommitted, old, old}, false},
		"two lack committed entries":  {[]datadir.Log{old, current, old}, true},
	} {
		err := verifyCommitted(nodes, c.logs, []string{"m1", "m2", "m3"}, 3)
		if (err != nil) != c.refused {
			t.Errorf("%s: %v, want a refusal: %v", name, err, c.refused)
		}
	}
}
