package diagnosis

import (
	"io"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/health"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// keepAnswers leaves what the client ports would show. Those of the last members don't answer.
func keepAnswers(s *Survey, answering int, refusal etcd.Refusal) {
	for i, h := range s.Hosts {
		x := newAnswering("http://"+h.Name+":2379", h.Servers[0].Answer.Status)
		x.Members = h.Servers[0].Members
		if i >= answering {
			x.Answer = survey.Answer{Refusal: refusal}
		}
		s.Hosts[i] = found.Host{Name: h.Name, Servers: []*found.Server{x}}
	}
}

func TestFindingsSayOnlyWhatIsKnownOfMembers(t *testing.T) {
	for name, c := range map[string]struct {
		spoil       func(s *Survey, last *found.Server)
		verdict     lab.Verdict
		says, never string
	}{
		"a stopped learner": {verdict: lab.Fail, says: "m3: etcd is not running", spoil: func(s *Survey, last *found.Server) {
			last.Members[2].Learner = true
			stop(s.Hosts, "", 2)
		}},
		"a lost learner": {verdict: lab.Fail, says: "member m3 of etcd does not answer", spoil: func(s *Survey, last *found.Server) {
			last.Members[2].Learner = true
			s.Hosts = s.Hosts[:2]
			s.Hosts[0].Reached[last.Members[2].PeerURLs[0]] = found.Closed
		}},
		"only a learner has a leader": {verdict: lab.Inconclusive, says: "it is a learner", spoil: func(s *Survey, last *found.Server) {
			last.Members[2].Learner = true
			s.Hosts = s.Hosts[2:]
		}},
		"an uncompared member": {verdict: lab.Fail, says: "did not end in time", never: "crictl", spoil: func(s *Survey, _ *found.Server) {
			stop(s.Hosts, "", 2)
			s.Uncompared = map[string]string{"m3:/var/lib/etcd": "their comparison did not end in time"}
		}},
		"a detail that was not read": {verdict: lab.Pass, says: "m3: not everything could be read there: EOF",
			spoil: func(_ *Survey, last *found.Server) { last.NoteGap(io.EOF) }},
		"data only on a learner": {verdict: lab.Fail, says: "files of the learner", spoil: func(s *Survey, last *found.Server) {
			last.Members[2].Learner = true
			stop(s.Hosts, "", 0, 1)
			s.Hosts[0].Servers[0].Data = survey.Missing
			s.Hosts[1].Servers[0].Data = survey.Missing
		}},
		"a name used twice": {verdict: lab.Pass, says: "name m1 is used by m1 and m3", spoil: func(_ *Survey, last *found.Server) {
			last.Settings.All["name"] = "m1"
		}},
		"a removed member's name": {verdict: lab.Fail, says: "name m1 is used by m1 and m3", spoil: func(s *Survey, last *found.Server) {
			last.Settings.All["name"] = "m1"
			stop(s.Hosts, "", 2)
			for _, x := range s.listServers() {
				x.Members = x.Members[:2]
			}
		}},
		"TLS on one side": {verdict: lab.Fail, says: "no peer-trusted-ca-file on m1, so", spoil: func(s *Survey, last *found.Server) {
			split := &survey.Split{Separate: true, Sides: []survey.Side{{Hosts: []string{"m1", "m2"}}, {Hosts: []string{"m3"}}}}
			for _, x := range s.listServers() {
				x.Split = split
				x.Settings.All["initial-advertise-peer-urls"] = "http://" + x.host.Name + ":2380"
			}
			last.Settings.All["initial-advertise-peer-urls"] = "https://m3:2380"
			s.Hosts[1].Servers[0].Settings.All["peer-transport-security/trusted-ca-file"] = "/ca.crt"
		}},
		"structs in the log": {verdict: lab.Fail, says: "peerURLs: unequal", never: "{", spoil: func(s *Survey, _ *found.Server) {
			stop(s.Hosts, "peerURLs {ClusterID:c Members:[&{ID:1 Attributes:{Name:m1}}]}: rpc error: code = Unknown desc = unequal", 2)
		}},
		"a closed parent": {verdict: lab.Fail, says: "chmod a+x '/srv/a b'", never: "chown", spoil: func(s *Survey, last *found.Server) {
			stop(s.Hosts, "", 2)
			last.Cause = cause.Cause{Kind: cause.ClosedParent, Path: "/srv/a b"}
		}},
		"two closed endpoints": {verdict: lab.Fail, says: "--survivor --member m1", never: "stays on", spoil: func(s *Survey, _ *found.Server) {
			s.Hosts[0].Servers[0].Answer.Status.Leader = ""
			keepAnswers(s, 1, etcd.ClosedPort)
		}},
		"an endpoint that its peers miss": {verdict: lab.Fail, says: "m3: it is down or cut off", spoil: func(s *Survey, _ *found.Server) {
			keepAnswers(s, 2, etcd.NoAnswer)
			s.Hosts[2].Servers[0].Problem = "not compared"
			s.Tests = map[string]health.Report{"m1:": {Samples: []health.Sample{{Member: "m1", Connected: map[string]bool{"2": true}}}}}
			s.listClusters()[0].markLost()
		}},
		"an endpoint without metrics": {verdict: lab.Pass, says: "the room in its quota", spoil: func(s *Survey, _ *found.Server) {
			keepAnswers(s, 3, "")
			s.Tests = map[string]health.Report{"m1:": {Samples: []health.Sample{{Member: "m1"}}}}
		}},
	} {
		s := &Survey{At: today, Hosts: newHosts()}
		c.spoil(s, s.Hosts[2].Servers[0])
		d := s.Diagnose()
		got := render(d)
		if d.Verdict != c.verdict || !strings.Contains(got, c.says) || c.never != "" && strings.Contains(got, c.never) {
			t.Errorf("%s: %s with\n%s", name, d.Verdict, got)
		}
	}
}

func newAnswering(url string, status lab.Status) *found.Server {
	r := survey.NewRecord(survey.Answer{Status: status})
	r.SetStatus(url, status)
	return found.ServerOf(*r, "")
}
