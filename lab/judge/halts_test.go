package judge

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestAMemberIsDownForAsLongAsAVerifiedFaultStopsIt(t *testing.T) {
	see := func(at float64, role string) lab.Event {
		status := lab.Status{Name: "m1", ID: "1", Up: role != "", Role: role, Term: 2}
		return lab.Event{T: at, Kind: lab.EventStatus, Host: "m1", Status: &status}
	}
	inject := func(name string) lab.Event {
		return lab.Event{T: 2, Kind: lab.EventFault, Fault: "f", Name: name, Selector: &lab.Selector{Names: []string{"m1"}}}
	}
	active := lab.Event{T: 2.1, Kind: lab.EventActive, Fault: "f"}
	healed := lab.Event{T: 5, Kind: lab.EventHealed, Fault: "f"}

	for name, c := range map[string]struct {
		events []lab.Event
		want   string
	}{
		"late statuses":  {[]lab.Event{inject("crash"), active, see(3, ""), healed, see(7, "follower")}, "1 leader, 2 , 5 follower"},
		"early return":   {[]lab.Event{inject("pause"), active, see(3, ""), see(4, "follower"), healed}, "1 leader, 2 , 4 follower"},
		"no return yet":  {[]lab.Event{inject("crash"), active, see(3, ""), healed}, "1 leader, 2 "},
		"no status yet":  {[]lab.Event{inject("crash"), active}, "1 leader, 2 "},
		"not verified":   {[]lab.Event{inject("crash"), see(3, "")}, "1 leader, 3 "},
		"a gentle stop":  {[]lab.Event{inject("stop"), active, see(3, "")}, "1 leader, 3 "},
		"a later reason": {[]lab.Event{inject("pause"), active, healed, see(9, "")}, "1 leader, 9 "},
	} {
		var got []string
		for _, change := range ReadRoles(append([]lab.Event{see(1, "leader")}, c.events...)).Members["m1"] {
			got = append(got, fmt.Sprint(change.T, " ", change.Role))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
