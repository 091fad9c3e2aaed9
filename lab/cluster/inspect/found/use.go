package found

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
)

// Use says what a server is for. The zero Use means that it is unknown.
type Use string

// The uses.
const (
	UseKubernetes Use = "Kubernetes"
	UseEvents     Use = "the events of Kubernetes"
	UseOther      Use = "another application"
)

// FindUses finds out which servers the API servers use. It needs all hosts that there are: one API
// server less, and a server could be taken for that of another application.
func FindUses(hosts []Host) {
	certain, any := true, false
	for i := range hosts {
		a := hosts[i].API
		certain = certain && hosts[i].Problem == ""
		if a == nil {
			continue
		}
		any = true
		certain = certain && a.Problem == "" && len(a.Etcd) > 0
		for use, urls := range map[Use][]string{UseKubernetes: a.Etcd, UseEvents: a.Events} {
			for _, u := range urls {
				s := FindListener(hosts, &hosts[i], u)
				certain = certain && s != nil
				if s != nil && s.Use != UseKubernetes {
					s.Use = use
				}
			}
		}
	}
	for _, s := range ListServers(hosts) {
		if s.Use == "" && certain && any && s.Problem == "" {
			s.Use = UseOther
		}
	}
}

// FindListener finds the server that listens at a URL, as seen from a host. nil if none of the hosts has
// one there: then it may be on a host that is not among them.
func FindListener(hosts []Host, from *Host, raw string) *Server {
	want, err := url.Parse(strings.TrimSpace(raw))
	if err != nil {
		return nil
	}
	own := isLoopback(want.Hostname())
	for i := range hosts {
		h := &hosts[i]
		if own && h.Name != from.Name || !own && !h.hasName(want.Hostname()) {
			continue
		}
		for _, s := range h.Servers {
			if listensAt(s.Settings.ClientURLs, want) {
				return s
			}
		}
	}
	return nil
}

// listensAt tells whether a server with these listen URLs answers at a URL of its host.
func listensAt(urls []string, want *url.URL) bool {
	return slices.ContainsFunc(urls, func(raw string) bool {
		is, err := url.Parse(raw)
		if err != nil || is.Port() != want.Port() {
			return false
		}
		ip := net.ParseIP(is.Hostname())
		switch {
		case is.Hostname() == "" || ip != nil && ip.IsUnspecified():
			return true
		case isLoopback(want.Hostname()):
			return isLoopback(is.Hostname())
		}
		return !isLoopback(is.Hostname()) // of the addresses of one host, etcd may have any
	})
}

func isLoopback(name string) bool {
	ip := net.ParseIP(name)
	return name == "localhost" || ip != nil && ip.IsLoopback()
}

// hasName tells whether a host has an address or a name.
func (h *Host) hasName(name string) bool {
	if ip := net.ParseIP(name); ip != nil {
		return slices.ContainsFunc(h.Addresses, func(a string) bool { return ip.Equal(net.ParseIP(a)) })
	}
	if strings.EqualFold(name, h.Name) || strings.EqualFold(name, h.NodeName) {
		return true
	}
	return slices.ContainsFunc(h.Servers, func(s *Server) bool { // its own settings say so
		return slices.ContainsFunc(strings.Split(s.Settings.All["advertise-client-urls"], ","), func(raw string) bool {
			return strings.EqualFold(address.Host(raw), name)
		})
	})
}

// Resolve replaces the name in a URL by an address, if only containers of the host know it.
func (h *Host) Resolve(raw string) string {
	u, err := url.Parse(raw)
	if err != nil || h.Names[u.Hostname()] == "" {
		return raw
	}
	u.Host = net.JoinHostPort(h.Names[u.Hostname()], u.Port())
	return u.String()
}

// IsVacant tells that the host was read, and that nothing on it runs or starts etcd.
func (h *Host) IsVacant() bool { return h.Problem == "" && len(h.Servers) == 0 }

// IsAt tells whether one of the URLs is that of the host.
func (h *Host) IsAt(urls []string) bool {
	return slices.ContainsFunc(urls, func(raw string) bool {
		u, err := url.Parse(raw)
		return err == nil && h.hasName(u.Hostname())
	})
}

// KeepUnit drops all servers but those of a unit, such as events.service. "kubelet" stands for static Pods. The usual
// name etcd drops nothing if no host has such a unit.
func KeepUnit(hosts []Host, name string) {
	unit := UnitName(name)
	isMeant := func(s *Server) bool { return s.IsNamed(unit) }
	exists := slices.ContainsFunc(ListServers(hosts), isMeant)
	if name == "" || unit == "etcd.service" && !exists {
		return
	}
	for i := range hosts {
		hosts[i].Servers = slices.DeleteFunc(slices.Clone(hosts[i].Servers), func(s *Server) bool { return !isMeant(s) })
	}
}

// IsNamed tells whether a full unit name means the server. One without a unit goes by Supervision.Service.
func (s *Server) IsNamed(unit string) bool {
	service := s.Supervision.Service
	return s.Unit == unit || service != "" && UnitName(service) == unit
}

// UnitName is the full name of a unit as people type it. No name stands for the usual one.
func UnitName(name string) string { return (&lab.Adopt{Unit: cmp.Or(name, "etcd")}).FullUnit() }
