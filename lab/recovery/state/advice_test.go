package state

import (
	"errors"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
)

// Each command is one that can't cost data: what is not known leads to the logs.
func TestAdvise(t *testing.T) {
	data := datadir.DataFiles{WAL: true, Database: true}
	up := lab.Status{Name: "m1", Up: true}
	two := []lab.Status{up, {Name: "m2"}}
	full := []lab.Status{{Name: "m1", Up: true, Alarms: []string{"NOSPACE"}}}
	corrupt := []lab.Status{{Name: "m1", Up: true, Alarms: []string{"CORRUPT"}}}
	for name, c := range map[string]struct {
		serves    bool
		look      []lab.Status
		down      []DownMember
		different string
		want      []string
	}{
		"all is well":                 {true, []lab.Status{up, {Name: "m4", Absent: true}}, nil, "", nil},
		"a member was stopped":        {true, two, []DownMember{{name: "m2", files: data, exit: "terminated"}}, "", []string{"etcdrill do start m2"}},
		"a member was killed":         {true, two, []DownMember{{name: "m2", files: data, exit: "killed"}}, "", []string{"etcdrill do start m2"}},
		"its data is gone":            {true, two, []DownMember{{name: "m2"}}, "", []string{"etcdrill member replace m2 --with m2"}},
		"its data is older":           {true, two, []DownMember{{name: "m2", files: data, exit: "exit 2", Cause: cause.Cause{Kind: cause.LogBehind}}}, "", []string{"etcdrill member replace m2 --with m2"}},
		"it ended for another reason": {true, two, []DownMember{{name: "m2", files: data, exit: "exit 1", Cause: cause.Cause{Line: "fatal: something new"}}}, "", []string{"etcdrill logs m2"}},
		"it runs and says nothing":    {true, two, []DownMember{{name: "m2", running: true, files: data}}, "", []string{"etcdrill logs m2"}},
		"it has more than the others": {true, two, []DownMember{{name: "m2", files: data, exit: "killed", only: `changes of 1 key ("a")`}}, "", []string{"etcdrill member replace m2 --with m2"}},
		"its host does not answer":    {true, two, []DownMember{{name: "m2", problem: errors.New("no route")}}, "", []string{""}},
		"no quorum":                   {false, two, []DownMember{{name: "m2"}}, "", []string{"etcdrill recover-quorum"}},
		"no data anywhere":            {false, two[1:], []DownMember{{name: "m2"}}, "", []string{"etcdrill backup list"}},
		"data where no host answers":  {false, two[1:], []DownMember{{name: "m2", problem: errors.New("no route")}}, "", []string{"", ""}},
		"slow hosts":                  {false, []lab.Status{{Name: "m1"}, {Name: "m2"}}, []DownMember{{name: "m1", running: true}, {name: "m2", running: true}}, "", []string{""}},
		"a slow cluster":              {false, []lab.Status{{Name: "m1", Up: true, Leader: "1"}}, nil, "", []string{""}},
		"a database without a WAL": {false, two[1:], []DownMember{{name: "m2", dataDir: "/d", files: datadir.DataFiles{Database: true, Revision: 9}, Cause: cause.Cause{Kind: cause.WALMissing}}}, "",
			[]string{"etcdrill recover-quorum"}},
		"only an old database":         {false, two[1:], []DownMember{{name: "m2", files: datadir.DataFiles{WAL: true, Database: true, Revision: 9}, Cause: cause.Cause{Kind: cause.DatabaseBehind}}}, "", []string{"etcdrill recover-quorum"}},
		"only a damaged database":      {false, two[1:], []DownMember{{name: "m2", files: datadir.DataFiles{Database: true, Revision: 9}, Cause: cause.Cause{Kind: cause.DatabaseDamaged}}}, "", []string{"etcdrill recover-quorum"}},
		"full disks come first":        {false, two, []DownMember{{name: "m2", files: data, Cause: cause.Cause{Kind: cause.DiskFull}}}, "", []string{"etcdrill do start m2", "etcdrill recover-quorum"}},
		"full":                         {true, full, nil, "", []string{"etcdrill member free-space"}},
		"different data":               {true, corrupt, nil, "", []string{"etcdrill member repair"}},
		"different data, no alarm":     {true, two[:1], nil, "revision 7 (m1), revision 9 (m2)", []string{"etcdrill member repair"}},
		"different data, and one down": {true, slices.Concat(corrupt, two[1:]), []DownMember{{name: "m2", files: data}}, "", []string{"etcdrill do start m2"}},
	} {
		var got []string
		for _, a := range advise(c.serves, c.look, c.down, c.different) {
			got = append(got, a.Command)
			if a.What == "" {
				t.Errorf("%s: %q without a reason", name, a.Command)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
