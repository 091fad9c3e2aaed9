package diagnosis

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/health"
)

// Evidence says on what the absence of findings rests.
type Evidence struct {
	Proved     []string `json:"proved,omitempty"`
	NotChecked []string `json:"not_checked,omitempty"` // this way in offers no proof
	Disagree   bool     `json:"-"`                     // the members were shown to differ
	Stalls     bool     `json:"-"`                     // a member with a leader was shown not to commit
}

// IsComplete tells whether the cluster may be called healthy, if there is no urgent finding.
func (e Evidence) IsComplete() bool { return len(e.Proved) > 0 && len(e.NotChecked) == 0 }

// Describe lists the proofs, and what was not checked, in sentences.
func (e Evidence) Describe() string {
	var sentences []string
	if len(e.Proved) > 0 {
		sentences = append(sentences, "Proved: "+strings.Join(e.Proved, "; ")+".")
	}
	if len(e.NotChecked) > 0 {
		sentences = append(sentences, "No problem found; not checked: "+strings.Join(e.NotChecked, "; ")+".")
	}
	return strings.Join(sentences, " ")
}

func isBroken(findings []Finding) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.Urgency == Now })
}

// Prove tests the voting members of a cluster, unless there is an urgent finding already. It returns all findings.
func (e *Evidence) Prove(ctx context.Context, c *lab.Cluster, look []lab.Status, findings []Finding) []Finding {
	voters := c.Only(func(m *lab.Node) bool {
		s, _ := lab.FindStatus(look, m.Name)
		return s.Up && !s.Absent && s.Role != "learner"
	})
	if isBroken(findings) || len(voters.Nodes) == 0 {
		return findings
	}
	findings = append(findings, e.add(health.Prove(ctx, voters))...)
	sortFindings(findings)
	return findings
}

// add takes what was proved, and returns the rest as findings.
func (e *Evidence) add(r health.Report) []Finding {
	findings := explainSyncs(r)
	switch r.Commits.Result {
	case health.Proved:
		e.Proved = append(e.Proved, r.Commits.Detail)
	case health.NeedsLogin:
		e.NotChecked = append(e.NotChecked, "that requests commit (needs --user)")
	case health.Refuted:
		e.Stalls = true
		fix := []string{"# check the members' disks and CPUs, and the links between them"}
		return append(findings, Finding{Now, "", "etcd has a leader, but writes fail: " + r.Commits.Detail, fix, quorum})
	default:
		return append(findings, Finding{Unknown, "", "can't tell whether etcd accepts writes: " + r.Commits.Detail, nil, quorum})
	}

	switch proof := r.Agreement; {
	case proof.Result == health.NeedsLogin:
		e.NotChecked = append(e.NotChecked, "that the members have the same data (needs --user)")
	case proof.Result == health.Refuted:
		e.Disagree = true
		fix := []string{"# any of them may have the only copy of a write", "# save each with `snapshot save --survivor --member NAME`"}
		findings = append(findings, Finding{Now, "", "the members disagree: " + proof.Detail, fix, splitBrain})
	case proof.Result == health.Unanswered:
		findings = append(findings, Finding{Unknown, "", "can't tell whether the members agree: " + proof.Detail, nil, splitBrain})
	case proof.Detail != "":
		e.Proved = append(e.Proved, proof.Detail)
	}
	return findings
}

// slowSync is etcd's default heartbeat interval. A leader that syncs for longer misses heartbeats.
const slowSync = 100 * time.Millisecond

func explainSyncs(r health.Report) (findings []Finding) {
	for _, s := range r.Syncs {
		isStalled := s.Mean > time.Second
		if s.Mean <= slowSync || s.Count < 3 && !isStalled {
			continue
		}
		urgency := Soon
		if isStalled && r.Commits.Result == health.Refuted {
			urgency = Now
		}
		what := fmt.Sprintf("its disk is slow: a WAL fsync takes %s (the mean of %d, from etcd's metrics). The limit is %s, "+
			"etcd's default heartbeat interval", s.Mean.Round(time.Millisecond), s.Count, slowSync)
		findings = append(findings, Finding{urgency, s.Member, what, []string{"# find what else uses that disk, or give etcd its own"}, diskFull})
	}
	return findings
}

// proveOnHosts tests each cluster on the hosts, through the certificates that its servers have accepted.
func (e *Evidence) proveOnHosts(ctx context.Context, seen []found.Host, ways []lab.Host, login lab.Adopt, findings []Finding) []Finding {
	for _, c := range groupServers(seen) {
		login.Direct = &lab.Direct{Token: new(atomic.Pointer[string])}
		reached := &lab.Cluster{Spec: lab.Spec{Adopt: &login}}
		var look []lab.Status

		members, _ := c.listMembers(seen)
		for _, m := range members {
			if m.on == nil || !m.on.IsReachable() {
				e.NotChecked = append(e.NotChecked, "member "+m.name+", which could not be queried")
				continue
			}
			at := slices.IndexFunc(seen, func(h found.Host) bool { return h.Name == m.name })
			reached.Nodes = append(reached.Nodes, m.on.AsClientSees(ways[at]))
			reached.Spec.Slower = max(reached.Spec.Slower, seen[at].Slower())
			look = append(look, lab.Status{Name: m.name, Up: true})
		}
		findings = e.Prove(ctx, reached, look, findings)
	}
	return findings
}
