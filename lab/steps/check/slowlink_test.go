package check

import (
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

func TestOnlyAMembersSlowLinkToTheClientsExcusesATimeout(t *testing.T) {
	slow := lab.Rule{Delay: time.Second}
	toClients := lab.LinkRule{From: "m1", To: "client", Rule: slow}
	for name, c := range map[string]struct {
		rules []lab.LinkRule
		want  bool
	}{
		"no fault":           {},
		"to the clients":     {rules: []lab.LinkRule{toClients}, want: true},
		"from the clients":   {rules: []lab.LinkRule{{From: "client", To: "m1", Rule: slow}}, want: true},
		"of another member":  {rules: []lab.LinkRule{{From: "m2", To: "client", Rule: slow}}},
		"to a peer":          {rules: []lab.LinkRule{{From: "m1", To: "m2", Rule: slow}}},
		"it is also cut":     {rules: []lab.LinkRule{toClients, {From: "client", To: "m1", Rule: lab.Rule{Drop: true}}}},
		"it also rejects":    {rules: []lab.LinkRule{toClients, {From: "client", To: "m1", Rule: lab.Rule{Reject: true}}}},
		"only a peer is cut": {rules: []lab.LinkRule{toClients, {From: "m2", To: "m1", Rule: lab.Rule{Drop: true}}}, want: true},
	} {
		if got := isOnlySlowed(c.rules, "m1"); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
