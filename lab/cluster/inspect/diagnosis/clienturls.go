package diagnosis

import (
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// explainClientURLs is about a member that serves, but not where it sends its clients. That is only a warning if another of
// its URLs may work, or if clients may have names and routes that the members lack.
func (c *cluster) explainClientURLs(s server) (out []Finding) {
	if len(findMoved(c.voters, found.Moved)) > 0 {
		return nil
	}
	mayWork := slices.ContainsFunc(s.ClientLinks, func(l survey.Link) bool {
		return l.Failed == "" || l.Failed == survey.LayerName || l.Failed == survey.LayerRoute
	})
	urgency := Now
	if mayWork {
		urgency = Soon
	}

	for _, l := range s.ClientLinks {
		if l.Failed == "" {
			continue
		}
		what := fmt.Sprintf("etcd advertises %s to its clients, but %s", l.URL, l.Why)
		f := s.newFinding(urgency, what, lab.Comment("check the firewall, or correct advertise-client-urls or "+
			"listen-client-urls and restart it").Does(lab.VerbRestart, ""))
		if s.Supervision.NoShell {
			f.Fix = lab.Comments("a Service leads only to members that are ready. If this lasts, correct advertise-client-urls or " +
				"listen-client-urls in " + s.Supervision.Definition)
		}
		if l.Failed == survey.LayerCertificate {
			f.Fix = lab.Comments("give it a server certificate that is also valid for " + l.Refused.Name)
		}
		if l.Failed == survey.LayerCertificate && urgency == Now && !s.Supervision.NoShell {
			f.Fix[0].Text += byRecover
			f.Remedy.ServerCertificate = l.Refused
		}
		out = append(out, f)
	}
	return out
}
