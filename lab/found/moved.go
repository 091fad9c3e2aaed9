package found

import (
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Move says whether a host has lost the address at which its member is listed.
type Move int

const (
	// Stayed: the host has the address, or the settings say that a router leads it there.
	Stayed Move = iota
	// MaybeMoved: the member listens at all addresses, which fits a router as well as a move.
	MaybeMoved
	// Moved: the settings name an address to listen at that is gone, or they tell others a new one.
	Moved
)

// FindMove compares the URLs at which a member is listed with its settings and the addresses of its host.
func (s *Server) FindMove(listed, addresses []string) Move {
	parse := func(raw string) net.IP {
		u, err := url.Parse(strings.TrimSpace(raw))
		if err != nil {
			return nil
		}
		return net.ParseIP(u.Hostname())
	}
	here := func(raw string) bool {
		ip := parse(raw)
		return ip != nil && !ip.IsLoopback() && slices.ContainsFunc(addresses, func(a string) bool { return ip.Equal(net.ParseIP(a)) })
	}
	gone := func(raw string) bool { return parse(raw) != nil && !etcd.IsLocalURL(raw) && !here(raw) }
	switch {
	case len(addresses) < 2 || len(listed) == 0: // not known
		return Stayed
	case slices.ContainsFunc(listed, func(raw string) bool { return !gone(raw) }):
		return Stayed
	case slices.ContainsFunc(slices.Concat(s.Settings.PeerURLs, s.Settings.ClientURLs), gone),
		slices.ContainsFunc(strings.Split(s.Settings.All["initial-advertise-peer-urls"], ","), here):
		return Moved
	case slices.ContainsFunc(s.Settings.PeerURLs, here):
		return Stayed
	}
	return MaybeMoved
}
