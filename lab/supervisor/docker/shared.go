package docker

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// markSharedHost finds containers that are members of one cluster. A host stands for one member, so only package compose can
// repair them. One that is stopped is no leftover as long as the others expect it.
func markSharedHost(h *found.Host) {
	var names []string
	for _, s := range h.Servers {
		isExpected := slices.ContainsFunc(h.Servers, func(other *found.Server) bool { return expects(other, s) })
		s.SharesHost = isExpected || slices.ContainsFunc(h.Servers, func(other *found.Server) bool { return expects(s, other) })
		hasSuccessor := slices.ContainsFunc(h.Servers, func(other *found.Server) bool {
			return other.Wanted && isSameProject(s, other) && peerURL(s) == peerURL(other)
		})
		if isExpected && !hasSuccessor {
			s.Wanted = true
		}
		if s.SharesHost {
			names = append(names, s.Docker)
		}
	}
	if len(names) == 0 {
		return
	}
	slices.Sort(names)
	h.Notes = append(h.Notes, found.Note{
		What: "the containers " + lab.JoinAll(names) + " are members on the same machine, which etcdrill repairs only through Docker's API",
		Fix:  []string{"# on that machine, as a user who may use Docker:", recoverThere(names[0])},
	})
}

func recoverThere(container string) string {
	return lab.Quote([]string{"etcdrill", "recover", "localhost", "--unit", container})
}

func peerURL(s *found.Server) string { return s.Settings.AdvertisedPeerURLs()[0] }

func isSameProject(a, b *found.Server) bool {
	return a.Docker != "" && b.Docker != "" && slices.Equal(a.Files, b.Files)
}

func expects(s, other *found.Server) bool {
	peers := survey.ParseInitialCluster(s.Settings.All["initial-cluster"])
	return isSameProject(s, other) && peerURL(s) != peerURL(other) && slices.Contains(peers, peerURL(other))
}
