package diagnosis

import (
	"slices"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

func TestAnUnseenMemberOfASharedHostIsNoGoodNews(t *testing.T) {
	const command = "etcdrill recover localhost --unit a"
	isAdvised := func(f Finding) bool {
		return f.Urgency == Unknown && slices.ContainsFunc(f.Fix, lab.Script(command).Equal)
	}
	hosts := newHosts()
	hosts[0].Servers[0].Supervision.RecoverOnHost = command
	if findings := explain(hosts, nil, time.Now()); slices.ContainsFunc(findings, isAdvised) {
		t.Errorf("all members serve: %+v", findings)
	}
	if findings := explain(hosts[:2], nil, time.Now()); !slices.ContainsFunc(findings, isAdvised) {
		t.Errorf("one member is missing: %+v", findings)
	}
}
