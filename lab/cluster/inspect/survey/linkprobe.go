package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// linkEnd is a peer whose certificates are read once, when the first link needs them.
type linkEnd struct {
	Peer
	credentials func() (peerCredentials, error)
}

func newLinkEnd(ctx context.Context, p Peer, limit time.Duration) *linkEnd {
	return &linkEnd{Peer: p, credentials: sync.OnceValues(func() (peerCredentials, error) {
		ctx, cancel := context.WithTimeout(ctx, 2*limit)
		defer cancel()
		return p.readCredentials(ctx)
	})}
}

func (p Peer) listensAt() string {
	return cmp.Or(p.Settings["listen-peer-urls"], "http://localhost:2380")
}

// linkProbe finds the first layer that fails between two members. Its methods return the zero Link if they can't tell.
type linkProbe struct {
	from, to *linkEnd
	limit    time.Duration
}

// run is content with any of the peer's URLs, as etcd is.
func (p linkProbe) run(ctx context.Context) (link Link) {
	for _, url := range slices.Backward(p.to.URLs) {
		link = p.tryListed(ctx, url)
		if link.Failed == "" {
			return link
		}
	}
	if link.Failed != "" && link.Failed != LayerScheme && !p.sharesNetwork(ctx, link.Failed) {
		return Link{}
	}
	if link.Failed != "" {
		link.IsLocal = p.leadsHome(link.URL)
		link.Instead = p.tryAdvertised(ctx)
	}
	if ctx.Err() != nil {
		return Link{}
	}
	return link
}

// sharesNetwork tells that what has failed from the member's host would fail for its etcd too.
func (p linkProbe) sharesNetwork(ctx context.Context, failed Layer) bool {
	if !p.from.Isolated || p.from.Record.PID == ContainedPID {
		return true
	}
	if failed == LayerName && p.from.Record.Answer.Serves() {
		return false // it may ask another DNS server
	}
	ctx, cancel := context.WithTimeout(ctx, p.limit)
	defer cancel()
	own := fmt.Sprintf("/proc/%d/ns/net", p.from.Record.PID)
	_, err := p.from.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"test", own, "-ef", "/proc/self/ns/net"}})
	return err == nil
}

func (p linkProbe) leadsHome(url string) bool {
	return address.IsLocalURL(url) && p.from.Host.Addr() != p.to.Host.Addr()
}

// findUnlistedURL returns the URL in the peer's settings, if the member list has another one.
func (p linkProbe) findUnlistedURL() string {
	url := p.to.Settings["initial-advertise-peer-urls"]
	if strings.Contains(url, ",") || slices.Contains(p.to.URLs, url) {
		return ""
	}
	return url
}

// tryListed asks who answers only if the peer's settings disagree with the list, because etcd logs a warning for that question.
func (p linkProbe) tryListed(ctx context.Context, url string) Link {
	link := p.try(ctx, url)
	works := link.To != "" && link.Failed == ""
	if works && p.findUnlistedURL() != "" && p.identify(ctx, url) == anotherMember {
		link.Failed = LayerMember
		link.Why = "another member answers there"
	}
	return link
}

// tryAdvertised returns the URL in the peer's settings, if that is not listed and leads to the peer. Settings may have been copied
// from another member, since etcd ignores that URL once it has data.
func (p linkProbe) tryAdvertised(ctx context.Context) string {
	url := p.findUnlistedURL()
	if url == "" || p.leadsHome(url) {
		return ""
	}
	if isHTTPS(url) && p.from.caFile() == "" && !p.from.hasAutoTLS() {
		return "" // etcd would verify the peer with the CAs of its system, which the probe doesn't
	}
	if link := p.try(ctx, url); link.Failed == "" && p.identify(ctx, url) == thePeer {
		return link.URL
	}
	return ""
}

func (p linkProbe) try(ctx context.Context, url string) Link {
	var own peerCredentials
	if isHTTPS(url) {
		var err error
		if own, err = p.from.credentials(); err != nil {
			return Link{}
		}
	}

	reply := p.from.call(ctx, url, own.pair, p.limit)
	if reply.cluster == "" {
		if !p.answersAtHome(ctx) {
			return Link{}
		}
		if !reply.silent { // it may have opened its port only now
			reply = p.from.call(ctx, url, own.pair, p.limit)
		}
	}

	link := Link{To: p.to.Name, URL: url}
	if len(reply.chain) > 0 {
		link.Refused, link.Why = p.findRefused(ctx, url, own, reply)
	}
	cluster := p.from.Record.Cluster
	switch {
	case link.Why != "":
		link.Failed = LayerCertificate
	case reply.cluster == "":
		link.Failed, link.Why = p.explainNoReply(ctx, url, reply)
		if link.Failed == "" {
			return Link{}
		}
	case cluster != "" && reply.cluster != cluster:
		link.Failed = LayerCluster
		link.Why = fmt.Sprintf("the etcd there has the cluster ID %s, and the data of %s has %s", reply.cluster, p.from.Name, cluster)
	}
	return link
}

// answersAtHome tells that the peer answers on its own host. Otherwise no link is to blame. It shows no certificate, because
// etcd would log a refused one in the words by which the cause of a member's trouble is found.
func (p linkProbe) answersAtHome(ctx context.Context) bool {
	urls := settings.FindReachableURLs(strings.Split(p.to.listensAt(), ","), p.to.Host.Addr())
	return p.to.Settings != nil && len(urls) > 0 && p.to.call(ctx, urls[0], nil, p.limit/2).isFromServer()
}

func (p linkProbe) explainNoReply(ctx context.Context, url string, reply peerReply) (Layer, string) {
	if reply.connected && !reply.silent && len(reply.chain) == 0 {
		if why := p.explainScheme(ctx, url); why != "" {
			return LayerScheme, why
		}
	}
	if why := p.explainName(ctx, address.Host(url), reply); why != "" {
		return LayerName, why
	}

	port := address.ParseURL(url).Port()
	listens := fmt.Sprintf("%s has listen-peer-urls=%s", p.to.Name, p.to.listensAt())
	switch {
	case reply.closed:
		return LayerPort, fmt.Sprintf("port %s refuses the connection, and %s", port, listens)
	case reply.connected && !reply.silent:
		return LayerPort, fmt.Sprintf("what answers on port %s is no etcd peer, and %s", port, listens)
	case !reply.silent, len(reply.chain) > 0, !p.isHostUp(ctx):
		return "", ""
	case p.hasRoute(ctx, address.Host(url)):
		return LayerPort, fmt.Sprintf("that host answers, but traffic to its port %s is dropped", port)
	}
	return LayerRoute, "there is no route to that address, or a firewall drops all traffic to it"
}

func (p linkProbe) explainScheme(ctx context.Context, url string) string {
	listed := address.ParseURL(url)
	other := "https://"
	speaks := "TLS"
	if isHTTPS(url) {
		other = "http://"
		speaks = "plain HTTP, without TLS"
	}
	if !p.from.call(ctx, other+listed.Host, nil, p.limit).isFromServer() {
		return ""
	}
	return fmt.Sprintf("the member list has the scheme %s, but %s speaks %s (listen-peer-urls=%s)",
		listed.Scheme, p.to.Name, speaks, p.to.listensAt())
}

// nameNotFound is the exit code of getent for a name that doesn't exist.
const nameNotFound = 2

// explainName compares what both hosts make of a name.
func (p linkProbe) explainName(ctx context.Context, name string, reply peerReply) string {
	if net.ParseIP(name) != nil || p.from.Names[name] != "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, p.limit)
	defer cancel()

	here, err := address.Resolve(ctx, p.from.Host, name)
	exit, hasEnded := errors.AsType[*lab.ExitError](err)
	wasResolved := reply.connected || reply.closed
	switch {
	case err != nil && wasResolved:
		return ""
	case hasEnded && exit.Code == nameNotFound && !reply.silent:
		return fmt.Sprintf("the name %s is neither in DNS nor in /etc/hosts of %s", name, p.from.Name)
	case ctx.Err() != nil && p.isHostUp(context.WithoutCancel(ctx)):
		return fmt.Sprintf("the DNS servers in /etc/resolv.conf of %s give no answer for the name %s", p.from.Name, name)
	case err != nil:
		return ""
	}

	there, err := address.Resolve(ctx, p.to.Host, name)
	there = slices.DeleteFunc(there, func(ip string) bool { return net.ParseIP(ip).IsLoopback() })
	if err != nil || len(there) == 0 || slices.ContainsFunc(here, func(ip string) bool { return slices.Contains(there, ip) }) {
		return ""
	}
	return fmt.Sprintf("DNS or /etc/hosts resolves the name %s to %s on %s, but to %s on %s", name, here[0], p.from.Name, there[0], p.to.Name)
}

// isHostUp tells that a silence was that of the link, and not that of etcdrill's own way to the host.
func (p linkProbe) isHostUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, p.limit)
	defer cancel()
	_, err := p.from.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"true"}})
	return err == nil
}

// hasRoute tries the peer's client port. A refusal proves a route too.
func (p linkProbe) hasRoute(ctx context.Context, host string) bool {
	first, _, _ := strings.Cut(p.to.Settings["listen-client-urls"], ",")
	client := address.ParseURL(first)
	if client.Port() == "" {
		return false
	}
	reply := p.from.call(ctx, client.Scheme+"://"+net.JoinHostPort(host, client.Port()), nil, p.limit/3)
	return reply.connected || reply.closed
}
