package plan

import (
	"errors"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Relisting corrects peer URLs in the member list. The zero Relisting means that this would not help.
type Relisting struct {
	Links []survey.Link // one for each member, from whose URL to whose Instead the list changes
	// Through is a host whose member serves. Without one, the list can't be changed, and all members need a rebuild.
	Through string
}

// ListBrokenLinks lists the links that findings blame.
func ListBrokenLinks(findings []diagnosis.Finding) (links []survey.Link) {
	for _, f := range findings {
		links = append(links, f.Remedy.Links...)
	}
	return links
}

// relist returns no options unless the peer URLs in the member list are why links fail, or why a member can't join.
func (r *recovery) relist() ([]Option, error) {
	if len(r.remedies(diagnosis.Stop)) > 0 && slices.ContainsFunc(r.Records, serves) { // A member would do harm once the others reach it.
		return nil, nil
	}
	for _, f := range r.Findings {
		if link := f.Remedy.Mislisted; link.Instead != "" {
			return r.offerRelisting(Relisting{Links: []survey.Link{link}, Through: f.Remedy.Member})
		}
	}
	at := slices.IndexFunc(r.Findings, func(f diagnosis.Finding) bool { return len(f.Remedy.Links) > 0 })
	if at < 0 {
		return nil, nil
	}
	members := r.Findings[at].Records()
	relisting := chooseRelisting(members)
	switch {
	case len(relisting.Links) == 0:
		return nil, nil
	case relisting.Through == "":
		return r.rebuildWithOwnURLs(slices.Sorted(maps.Keys(members)), relisting.Links)
	}
	return r.offerRelisting(relisting)
}

func (r *recovery) offerRelisting(relisting Relisting) ([]Option, error) {
	return r.offer(Option{
		Request: Request{Action: UpdatePeerURLs, Relisting: relisting},
		Summary: "Correct " + lab.Counted(len(relisting.Links), "peer URL") + " in the member list. No member is restarted",
	})
}

// rebuildWithOwnURLs needs no URLs, because a restore takes those at which the members can be reached.
func (r *recovery) rebuildWithOwnURLs(hosts []string, links []survey.Link) ([]Option, error) {
	// Broken links forbid any other rebuild. This one repairs them.
	mended := *r
	mended.Findings = slices.DeleteFunc(slices.Clone(r.Findings), func(f diagnosis.Finding) bool { return len(f.Remedy.Links) > 0 })
	options, err := mended.rebuildFrom(hosts)
	if choice, needsChoice := errors.AsType[*ChoiceError](err); needsChoice {
		options, err = mended.rebuildFromEach(choice.Members)
	}
	options, err = mended.addSnapshot(mended.addSalvage(options, err))
	r.advice = mended.advice
	for i := range options {
		o := &options[i]
		o.Summary = "Give the member list the peer URLs in the members' settings. " + o.Summary
		o.lossless = "Watchers must list again."
		if !areLocal(links) {
			o.Caveats = append(o.Caveats, "If the new scheme was a mistake, change the settings back instead.")
		}
	}
	return options, err
}

// chooseRelisting finds the voters that no peer reaches at their listed URL, and all at the one that they advertise.
// members are the records of one cluster, by their hosts.
func chooseRelisting(members map[string]*survey.Record) (r Relisting) {
	for _, host := range slices.Sorted(maps.Keys(members)) {
		m := members[host]
		if !isListedVoter(m) {
			continue
		}
		if m.Process() == survey.Serving && (r.Through == "" || m.Answer.Status.Role == "leader") {
			r.Through = host
		}
		links := listLinksTo(members, host)
		if len(links) > 0 && !slices.ContainsFunc(links, func(l survey.Link) bool { return l.Instead == "" }) {
			r.Links = append(r.Links, links[0])
		}
	}
	canChangeList := r.Through != "" || hasSwitchedScheme(members) || areLocal(r.Links)
	if len(r.Links) == 0 || !canChangeList {
		return Relisting{}
	}
	return r
}

// areLocal tells that the members are listed at loopback, as after a restore with etcdutl's defaults. No fix on a host helps then.
func areLocal(links []survey.Link) bool {
	return !slices.ContainsFunc(links, func(l survey.Link) bool { return !l.IsLocal })
}

func isListedVoter(m *survey.Record) bool {
	isLearner := slices.ContainsFunc(m.Members, func(l etcd.Listed) bool { return l.Learner && l.HexID() == m.Member })
	return !isLearner && m.Answer.Status.Role != "learner"
}

func listLinksTo(members map[string]*survey.Record, host string) (links []survey.Link) {
	for _, m := range members {
		for _, l := range m.Links {
			if l.To == host {
				links = append(links, l)
			}
		}
	}
	return links
}

// hasSwitchedScheme tells that all members are here with one sound history, and that only the scheme keeps each from each
// other. Then they can't elect a leader by waiting, and a rebuild loses nothing.
func hasSwitchedScheme(members map[string]*survey.Record) bool {
	for _, m := range members {
		isWhole := len(m.Members) == len(members) && len(m.Links) == len(members)-1
		if !isWhole || m.DataState() != survey.Sound || m.Split != nil || !isListedVoter(m) {
			return false
		}
		for _, l := range m.Links {
			if l.Failed != survey.LayerScheme || address.HostPort(l.Instead) != address.HostPort(l.URL) {
				return false
			}
		}
	}
	return true
}

// ChooseResigning finds the certificates of broken links that a new signature would make acceptable.
func ChooseResigning(broken []survey.Link) (refused []survey.RefusedCertificate) {
	// If the members trust different CAs, only people know which one is meant.
	if slices.ContainsFunc(broken, func(l survey.Link) bool { return l.Refused.Flaw == survey.DifferentCAs }) {
		return nil
	}
	for _, l := range broken {
		r := l.Refused
		helps := r.Flaw == survey.LacksName || r.Flaw == survey.ForeignCA && !r.ServesClients
		if helps && r.File != "" && r.CAFile != "" && l.Instead == "" {
			refused = append(refused, r)
		}
	}
	return refused
}

// ListRefusedByClients finds the server certificates that lack a name which their members advertise.
func ListRefusedByClients(findings []diagnosis.Finding) (refused []survey.RefusedCertificate) {
	for _, f := range findings {
		if f.Remedy.ServerCertificate.File != "" {
			refused = append(refused, f.Remedy.ServerCertificate)
		}
	}
	return refused
}
