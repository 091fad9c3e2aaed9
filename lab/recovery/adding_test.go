package recovery

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// Whether a release adds a member is known before the first step. A dead member that was removed
// for a new one never comes back.
func TestAddingBesideDeadMembers(t *testing.T) {
	five := []string{"m1", "m2", "m3", "m4", "m5"}
	for _, c := range []struct {
		name     string
		releases string // of the members that are up; the last one is that of all others too
		down     []string
		members  []string
		lax      string // members that were started with strict-reconfig-check=false
		refused  string
	}{
		{"all up, old", "3.5.10", nil, five, "", ""},
		{"two of five dead, 3.5.10", "3.5.10", []string{"m4", "m5"}, five, "", "m5 is down, and m1 runs etcd 3.5.10"},
		{"two of five dead, 3.6.0", "3.6.0", []string{"m4", "m5"}, five, "", "m5 is down, and m1 runs etcd 3.6.0"},
		{"two of five dead, the last such 3.6", "3.6.10", []string{"m4", "m5"}, five, "", "m5 is down"},
		{"two of five dead, 3.5.35", "3.5.35", []string{"m4", "m5"}, five, "", ""},
		{"two of five dead, 3.6.16", "3.6.16", []string{"m4", "m5"}, five, "", ""},
		{"two of five dead, 3.7.0", "3.7.0", []string{"m4", "m5"}, five, "", ""},
		{"two of five dead, half upgraded", "3.5.35 3.5.10 3.5.35", []string{"m4", "m5"}, five, "", "m2 runs etcd 3.5.10"},
		{"two of five dead, no check", "3.5.10", []string{"m4", "m5"}, five, "m1 m2 m3", ""},
		{"two of five dead, one checks", "3.5.10", []string{"m4", "m5"}, five, "m1 m2", "m3 runs etcd 3.5.10"},
		{"one of three dead", "3.5.10", []string{"m3"}, five[:3], "", ""},
		{"what is no release", "main", []string{"m4", "m5"}, five, "", "m1 runs etcd main"},
	} {
		e := bare(6)
		was := standing("", c.members...)
		releases := strings.Fields(c.releases)
		for i := range was.Members {
			x := &was.Members[i]
			if x.Down = slices.Contains(c.down, x.Name); !x.Down {
				x.Version = releases[min(i, len(releases)-1)]
			}
			if strings.Contains(c.lax, x.Name) {
				e.Nodes[i].Etcd.Started = map[string]string{"strict-reconfig-check": "false"}
			}
		}
		out := c.members[len(c.members)-1]
		if len(c.down) > 0 {
			out = c.down[0]
		}
		steps, err := (&members.Replace{Decided: plan.Replace{Was: was, Out: out, In: "m6", Dead: len(c.down) > 0}}).Steps(e)
		switch {
		case c.refused == "" && err != nil:
			t.Errorf("%s: %s", c.name, err)
		case c.refused != "" && (lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), c.refused) || !strings.Contains(err.Error(), "`shrink` to 3 members")):
			t.Errorf("%s: %d steps, %v, want a refusal that says %q", c.name, len(steps), err, c.refused)
		}
	}
}
