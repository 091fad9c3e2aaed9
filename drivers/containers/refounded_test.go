package containers

import (
	"testing"
	"time"
)

func TestAClusterFoundedOverTheLastCopyIsFound(t *testing.T) {
	now := time.Now()
	installed := now.AddDate(0, -1, 0)
	lost := now.Add(-time.Hour)
	wiped := origin{volume: installed, joined: lost.Add(time.Minute)}
	founder := origin{volume: lost, isFounder: true}
	first := origin{volume: installed.Add(time.Second), isFounder: true}
	added := origin{volume: lost, joined: lost}
	for _, c := range []struct {
		name   string
		all    []origin
		isLost bool
	}{
		{name: "two founders on new volumes", all: []origin{wiped, founder, founder}, isLost: true},
		{name: "an ordinary restart with a stop hook", all: []origin{wiped, first, first}},
		{name: "a set that was scaled up", all: []origin{wiped, added, added}},
		{name: "one new volume", all: []origin{wiped, first, founder}},
		{name: "the old member still has its data", all: []origin{{volume: installed, joined: lost.Add(-time.Hour)}, founder, founder}},
	} {
		if notes := explainRefounding(c.all[0], c.all, now); (notes != nil) != c.isLost {
			t.Errorf("%s: %+v", c.name, notes)
		}
	}
}
