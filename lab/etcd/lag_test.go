package etcd_test

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func TestLag(t *testing.T) {
	look := []lab.Status{
		{Name: "m1", Up: true, Role: "leader", Term: 3, Index: 50}, // deposed
		{Name: "m2", Up: true, Role: "leader", Term: 4, Index: 100, Applied: 100},
		{Name: "m3", Up: true, Role: "follower", Term: 4, Index: 90, Applied: 80},
		{Name: "m4", Error: "gone"},
	}
	for name, want := range map[string]int{"m2": 0, "m3": 20} {
		if got, err := etcd.Lag(look, name); got != want || err != nil {
			t.Errorf("%s: %d, %v", name, got, err)
		}
	}
	for _, name := range []string{"m4", "m5"} {
		if _, err := etcd.Lag(look, name); err == nil {
			t.Errorf("%s: the lag of who does not answer is not known", name)
		}
	}
	if _, err := etcd.Lag(look[2:], "m3"); err == nil {
		t.Error("behind nobody")
	}
}
