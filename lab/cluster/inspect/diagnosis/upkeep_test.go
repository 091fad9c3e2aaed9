package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func newKeptServer(host string, all map[string]string) server {
	s := server{Server: &found.Server{}, host: &found.Host{Name: host}}
	s.Settings.All = all
	s.Data = survey.Present
	return s
}

func TestOnlyValuesThatMeanSomethingElseDiffer(t *testing.T) {
	for name, test := range map[string]struct {
		a, b map[string]string
		want string
	}{
		"a default that is spelled out": {a: map[string]string{quotaKey: "0", "election-timeout": "1000"}, b: map[string]string{}},
		"two spellings of a period": {
			a: map[string]string{"auto-compaction-retention": "1"}, b: map[string]string{"auto-compaction-retention": "60m"}},
		"unknown settings": {a: map[string]string{quotaKey: "8"}},
		"a secret":         {a: map[string]string{"initial-cluster-token": "x"}, b: map[string]string{}},
		"a quota":          {a: map[string]string{quotaKey: "8"}, b: map[string]string{}, want: "2147483648 on b; 8 on a"},
	} {
		c := &cluster{survey: &Survey{}, servers: []server{newKeptServer("a", test.a), newKeptServer("b", test.b)}}
		got := c.explainSettings(c.servers)
		if (len(got) > 0) != (test.want != "") || !strings.Contains(fmt.Sprint(got), test.want) {
			t.Errorf("%s: got %v, want %q", name, got, test.want)
		}
	}
}

func TestAHalfDoneUpgradeIsReported(t *testing.T) {
	servers := []server{newKeptServer("a", nil), newKeptServer("b", nil)}
	servers[0].Answer.Status.Version = "3.5.35"
	for version, want := range map[string]int{"3.5.35": 0, "": 0, "3.6.16": 1} {
		servers[1].Answer.Status.Version = version
		if got := explainVersions(servers); len(got) != want {
			t.Errorf("beside %q: got %v", version, got)
		}
	}
}

func TestAnOldDropInIsRemovedOnlyIfTheOwnersFilesAreSafe(t *testing.T) {
	for name, test := range map[string]struct {
		owners map[string]string
		isSafe bool
	}{
		"the same settings": {owners: map[string]string{}, isSafe: true},
		"a larger quota":    {owners: map[string]string{quotaKey: "8589934592"}, isSafe: true},
		"a smaller quota":   {owners: map[string]string{quotaKey: "1000"}},
		"force-new-cluster": {owners: map[string]string{"force-new-cluster": "true"}},
		"another data-dir":  {owners: map[string]string{"data-dir": "/other"}},
		"unknown settings":  {},
	} {
		s := newKeptServer("a", map[string]string{})
		s.HidingDropIn = &found.HidingDropIn{File: "/settings.conf", Settings: test.owners, Differing: slices.Sorted(maps.Keys(test.owners))}
		fix := explainHidingDropIn(s)[0].Fix
		if hasCommand := slices.ContainsFunc(fix, func(a lab.Advice) bool { return a.Place != lab.PlaceNone }); hasCommand != test.isSafe {
			t.Errorf("%s: got %v", name, fix)
		}
	}
}

func TestADisabledUnitWithoutDataCountsOnlyIfItsMemberIsListed(t *testing.T) {
	const url = "http://10.0.0.3:2380"
	peer := newKeptServer("a", nil)
	peer.Wanted = true
	peer.Members = []etcd.Listed{{Name: "n3", PeerURLs: []string{url}}}
	for name, want := range map[string]bool{"n3": true, "old": false} {
		s := newKeptServer("c", map[string]string{"initial-advertise-peer-urls": url})
		s.Settings.Name = name
		s.Data = survey.Missing
		s.host.Addresses = []string{"10.0.0.3"}
		if got := s.isEmptyMemberOf([]server{peer, s}); got != want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
