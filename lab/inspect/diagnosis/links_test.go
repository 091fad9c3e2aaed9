package diagnosis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// render prints a diagnosis as doctor does.
func render(d Diagnosis) (text string) {
	for _, f := range d.Findings {
		text += fmt.Sprintf("%s %s\n%s\n", f.Urgency, f.Headline(), lab.JoinMessage(f.Fix, "\n").String())
	}
	return text + d.Describe()
}

func TestBrokenLinkOfAServingClusterIsUrgentIfItCanNeverComeBack(t *testing.T) {
	scheme := survey.Link{URL: "URL", Failed: survey.LayerScheme, Why: "why"}
	mislisted := scheme
	mislisted.Instead = "http://10.0.0.2:2380"
	dropped := survey.Link{Failed: survey.LayerPort}
	for name, c := range map[string]struct {
		there, back survey.Link
		verdict     lab.Verdict
		says        string
	}{
		"one way":     {there: scheme, verdict: lab.Pass, says: "soon m1 can't reach m2 at URL: why"},
		"both ways":   {there: scheme, back: scheme, verdict: lab.Fail, says: "won't come back after a restart"},
		"a wrong URL": {there: mislisted, verdict: lab.Fail, says: "member update 2 --peer-urls=http://10.0.0.2:2380"},
		"a firewall":  {there: dropped, back: dropped, verdict: lab.Pass, says: "not safe to restart m1 and m2"},
	} {
		hosts := newHosts()
		link := func(from found.Host, l survey.Link, to string) {
			l.To = to
			from.Servers[0].Links = []survey.Link{l}
		}
		link(hosts[0], c.there, "m2")
		link(hosts[1], c.back, "m1")
		d := (&Survey{At: today, Hosts: hosts}).Diagnose()
		if got := render(d); d.Verdict != c.verdict || !strings.Contains(got, c.says) {
			t.Errorf("%s: %s with\n%s", name, d.Verdict, got)
		}
	}
}

func TestMemberIsUnhealthyIfNoClientURLCanWork(t *testing.T) {
	closed := survey.Link{URL: "URL", Failed: survey.LayerPort}
	for name, c := range map[string]struct {
		links   []survey.Link
		verdict lab.Verdict
	}{
		"its only URL": {links: []survey.Link{closed}, verdict: lab.Fail},
		"one of two":   {links: []survey.Link{closed, {}}, verdict: lab.Pass},
		"no route":     {links: []survey.Link{{URL: "URL", Failed: survey.LayerRoute}}, verdict: lab.Pass},
	} {
		hosts := newHosts()
		hosts[1].Servers[0].ClientLinks = c.links
		d := (&Survey{At: today, Hosts: hosts}).Diagnose()
		if got := render(d); d.Verdict != c.verdict || !strings.Contains(got, "m2: etcd advertises URL") {
			t.Errorf("%s: %s with\n%s", name, d.Verdict, got)
		}
	}
}

func TestMemberThatWasAddedWithAWrongPortIsRelisted(t *testing.T) {
	for added, advice := range map[string]string{"https://10.0.0.2:2379": "member update 9", "https://10.0.0.7:2380": "member remove 9"} {
		hosts := newHosts()
		stop(hosts, "", 1)
		s := hosts[1].Servers[0]
		s.Settings.All["initial-advertise-peer-urls"] = "https://10.0.0.2:2380"
		s.Members[1] = etcd.Listed{ID: 9, PeerURLs: []string{added}} // All hosts share this list.
		if got := render((&Survey{At: today, Hosts: hosts}).Diagnose()); !strings.Contains(got, advice) {
			t.Errorf("added at %s:\n%s", added, got)
		}
	}
}
