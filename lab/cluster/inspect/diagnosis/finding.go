package diagnosis

import (
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
)

// Urgency says when something must be done.
type Urgency string

// The urgencies, the highest first.
const (
	Now     Urgency = "now"     // something was seen not to work
	Unknown Urgency = "unknown" // something could not be asked, so it may work or not
	Soon    Urgency = "soon"    // something will stop working
	Advice  Urgency = "advice"  // something is more fragile than it must be
)

// Finding is something that is wrong, or that could not be found out.
type Finding struct {
	Urgency Urgency `json:"urgency"`
	Host    string  `json:"host,omitempty"` // empty: it is about the whole cluster
	What    string  `json:"what"`
	// Fix are the acts that help, with comments and commands that only read.
	Fix []lab.Advice `json:"fix,omitempty"`
	// Detail is What with the raw text of etcd or gRPC, if What leaves some of that out.
	Detail string `json:"detail,omitempty"`

	Remedy Remedy `json:"-"`

	rank    int      // causes come before what follows from them
	servers []server // of its cluster
}

func newFinding(urgency Urgency, host, what string, fix []lab.Advice, rank int) Finding {
	return Finding{Urgency: urgency, Host: host, What: what, Fix: fix, rank: rank}
}

// IsBackground tells that it names no fault, but helps those who repair by hand.
func (f Finding) IsBackground() bool { return f.rank == background }

// The ranks of findings.
const (
	splitBrain = iota
	certificates
	diskFull
	alarms
	manifestCopies
	wrongEndpoints
	otherAddresses
	unreachable
	stoppedUnits
	quorum
	memberDown
	stoppedPods
	background
	later
)

// Diagnosis is what a survey shows.
type Diagnosis struct {
	// Verdict is pass if nothing is urgent, and inconclusive if it is not known whether anything is wrong.
	Verdict lab.Verdict `json:"verdict"`
	// Findings has the most urgent first, and causes before what follows from them.
	Findings []Finding `json:"findings"`
	Evidence

	survey   *Survey
	clusters []*cluster // with those that stand for a split brain
}

// Diagnose touches no host. Its result must pass plan.Advise before people see its fixes.
func (s *Survey) Diagnose() Diagnosis {
	d := Diagnosis{survey: s, Verdict: lab.Pass, Findings: append([]Finding{}, explainSplits(s)...)} // an empty list in JSON
	clusters := s.listClusters()
	d.clusters = slices.Concat(s.listSplits(), clusters)
	if len(clusters) == 0 && len(d.Findings) == 0 {
		d.Findings = append(d.Findings, explainNoEtcd(s.Hosts)...)
	}
	for _, c := range clusters {
		findings := slices.Concat(c.explain(), c.explainTests(&d.Evidence), c.explainSlowness(), c.explainCopies(), c.explainUpkeep())
		for _, f := range findings {
			f.servers = c.servers
			d.Findings = append(d.Findings, f)
		}
	}
	d.Findings = slices.Concat(s.explainSides(), s.explainHosts(d.Findings, clusters), s.explainGaps(&d.Evidence))
	if s.Access == ByNodes {
		d.Findings = s.adaptToNodes(d.Findings)
	}

	for i := range d.Findings {
		d.Findings[i].finish()
	}
	sortFindings(d.Findings)
	switch {
	case len(d.Findings) == 0:
	case d.Findings[0].Urgency == Now:
		d.Verdict = lab.Fail
		d.Evidence = Evidence{}
	case d.Findings[0].Urgency == Unknown:
		d.Verdict = lab.Inconclusive
	}
	return d
}

// adaptToNodes replaces the commands for hosts by etcdrill's own, and leaves out advice about the set-up.
func (s *Survey) adaptToNodes(findings []Finding) []Finding {
	if len(s.Moves) > 0 && s.FindSplit() == nil {
		what := "the cluster still uses its hosts' old addresses: " + address.DescribeMoves(s.Moves)
		findings = []Finding{newFinding(Now, "", what, nil, otherAddresses).with(Readdress)}
	}
	for i := range findings {
		f := &findings[i]
		switch commands := f.Remedy.Commands(); {
		case commands != nil:
			f.Fix = slices.Concat(f.Remedy.Before, commands)
		case f.Remedy.Kind == KeepSide:
			f.Fix = []lab.Advice{Recover()}
		}
	}
	return slices.DeleteFunc(findings, func(f Finding) bool { return f.Urgency == Advice && !f.IsBackground() })
}

// explainHosts adds what is wrong beside etcd.
func (s *Survey) explainHosts(out []Finding, clusters []*cluster) []Finding {
	hosts := s.Hosts
	moved := slices.ContainsFunc(out, func(f Finding) bool { return f.rank == otherAddresses })
	writes := !moved && !slices.ContainsFunc(out, func(f Finding) bool { return f.rank == quorum })
	for i := range hosts {
		h := &hosts[i]
		out = append(out, explainNotes(h)...)
		if h.Problem != "" {
			if !slices.ContainsFunc(h.Notes, func(n found.Note) bool { return n.What == h.Problem }) {
				out = append(out, explainUnreadable(h, clusters))
			}
			continue
		}
		out = append(out, explainCertificates(h, s.At)...)
		out = append(out, explainManifests(h)...)
		var endpoints []Finding
		if !moved { // else API servers look there for the same reason
			endpoints = explainEndpoints(h, hosts)
		}
		out = append(out, endpoints...)
		if len(endpoints) == 0 { // else the cause is known
			out = append(out, explainUpgrades(h, s.Upgrades)...)
		}
		out = append(out, explainPrograms(h, writes && len(endpoints) == 0)...)
		out = append(out, explainClock(h)...)
	}
	for _, c := range clusters {
		out = append(out, c.explainSharedHost()...)
	}
	all := slices.Clone(out)
	out = slices.DeleteFunc(out, func(f Finding) bool { // a server refuses what has expired
		return f.Urgency == Unknown && f.rank == memberDown && slices.ContainsFunc(all, func(c Finding) bool { return c.rank == certificates && c.Urgency == Now && c.Host == f.Host })
	})
	return out
}

// finish moves what only programmers can read to Detail, and leaves no urgent finding without a next step.
func (f *Finding) finish() {
	plain := lab.StripInternals(f.What)
	if plain != f.What {
		f.Detail = f.What
		f.What = plain
	}
	f.Fix = f.completeActs(f.Fix)
	f.Remedy.Before = f.completeActs(f.Remedy.Before)
	if f.Urgency == Now && len(f.Fix) == 0 {
		f.Fix = lab.Comments("leave its files as they are. Deal with the other findings first, and then read the log of etcd there")
	}
}

func sortFindings(out []Finding) {
	urgencies := []Urgency{Now, Unknown, Soon, Advice}
	slices.SortStableFunc(out, func(a, b Finding) int {
		if by := slices.Index(urgencies, a.Urgency) - slices.Index(urgencies, b.Urgency); by != 0 {
			return by
		}
		return a.rank - b.rank
	})
}

// explainNoEtcd speaks only if nothing on the hosts needs an etcd, or has another database.
func explainNoEtcd(hosts []found.Host) []Finding {
	for _, h := range hosts {
		if h.Problem != "" || h.API != nil || h.Product != nil && h.Product.Name != found.Kubeadm {
			return nil
		}
	}
	fix := lab.Comments("are these the hosts of its members? Was a manifest moved out of /etc/kubernetes/manifests?",
		"etcd may also run inside a VM, or on a host without a shell, as in Talos: talosctl etcd status")
	return []Finding{newFinding(Unknown, "", "no etcd was found on any of the hosts", fix, quorum)}
}

// quoteLog continues a sentence about a program that does not run.
func quoteLog(last string) string {
	if last == "" {
		return ""
	}
	return ". Its log ends with: " + last
}

// Headline is the finding with its host, and without its fix.
func (f Finding) Headline() string { return strings.TrimPrefix(f.Host+": "+f.What, ": ") }
