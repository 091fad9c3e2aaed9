package diagnosis

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// Remedy is what etcdrill can do about a finding. The zero Remedy is nothing.
type Remedy struct {
	Kind   RemedyKind
	Member string // the host; empty if it is for the whole cluster
	Cause  cause.Kind
	// Before must be done on the member's host first.
	Before  []lab.Advice
	Failed  bool          // its last start has failed, and no fix is known
	Alone   bool          // the member has writes that the cluster never had
	Sources []string      // for Salvage: the hosts with files of the cluster
	Copy    found.Copy    // for RestoreCopy
	Links   []survey.Link // that fail; recover may have a repair for their cause

	// Waits says that it is not safe yet to start or stop the member. plan.Advise sets it.
	Waits bool
	// StillRuns says that the member of a Join must be stopped first.
	StillRuns bool
	// ServerCertificate is one that lacks the name at which clients look for the member.
	ServerCertificate survey.RefusedCertificate
	// Mislisted is a member that was added with a wrong URL. Member then names a host that serves.
	Mislisted survey.Link
}

// RemedyKind is a kind of change.
type RemedyKind int

// The kinds, the gentlest first. Those before Start are left to people.
const (
	ByHand RemedyKind = iota
	ReadLog
	Save // data that a stop would destroy
	Stop // before a fix that would let the member do harm
	Restart
	Start
	FreeSpace
	Readdress
	Rebuild // from the other members
	Join    // after its member was removed
	Repair
	RecoverQuorum
	KeepSide
	Salvage // the files of members that can't start
	Restore
	RestoreCopy
)

// Commands do it in a lab. There are none if people must act or choose.
func (r Remedy) Commands() []lab.Advice {
	if r.Waits && slices.Contains([]RemedyKind{Start, Restart, Stop}, r.Kind) {
		return []lab.Advice{Recover()}
	}
	switch r.Kind { // No plan guards the commands of `do`, so they name their acts.
	case Stop:
		return []lab.Advice{lab.Etcdrill("do", "stop", r.Member).Does(lab.VerbStop, "", r.Member)}
	case ReadLog:
		return []lab.Advice{lab.Etcdrill("logs", r.Member)}
	case Restart:
		return []lab.Advice{lab.Etcdrill("do", "restart", r.Member).Does(lab.VerbRestart, "", r.Member)}
	case Start:
		return []lab.Advice{lab.Etcdrill("do", "start", r.Member).Does(lab.VerbStart, "", r.Member)}
	case FreeSpace:
		return []lab.Advice{lab.Etcdrill("member", "free-space")}
	case Readdress:
		return []lab.Advice{lab.Etcdrill("readdress")}
	case Rebuild:
		return []lab.Advice{lab.Etcdrill("member", "replace", r.Member, "--with", r.Member)}
	case Repair:
		return []lab.Advice{lab.Etcdrill("member", "repair")}
	case RecoverQuorum, Salvage:
		return []lab.Advice{lab.Etcdrill("recover-quorum")}
	case Restore:
		return []lab.Advice{lab.Etcdrill("backup", "list")}
	}
	return nil
}

func (f Finding) with(kind RemedyKind) Finding {
	f.Remedy.Kind = kind
	f.Remedy.Member = f.Host
	return f
}

// Concerns tells whether the finding is about an opened cluster, and not about another one on its hosts.
func (f Finding) Concerns(c *lab.Cluster) bool {
	return f.servers == nil || slices.ContainsFunc(f.servers, func(s server) bool {
		m, err := c.Node(s.host.Name)
		return err == nil && m.Etcd.DataDir == s.DataDir
	})
}

// Unit is the value of --unit that selects the finding's cluster. It is empty if there is none.
func (f Finding) Unit() string {
	if len(f.servers) == 0 {
		return ""
	}
	return f.servers[0].Supervision.Service
}

// Records are those of the finding's cluster, by their hosts.
func (f Finding) Records() map[string]*survey.Record {
	records := map[string]*survey.Record{}
	for _, s := range f.servers {
		records[s.host.Name] = &s.Record
	}
	return records
}
