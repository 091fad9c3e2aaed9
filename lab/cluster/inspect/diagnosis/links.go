package diagnosis

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// readLinks tests the links between the servers whose hosts are in reach. clients has a node for each server.
func (c *cluster) readLinks(ctx context.Context, clients *lab.Cluster) {
	var peers []survey.Peer
	var nodes []*lab.Node
	var records []*survey.Record
	for i, s := range c.servers {
		switch {
		case s.isOnReadHost():
			peers = append(peers, s.host.AsPeer(s.Server, clients.Nodes[i].Host, c.members))
		case !s.hasOnlyClientPort():
			nodes = append(nodes, clients.Nodes[i])
			records = append(records, &s.Record)
		}
	}
	survey.ProbeLinks(ctx, peers, clients.Spec.Long(survey.LinkLimit))
	survey.ProbeClientURLs(ctx, peers, clients.Spec.Long(survey.LinkLimit))
	survey.ReadLinks(ctx, clients, nodes, records)
}

// brokenLink is a link that fails, with both of its ends.
type brokenLink struct {
	survey.Link
	from, to server
}

// listBrokenLinks leaves out those that new addresses explain, and those of servers that are no members.
func (c *cluster) listBrokenLinks() (broken []brokenLink) {
	if len(findMoved(c.voters, found.Moved)) > 0 {
		return nil
	}
	members := slices.DeleteFunc(slices.Concat(c.voters, c.learners), func(m member) bool { return m.on == nil })
	for _, from := range members {
		for _, link := range from.record.BrokenLinks() {
			at := slices.IndexFunc(members, func(m member) bool { return m.name == link.To })
			if at < 0 {
				continue
			}
			l := brokenLink{Link: link, from: *from.on, to: *members[at].on}
			mayHaveMoved := l.isOfNetwork() && len(findMoved(members[at:at+1], found.MaybeMoved)) > 0
			if !mayHaveMoved {
				broken = append(broken, l)
			}
		}
	}
	return broken
}

func (l brokenLink) isOfNetwork() bool {
	return l.Instead == "" && l.IsOfNetwork()
}

// culprit is the host whose member needs the fix.
func (l brokenLink) culprit() string {
	switch {
	case l.isOfNetwork(), l.Refused.Flaw == survey.DifferentCAs && !isServing(&l.from.Record):
		return l.from.host.Name
	case l.Failed == survey.LayerCertificate && l.Instead == "":
		return l.Refused.Host
	}
	return l.To
}

// failsBothWays matters because raft gets by with the connections that one of two members opens.
func (l brokenLink) failsBothWays() bool {
	return slices.ContainsFunc(l.to.BrokenLinks(), func(back survey.Link) bool { return back.To == l.from.host.Name })
}

// explainBrokenLinks has one finding for all links that fail at the same layer because of the same host.
func (c *cluster) explainBrokenLinks() (out []Finding) {
	groups := map[string][]brokenLink{}
	for _, l := range c.listBrokenLinks() {
		key := fmt.Sprintln(l.culprit(), l.Failed, l.Refused.Flaw, l.Instead)
		if !c.isExplainedByExpiry(l) {
			groups[key] = append(groups[key], l)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		out = append(out, c.explainLinkGroup(groups[key]))
	}
	return out
}

// isExplainedByExpiry tells that explainCertificates names the cause.
func (c *cluster) isExplainedByExpiry(l brokenLink) bool {
	certificates := slices.Concat(l.from.host.Certificates, l.to.host.Certificates)
	return l.Refused.Flaw == survey.Expired && slices.ContainsFunc(certificates, c.hasExpired)
}

func (c *cluster) hasExpired(x found.Certificate) bool {
	return x.Problem == "" && x.Until.Before(c.survey.At)
}

func (c *cluster) explainLinkGroup(group []brokenLink) Finding {
	first := group[0]
	f := newFinding(Soon, "", first.Describe(first.from.host.Name), c.adviseLink(first), unreachable)
	f.Remedy = Remedy{Member: first.culprit(), Before: f.Fix}
	var names []string
	for _, l := range group {
		names = append(names, "from "+l.from.host.Name+" to "+l.To)
		f.Remedy.Links = append(f.Remedy.Links, l.Link)
		if c.isUrgent(l) {
			f.Urgency = Now
		}
	}
	if len(names) > 1 {
		f.What += ". The same layer fails " + lab.JoinAll(names[1:])
	}
	if first.failsBothWays() && c.isServingVoter(first.from) && c.isServingVoter(first.to) {
		f.What += ". Connections that are still open won't come back after a restart"
	}
	return f
}

// isUrgent is also true while both ends serve, if their own settings keep them from ever connecting again.
func (c *cluster) isUrgent(l brokenLink) bool {
	bothServe := c.isServingVoter(l.from) && c.isServingVoter(l.to)
	return !bothServe || l.Instead != "" || l.failsBothWays() && !l.isOfNetwork()
}

// failsBelowTLS tells that none of the server's links gets as far as a certificate.
func (s server) failsBelowTLS() bool {
	return len(s.Links) > 0 && !slices.ContainsFunc(s.Links, func(l survey.Link) bool { return !brokenLink{Link: l}.isOfNetwork() })
}

func (s server) explainWaiting(running string) Finding {
	return s.newFinding(Now, running+", and waits for the members that it can't reach", lab.Comment("repair its links first"))
}

const checkFirewalls = "check the firewalls and routes between them"

func (c *cluster) adviseLink(l brokenLink) []lab.Advice {
	serving := slices.IndexFunc(c.servers, c.isServingVoter)
	switch {
	case l.Instead != "" && c.isLearner(l.to): // in many releases, an update would promote it
		again := fmt.Sprintf("remove the learner %s, and add it again at %s", l.To, l.Instead)
		return []lab.Advice{lab.Comment(again).Does(lab.VerbRejoin, "", l.To)}
	case l.Instead != "" && serving >= 0 && l.to.Member != "":
		return adviseRelisting(c.servers[serving], l.to.Member, l.Instead)
	case l.Instead != "" && l.LeadsElsewhere(): // The settings are right, and only a quorum or a rebuild can change the list.
		return append(lab.Comments("keep the settings of "+l.To+", which are right. The member list needs a quorum or a rebuild"),
			l.to.adviseRecover()...)
	case l.Instead != "", l.Failed == survey.LayerScheme:
		return adviseListening(l)
	case l.LeadsElsewhere():
		return lab.Comments("the member list has a wrong URL, and " + l.To + " doesn't answer at the one in its settings either. " +
			"Find out at which address the others can reach it")
	case l.Failed == survey.LayerName:
		return unblock(lab.ObjectNetwork, "correct that name in DNS, or in /etc/hosts on "+l.from.host.Name)
	case l.Failed == survey.LayerCertificate:
		return unblock(lab.ObjectCertificates, adviseCertificate(l.Refused))
	case l.Failed == survey.LayerCluster:
		return unblock("", "check which etcd listens there, and whether data-dir names the right data on both hosts. Delete neither")
	}
	return unblock(lab.ObjectNetwork, checkFirewalls+", and listen-peer-urls on "+l.To)
}

// adviseListening is for a member whose settings have another peer URL than the member list, which can't be changed without a quorum.
func adviseListening(l brokenLink) []lab.Advice {
	change := fmt.Sprintf("on %s, change listen-peer-urls and initial-advertise-peer-urls back to %s", l.To, l.URL)
	note := lab.Comment("a peer URL must change in the member list first, while there is a quorum. For TLS, all members need certificates")
	return slices.Concat([]lab.Advice{note}, unblock(lab.ObjectNetwork, change), l.to.adviseRestart())
}

func adviseRelisting(serving server, id, url string) []lab.Advice {
	update := lab.Act{Verb: lab.VerbSetPeerURL, ID: id, Args: []string{url}, Through: serving.host.Name}
	return []lab.Advice{lab.Propose("list it at the URL that its settings advertise. On "+serving.host.Name+":", update)}
}

const byRecover = ". recover can sign it if the CA key is beside the CA certificate on one host, or with --ca-key FILE"

func adviseCertificate(r survey.RefusedCertificate) string {
	switch r.Flaw {
	case survey.LacksName:
		return fmt.Sprintf("give %s a peer certificate that is also valid for %s", r.Host, r.Name) + byRecover
	case survey.ForeignCA:
		return fmt.Sprintf("give %s a peer certificate of the CA in %s on %s", r.Host, r.CAFile, r.By) + byRecover
	case survey.DifferentCAs:
		return fmt.Sprintf("%s and %s trust different CAs. Give the odd one the cluster's CA file and a certificate of that CA, and restart it",
			r.Host, r.By)
	}
	return fmt.Sprintf("give %s a valid peer certificate that %s accepts", r.Host, r.By)
}

// explainBlocked finds peer ports that a host doesn't reach, where no link could be tested: the peer may be stopped.
func (c *cluster) explainBlocked(s server) []Finding {
	var blocked []string
	for _, u := range slices.Sorted(maps.Keys(s.host.Reached)) {
		reach := s.host.Reached[u]
		isBlocked := slices.ContainsFunc(c.servers, func(peer server) bool {
			listed, _ := peer.FindListed(s.Members)
			listens := peer.IsReachable() && reach == found.Closed
			wasTested := slices.ContainsFunc(s.Links, func(l survey.Link) bool { return l.To == peer.host.Name })
			ownsURL := slices.Contains(listed.PeerURLs, u) && peer.host.IsAt([]string{u})
			isFiltered := listens || reach == found.Silent
			return ownsURL && isFiltered && !wasTested
		})
		if isBlocked && !s.Supervision.OwnAddresses {
			blocked = append(blocked, u)
		}
	}
	if len(blocked) == 0 {
		return nil
	}
	what := fmt.Sprintf("%s can't connect to %s", s.host.Name, lab.JoinAll(blocked))
	f := newFinding(Now, "", what, unblock(lab.ObjectNetwork, checkFirewalls), unreachable)
	if c.serves && s.Answer.Serves() {
		f.Urgency = Soon
	}
	f.Remedy = Remedy{Member: s.host.Name, Before: f.Fix}
	return []Finding{f}
}
