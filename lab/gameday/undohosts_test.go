package gameday

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func TestUndoFindsMembersThatHaveJoined(t *testing.T) {
	url := func(name string) string { return "http://" + name + ":2380" }
	newHost := func(name string, members ...string) found.Host {
		s := &found.Server{DataDir: "/data", PID: 7, Answer: survey.Answer{Health: survey.Healthy}}
		s.Settings.All = map[string]string{"initial-advertise-peer-urls": url(name)}
		for _, m := range members {
			s.Members = append(s.Members, etcd.Listed{Name: m, PeerURLs: []string{url(m)}, ClientURLs: []string{url(m)}})
		}
		return found.Host{Name: name, Servers: []*found.Server{s}}
	}
	record := &Record{Members: []Member{{Host: "old", PeerURL: url("old")}}}
	seen := []found.Host{newHost("old", "old", "spare"), newHost("neighbour", "neighbour"), newHost("spare", "old", "spare")}

	if joined, err := findJoined(seen, seen[0].Servers, record); err != nil || len(joined) != 1 || joined[0].Host != "spare" {
		t.Errorf("%+v, %v, want only the spare", joined, err)
	}
	if _, err := findJoined(seen[:2], seen[0].Servers, record); err == nil || !strings.Contains(err.Error(), "member spare") {
		t.Errorf("without its host: %v, want a refusal", err)
	}
}
