package backup

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

func TestAMemberThatAnotherLogLacksIsNoLearner(t *testing.T) {
	member := func(id string, voters ...uint64) *survey.Record {
		return &survey.Record{Identity: datadir.Identity{Member: id}, Log: datadir.Log{Voters: voters}}
	}
	for name, c := range map[string]struct {
		own, longest *survey.Record
		role         string
	}{
		"both agree":            {own: member("2", 1, 2), longest: member("1", 1, 2), role: Voter},
		"both were forced":      {own: member("2", 2), longest: member("1", 1), role: Voter},
		"it was left behind":    {own: member("2", 1, 2), longest: member("1", 1), role: Voter},
		"it was removed":        {own: member("2", 1, 2, 3), longest: member("1", 1, 3)},
		"it has applied that":   {own: member("2", 1), longest: member("1", 1)},
		"no log names any vote": {own: member("2"), longest: member("1"), role: Voter},
	} {
		if got := inferRole(c.own, c.longest); got != c.role {
			t.Errorf("%s: its role is %q, want %q", name, got, c.role)
		}
	}
}
