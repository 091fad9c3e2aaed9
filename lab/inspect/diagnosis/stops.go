package diagnosis

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// AdviseStops is for a repair of certificates. It names the running members that would then begin to take writes, before
// anybody has chosen the data with which the cluster continues. After such writes, each choice loses some.
func AdviseStops(findings []Finding) (stops []Finding) {
	seen := map[server]bool{}
	for _, f := range findings {
		for _, s := range f.servers {
			harm := describeEarlyService(f, s)
			isStopped := !s.Runs() && !s.Starting
			if harm == "" || isStopped || seen[s] {
				continue
			}
			seen[s] = true
			what := "with valid certificates, its etcd would " + harm
			stops = append(stops, newFinding(Now, s.host.Name, what, []lab.Advice{s.adviseStop()}, splitBrain))
		}
	}
	return stops
}

// describeEarlyService is empty if it does no harm that a server of the finding begins to serve.
func describeEarlyService(f Finding, s server) string {
	switch {
	case s.isApart() && s.isOnIdleSide(f.servers):
		return "take writes that the other side of the split brain never gets"
	case slices.ContainsFunc(f.servers, func(other server) bool { return other.Answer.Serves() }):
		return ""
	case f.Remedy.Kind == RestoreCopy:
		return "serve clients without the writes that only an unused copy may have"
	case s.Split != nil && !s.Split.Separate:
		return "serve clients with other data than its peers"
	}
	return ""
}

// isOnIdleSide tells that the server's side of a split brain has enough hosts for a quorum, and doesn't serve.
func (s server) isOnIdleSide(all []server) bool {
	at := s.Split.SideOf(s.host.Name)
	if at < 0 {
		return false
	}
	servesThere := func(other server) bool { return other.Answer.Serves() && s.Split.SideOf(other.host.Name) == at }
	return s.Split.Sides[at].HasQuorum() && !slices.ContainsFunc(all, servesThere)
}

func (s server) adviseStop() lab.Advice {
	if s.Unit == "" {
		return lab.Comment("stop its etcd, and keep it from restarting")
	}
	return lab.OnHost("systemctl", "stop", s.Unit)
}
