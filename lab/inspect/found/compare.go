package found

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// compare sets Server.Split.
func compare(ctx context.Context, hosts []Host, ways []lab.Host) {
	var described []survey.Host
	var servers []*Server
	for i := range hosts {
		h := &hosts[i]
		for _, s := range h.Servers {
			if s.isLeftOver() && slices.ContainsFunc(h.Servers, func(o *Server) bool { return !o.isLeftOver() }) {
				continue // another one has taken its place
			}
			a := s.Answer
			servers, described = append(servers, s), append(described, survey.Host{
				Name: h.Name, Member: s.Member, Cluster: s.Cluster, Members: s.Members, Status: a.Status, Files: s.Node(ways[i]),
				Running: s.PID != 0, Serves: a.Serves(),
				PeerURLs: s.listPeerURLs(h, hosts), Configured: survey.ParseInitialCluster(s.Settings.All["initial-cluster"]),
			})
		}
	}
	for _, split := range survey.Find(ctx, described) {
		var concerned []*Server
		matters := !split.Sides[0].Serves // else old data matters only if something will start it
		for i, s := range servers {
			if side := split.SideOf(described[i].Name); side >= 0 && split.Sides[side].Cluster == s.Cluster {
				concerned, matters = append(concerned, s), matters || side > 0 && !s.isLeftOver()
			}
		}
		for _, s := range concerned {
			if matters {
				s.Split = &split
			}
		}
	}
}

func (s *Server) isLeftOver() bool { return !s.Wanted && s.PID == 0 }

// listPeerURLs lists the URLs that the server advertises to its peers, and those in any member list that lead to it.
func (s *Server) listPeerURLs(h *Host, all []Host) []string {
	out := strings.Split(s.Settings.All["initial-advertise-peer-urls"], ",")
	for i := range all {
		for _, other := range all[i].Servers {
			for _, m := range other.Members {
				for _, raw := range m.PeerURLs {
					if u, err := url.Parse(all[i].Resolve(raw)); err == nil && h.hasName(u.Hostname()) && listensAt(s.Settings.PeerURLs, u) {
						out = append(out, raw)
					}
				}
			}
		}
	}
	return out
}
