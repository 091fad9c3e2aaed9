package diagnosis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

func TestCertificatesWaitForMembersThatLackWhatACopyHas(t *testing.T) {
	for name, c := range map[string]struct {
		remedy RemedyKind
		member survey.Record
		unit   string
		want   string
	}{
		"it runs":           {remedy: RestoreCopy, member: survey.Record{PID: 7}, unit: "kv", want: "systemctl stop kv"},
		"it restarts":       {remedy: RestoreCopy, member: survey.Record{Starting: true}, want: "stop its etcd"},
		"it is stopped":     {remedy: RestoreCopy},
		"it serves already": {remedy: RestoreCopy, member: survey.Record{PID: 7, Answer: survey.Answer{Health: survey.Healthy}}},
		"there is no copy":  {remedy: Start, member: survey.Record{PID: 7}},
	} {
		s := server{Server: &found.Server{Record: c.member, Unit: c.unit}, host: &found.Host{Name: "m1"}}
		got := ""
		for _, f := range AdviseStops([]Finding{{Remedy: Remedy{Kind: c.remedy}, servers: []server{s}}}) {
			got += fmt.Sprint(f.Fix)
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestCertificatesPutNoSideOfASplitIntoService(t *testing.T) {
	check := ruletest.Phrases(t)
	split := &survey.Split{Separate: true, Sides: []survey.Side{
		{Hosts: []string{"m1", "m2"}, Members: make([]etcd.Listed, 3)},
		{Hosts: []string{"m3"}, Members: make([]etcd.Listed, 1)},
	}}
	stops := func(s *ruleSite) string {
		s.all(func(m *found.Server) { m.Split = split })
		var hosts []string
		for _, f := range AdviseStops(s.Diagnose().Findings) {
			hosts = append(hosts, f.Host)
		}
		return fmt.Sprint(hosts)
	}
	silent := func(members ...int) *ruleSite { return newRuleSite().refusing(etcd.NoAnswer, members...) }

	check("both sides would take writes", stops(silent(1, 2, 3)), "[m1 m2 m3]")
	check("the stopped side may be the one to keep", stops(silent(1, 2).stopped(3)), "[m1 m2]")
	check("a side that serves goes on", stops(silent(2, 3)), "[m3]")
	check("all are stopped", stops(newRuleSite().stopped(1, 2, 3)), "[]")
	split.Sides[1].Members = split.Sides[0].Members
	check("a minority takes no writes", stops(silent(3)), "[]")
	split.Separate = false
	check("two histories would form one quorum", stops(silent(1, 2, 3)), "[m1 m2 m3]")
	check("they have one already", stops(silent(3)), "[]")
}
