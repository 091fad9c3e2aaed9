package diagnosis

import (
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/etcdrill/etcdrill/lab/inspect/found"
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
	// Fix are the commands that help, to be run on the host. A line that begins with # is for
	// people.
	Fix []string `json:"fix,omitempty"`

	rank int // causes come before what follows from them
}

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
	later
)

// Explain says what is wrong, the most urgent first, and causes before what follows from them. It
// returns nothing if nothing is wrong.
func Explain(hosts []found.Host, upgrades []Upgrade, now time.Time) []Finding {
	out := append([]Finding{}, explainSplits(hosts)...) // an empty list in JSON
	split := len(out) > 0
	clusters := groupServers(hosts)
	for _, c := range clusters {
		out = append(out, c.explain(hosts)...)
	}
	moved := slices.ContainsFunc(out, func(f Finding) bool { return f.rank == otherAddresses })
	writes := !moved && !slices.ContainsFunc(out, func(f Finding) bool { return f.rank == quorum })
	for i := range hosts {
		h := &hosts[i]
		if h.Problem != "" {
			out = append(out, explainUnreadable(h, clusters))
			continue
		}
		out = append(out, explainCertificates(h, now)...)
		out = append(out, explainManifests(h)...)
		var endpoints []Finding
		if !moved { // else API servers look there for the same reason
			endpoints = explainEndpoints(h, hosts)
		}
		out = append(out, endpoints...)
		if len(endpoints) == 0 { // else the cause is known
			out = append(out, explainUpgrades(h, upgrades)...)
		}
		out = append(out, explainPrograms(h, writes && len(endpoints) == 0)...)
		out = append(out, explainClock(h)...)
	}
	if len(clusters) == 0 && !split {
		out = append(out, explainNoEtcd(hosts)...)
	}
	all := slices.Clone(out)
	out = slices.DeleteFunc(out, func(f Finding) bool { // a server refuses what has expired
		return f.Urgency == Unknown && f.rank == memberDown && slices.ContainsFunc(all, func(c Finding) bool { return c.rank == certificates && c.Urgency == Now && c.Host == f.Host })
	})
	sortFindings(out)
	return out
}

// sortFindings orders findings, and makes their fixes safe to paste.
func sortFindings(out []Finding) {
	for _, f := range out { // a name on a host may have a line that would be a command
		for i := range f.Fix {
			f.Fix[i] = strings.Join(strings.FieldsFunc(f.Fix[i], unicode.IsControl), " ")
		}
	}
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
		if h.Problem != "" || h.API != nil || h.Product != nil || len(h.Units) > 0 {
			return nil
		}
	}
	return []Finding{{Unknown, "", "no etcd was found on any of the hosts", []string{"# are these the hosts of its members? etcd may also run inside a VM, or on a host without a shell, as in Talos: talosctl etcd status"}, quorum}}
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
