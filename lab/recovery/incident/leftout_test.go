package incident

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

func TestOnlyAPlanThatLeavesAMemberOutAsksForAWipe(t *testing.T) {
	read := &survey.Record{Name: "m1"}
	gone := &survey.Record{Name: "m2", PeerURLs: []string{"http://192.0.2.2:2380"}, Unread: &survey.ReadFailure{}}
	vacated := []found.Host{{Name: "second", Addresses: []string{"192.0.2.2"}}}
	occupied := []found.Host{{Name: "second", Addresses: []string{"192.0.2.2"}, Servers: []*found.Server{{}}}}
	answers := &survey.Record{Name: "m3", Unread: &survey.ReadFailure{Answered: true}}
	rebuild := plan.Option{Action: plan.RecoverQuorum, ReplacesAll: true}
	start := plan.Option{Action: plan.StartMembers}

	for name, c := range map[string]struct {
		option  plan.Option
		members survey.Records
		hosts   []found.Host
		want    string
	}{
		"a rebuild without a member": {option: rebuild, members: survey.Records{read, gone, answers}, want: "Wipe the disk of m2 before"},
		"its host was read":          {option: rebuild, members: survey.Records{gone}, hosts: vacated, want: "Nothing starts etcd on second"},
		"its host has an etcd":       {option: rebuild, members: survey.Records{gone}, hosts: occupied, want: "Wipe the disk of m2"},
		"a rebuild of all members":   {option: rebuild, members: survey.Records{read}},
		"a start keeps the member":   {option: start, members: survey.Records{read, gone}},
	} {
		previewed := map[string]*Plan{c.option.Key(): {}}
		got := describe([]plan.Option{c.option}, previewed, c.members, c.hosts)[0].ToDo
		if !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: want %q, got %q", name, c.want, got)
		}
	}
}
