package found

import (
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// AsPeer describes one of the host's servers as an end of links. members is the newest list of its cluster.
func (o *Host) AsPeer(s *Server, h lab.Host, members []etcd.Listed) survey.Peer {
	listed, _ := s.FindListed(members)
	return survey.Peer{Name: o.Name, Host: h, Record: &s.Record, URLs: listed.PeerURLs, Names: o.Names,
		Settings: s.Settings.ChangePaths(s.HostPath), Isolated: s.rest != "" || s.Network() != nil}
}
