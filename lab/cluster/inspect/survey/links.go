package survey

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Link is a member's connection to a peer. A link that could not be tested is not recorded.
type Link struct {
	To     string // the peer's host
	URL    string // at which the member list has the peer
	Failed Layer  `json:",omitempty"` // the first layer that fails; empty if the link works
	Why    string `json:",omitempty"` // a clause that names the file or the setting
	// Instead is the URL that the peer's settings advertise, if the link fails at URL and that very member was seen to answer there.
	Instead string `json:",omitempty"`
	// IsLocal says that URL is one of loopback, although the peer is on another host.
	IsLocal bool `json:",omitempty"`
	// Refused is set if LayerCertificate fails.
	Refused RefusedCertificate `json:",omitzero"`
}

// Layer is one of the things that a link needs.
type Layer string

// The layers, in the order in which a connection passes them.
const (
	LayerName        Layer = "name"
	LayerRoute       Layer = "route"
	LayerPort        Layer = "port"
	LayerScheme      Layer = "scheme"
	LayerCertificate Layer = "certificate"
	LayerCluster     Layer = "cluster ID"
	LayerMember      Layer = "member ID"
)

// Describe names both ends of a link that fails, and its cause.
func (l Link) Describe(from string) string {
	return strings.TrimSuffix(fmt.Sprintf("%s can't reach %s at %s: %s", from, l.To, l.URL, l.Why), ": ")
}

// IsOfNetwork tells that the link fails before it reaches any etcd.
func (l Link) IsOfNetwork() bool {
	return l.Failed == LayerName || l.Failed == LayerRoute || l.Failed == LayerPort
}

// LeadsElsewhere tells that the link fails at a URL at which the peer could never be reached: another member's, or the caller's own.
func (l Link) LeadsElsewhere() bool { return l.Failed == LayerMember || l.IsLocal }

// BrokenLinks lists the links that were seen to fail.
func (r *Record) BrokenLinks() []Link {
	return slices.DeleteFunc(slices.Clone(r.Links), func(l Link) bool { return l.Failed == "" })
}

// Peer is a member as an end of links.
type Peer struct {
	Name   string
	Host   lab.Host
	Record *Record
	URLs   []string // at which the member list has it
	// Settings have the keys of a configuration file, and the paths of Host.
	Settings map[string]string
	// Names are addresses by the names that its etcd knows and Host may not.
	Names map[string]string
	// Isolated says that its etcd may have another network or resolver than Host, as in a container.
	Isolated bool
}

// LinkLimit is how long a peer may take to answer, unless the hosts are known to be slow.
const LinkLimit = 3 * time.Second

// ReadLinks is ProbeLinks for nodes that a driver has opened. records are theirs, in the same order.
func ReadLinks(ctx context.Context, c *lab.Cluster, nodes []*lab.Node, records []*Record) {
	if !hasUntestedLink(records) {
		return
	}
	limit := c.Spec.Long(LinkLimit)
	peers := make([]Peer, len(nodes))
	_ = lab.Each(nodes, func(i int, m *lab.Node) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		peers[i] = readPeer(ctx, m, records[i])
		return nil
	})
	ProbeLinks(ctx, peers, limit)
}

func readPeer(ctx context.Context, m *lab.Node, r *Record) Peer {
	p := Peer{Name: m.Name, Host: m.Host, Record: r, URLs: []string{m.Etcd.PeerURL}, Settings: m.Etcd.Started}
	if at := slices.IndexFunc(r.Members, func(l etcd.Listed) bool { return l.HexID() == r.Member }); at >= 0 {
		p.URLs = r.Members[at].PeerURLs
	}
	if !r.mayConnect() {
		return p
	}
	if read, err := settings.Read(ctx, m); err == nil {
		p.Settings = read.Flat()
	}
	return p
}

// ProbeLinks connects from each member's host to the peers that run, with the member's certificate, and sets Links in the
// records. It asks only for their member lists. Stopped peers are left out, so nothing waits for them.
func ProbeLinks(ctx context.Context, peers []Peer, limit time.Duration) {
	var ends []*linkEnd
	for _, p := range peers {
		ends = append(ends, newLinkEnd(ctx, p, limit))
	}
	_ = lab.Each(ends, func(_ int, from *linkEnd) error {
		links := make([]Link, len(ends))
		_ = lab.Each(ends, func(i int, to *linkEnd) error {
			if isTestable(from.Record, to.Record) && from.Settings != nil {
				links[i] = linkProbe{from: from, to: to, limit: limit}.run(ctx)
			}
			return nil
		})
		from.Record.Links = slices.DeleteFunc(links, func(l Link) bool { return l.To == "" })
		return nil
	})
}

func hasUntestedLink(records []*Record) bool {
	return slices.ContainsFunc(records, func(from *Record) bool {
		return slices.ContainsFunc(records, func(to *Record) bool {
			return isTestable(from, to) && !slices.ContainsFunc(from.Links, func(l Link) bool { return l.To == to.Name })
		})
	})
}

func isTestable(from, to *Record) bool {
	return from != to && from.mayConnect() && to.PID != 0 && to.Process() != ProcessUnknown
}

// mayConnect is false for a member without data, unless it has tried to join: a link may be why that has failed.
func (r *Record) mayConnect() bool {
	return r.Process() != ProcessUnknown && r.Problem == "" && (r.DataState() != NoData || r.HasFailed())
}
