package drills

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestDrillsThatDisturbOtherLabs(t *testing.T) {
	for _, c := range []struct {
		driver string
		needs  lab.Capability
		want   bool
	}{
		{"ssh", lab.CapPower, true},
		{"ssh", lab.CapClock, true},
		{"ssh", lab.CapLinks, false},
		{"docker", lab.CapPower, false}, // each lab has containers of its own
	} {
		drills := []*lab.Drill{{}, {Needs: []lab.Capability{c.needs}}}
		if got := findDisturbing(c.driver, drills) == drills[1]; got != c.want {
			t.Errorf("%s on %s: %t, want %t", c.needs, c.driver, got, c.want)
		}
	}
}
