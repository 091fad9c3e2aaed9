package diagnosis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// No command may cost data: what is not known leads to the logs, or to nothing.
func TestCommandsInALab(t *testing.T) {
	type servers = []*found.Server
	up := func(alarms ...string) *found.Server {
		return newAnswering("", lab.Status{Up: true, Leader: "1", Alarms: alarms})
	}
	silent := func(problem string) *found.Server {
		s := newAnswering("", lab.Status{})
		s.Problem = problem
		return s
	}
	ended := func(exit string, kind cause.Kind) *found.Server {
		return &found.Server{Manager: &found.Manager{},
			Wanted: true, Data: survey.Present, Exit: exit, Cause: cause.Cause{Kind: kind}}
	}
	empty := ended("", "")
	empty.Data = survey.Missing
	ahead := ended("killed", "")
	ahead.Only = "changes of 1 key"

	const replace = "member replace m1 --with m1"
	for name, c := range map[string]struct {
		servers servers
		want    string
	}{
		"all is well":                  {servers{up()}, ""},
		"a member was killed":          {servers{ended("killed", ""), up(), up()}, "do start m1"},
		"its data is gone":             {servers{empty, up(), up()}, replace},
		"its data is older":            {servers{ended("exit 2", cause.LogBehind), up(), up()}, replace},
		"it ended for another reason":  {servers{ended("exit 1", ""), up(), up()}, "logs m1"},
		"it runs and says nothing":     {servers{silent(""), up(), up()}, "logs m1"},
		"it has more than the others":  {servers{ahead, up(), up()}, replace},
		"its host does not answer":     {servers{silent("no route"), up(), up()}, ""},
		"the leader has not noticed":   {servers{empty, up()}, "recover-quorum"},
		"no data anywhere":             {servers{empty}, "backup list"},
		"data where no host answers":   {servers{empty, silent("no route")}, "recover-quorum"},
		"slow hosts":                   {servers{silent(""), silent("")}, ""},
		"only a damaged database":      {servers{ended("exit 2", cause.DatabaseDamaged)}, "recover-quorum"},
		"full disks come first":        {servers{ended("exit 1", cause.DiskFull), up()}, "do start m1; recover-quorum"},
		"full":                         {servers{up("NOSPACE")}, "member free-space"},
		"different data":               {servers{up("CORRUPT")}, "member repair"},
		"different data, and one down": {servers{ended("", ""), up("CORRUPT"), up()}, "do start m1"},
	} {
		s := Survey{Access: ByNodes}
		for i, server := range c.servers {
			s.Hosts = append(s.Hosts, found.Host{Name: fmt.Sprint("m", i+1), Servers: servers{server}})
		}
		d := s.Diagnose()
		var commands []string
		for _, f := range d.Findings {
			if command, ok := strings.CutPrefix(lab.JoinMessage(f.Remedy.Commands(), " && ").String(), "etcdrill "); ok {
				commands = append(commands, command)
			}
		}
		if got := strings.Join(commands, "; "); got != c.want || (d.Verdict == lab.Pass) != (name == "all is well") {
			t.Errorf("%s: %s with %q, want %q", name, d.Verdict, got, c.want)
		}
	}
}
