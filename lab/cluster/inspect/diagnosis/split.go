package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// FindSplit finds hosts that have become several clusters. It may return nil.
func (s *Survey) FindSplit() *survey.Split {
	for _, x := range s.listServers() {
		if x.isApart() {
			return x.Split
		}
	}
	return nil
}

// isApart tells that the server is in a split brain.
func (s server) isApart() bool { return s.Split != nil && s.Split.Separate }

// listSplits has the servers of each split brain, with those that have no data and are expected by a side.
func (s *Survey) listSplits() (splits []*cluster) {
	for _, x := range s.listServers() {
		if x.isApart() && !slices.ContainsFunc(splits, func(c *cluster) bool { return slices.Contains(c.servers, x) }) {
			splits = append(splits, &cluster{survey: s, label: "etcd", split: x.Split,
				servers: slices.DeleteFunc(s.listServers(), func(o server) bool { return !o.isInSplitOf(x) })})
		}
	}
	return splits
}

func (s server) isInSplitOf(other server) bool {
	if s.Split != nil {
		return s.Split.String() == other.Split.String()
	}
	return s.Cluster == "" && s.Wanted && s.isRelated(other)
}

// explainSplits names each cluster whose hosts disagree. No start is advised for its members, because that does harm then.
func explainSplits(s *Survey) (out []Finding) {
	for _, c := range s.listSplits() {
		findings := append([]Finding{c.explainSplit(c.split).with(KeepSide)}, c.explainCopies()...)
		for _, x := range c.servers {
			findings = slices.Concat(findings, explainDisk(x), c.explainHazards(x), c.explainBlocked(x), c.explainLonePeerTLS(x), explainForced(x))
			if fix := x.fixCause(); fix != nil && x.PID == 0 {
				f := newFinding(Now, x.host.Name, "etcd can't start, because "+x.Cause.String(), fix, memberDown)
				f.Remedy = Remedy{Member: x.host.Name, Cause: x.Cause.Kind, Before: fix}
				findings = append(findings, f)
			}
		}
		for _, f := range append(findings, c.explainSideless()...) {
			f.servers = c.servers
			out = append(out, f)
		}
	}
	return out
}

// explainForced names the usual cause of a side with one member. For more members, the setting is a hazard.
func explainForced(s server) []Finding {
	if s.Next().Settings.All[settings.ForceNewCluster] != "true" || len(s.Members) != 1 {
		return nil
	}
	what := "force-new-cluster is set in its settings (" + s.DescribeSettingsPlace() + "), so each start makes it a cluster of its own"
	fix := lab.Comment("unless the plan of a repair removes it, do that yourself. Remove it from your templates too")
	return []Finding{s.newFinding(Soon, what, fix)}
}

// explainSideless names the members that the finding about the sides doesn't: those without data, and those on none of the hosts.
func (c *cluster) explainSideless() (out []Finding) {
	for _, s := range c.servers {
		if c.split.SideOf(s.host.Name) < 0 {
			what := "it is on no side of the split brain, because no data was found in " + s.DataDir
			out = append(out, s.newFinding(Soon, what, lab.Comment("leave it as it is until a side is chosen")))
		}
	}
	var seen []string
	for _, side := range c.split.Sides {
		for _, m := range side.Members {
			at := strings.Join(m.PeerURLs, ", ")
			hasID := slices.ContainsFunc(c.servers, func(s server) bool { return s.Member == m.HexID() })
			if hasID || c.findHost(c.survey.Hosts, m) != nil || slices.Contains(seen, at) || c.survey.Access == ByNodes {
				continue
			}
			seen = append(seen, at)
			what := fmt.Sprintf("the side of %s also lists a member at %s, which is on none of the hosts", side.Names(), at)
			out = append(out, newFinding(Soon, "", what, lab.Comments("add its host if it still exists. It may have writes too"), memberDown))
		}
	}
	return out
}

// explainLonePeerTLS goes by the settings, because the sides of a split brain have no links that could be tested.
func (c *cluster) explainLonePeerTLS(s server) []Finding {
	var plain []string
	for _, other := range c.servers {
		if other.advertisesScheme("http") && other.Settings.All["peer-transport-security/trusted-ca-file"] == "" {
			plain = append(plain, other.host.Name)
		}
	}
	if len(plain) == 0 || !s.advertisesScheme("https") {
		return nil
	}
	what := "its peer URL has https, but there is no peer-trusted-ca-file on " + lab.JoinAll(plain) + ", so they can't be one cluster"
	fix := unblock(lab.ObjectNetwork, "change listen-peer-urls and initial-advertise-peer-urls to http. Or give all members certificates")
	f := newFinding(Now, s.host.Name, what, append(fix, s.adviseRestart()...), unreachable)
	f.Remedy = Remedy{Member: s.host.Name, Before: fix}
	return []Finding{f}
}

func (s server) advertisesScheme(scheme string) bool {
	return strings.HasPrefix(s.Settings.All["initial-advertise-peer-urls"], scheme+":")
}

func (c *cluster) explainSplit(split *survey.Split) Finding {
	stray := c.servers[max(0, slices.IndexFunc(c.servers, func(s server) bool { return split.SideOf(s.host.Name) > 0 }))]
	decide := lab.Comments("decide whose data you need. Save a snapshot of each side that is running")
	f := newFinding(Now, "", split.String(), decide, splitBrain)
	if command := stray.adviseRecover(); command != nil {
		f.Fix = append(f.Fix, command...)
		return f
	}
	if !split.Sides[0].HasQuorum() { // Nobody could join it.
		f.Fix = append(f.Fix, lab.Comment("then restore that data on all members: `etcdrill help incidents`"))
		return f
	}
	others := strings.Join(split.Others(0), ", ")
	byHand := fmt.Sprintf("by hand, to continue with the data of %s: stop etcd on %s. Then make sure that it runs on %[1]s, and on %[2]s:",
		split.Sides[0].Names(), others)
	choice := lab.Comment(byHand).Does(lab.VerbGiveUp, "", split.Others(0)...)
	return f.adding(choice, lab.Propose("", lab.NewAct(lab.VerbRejoin, stray.host.Name)))
}

// findHistories returns nil unless the survey has the close comparison by which a plan chooses among sides.
func (s *Survey) findHistories() *survey.Split {
	if s.Reader == nil || len(s.Reader.Histories.Sides) == 0 {
		return nil
	}
	return &s.Reader.Histories
}

// explainSides is for histories that only that comparison tells apart.
func (s *Survey) explainSides() []Finding {
	histories := s.findHistories()
	if histories == nil || slices.ContainsFunc(s.listServers(), func(x server) bool { return x.Split != nil }) {
		return nil
	}
	return []Finding{newFinding(Now, "", histories.String(), lab.Comments("decide whose data you need"), splitBrain)}
}

// explainHistories is about members of one cluster whose data differs.
func (c *cluster) explainHistories() []Finding {
	at := slices.IndexFunc(c.servers, func(s server) bool { return s.Split != nil })
	if at < 0 {
		return nil
	}
	f := c.explainSplit(cmp.Or(c.survey.findHistories(), c.servers[at].Split))
	switch {
	case !c.serves:
		f = f.with(RecoverQuorum)
	case c.count(isServing) == len(c.voters):
		f = f.with(Repair)
	default:
		f = f.with(KeepSide)
	}
	return []Finding{f}
}

// Recover returns the advice to let etcdrill choose the repair.
func Recover() lab.Advice { return lab.Etcdrill("recover") }

// adviseRecover returns nothing if etcdrill can't replace the data of the server.
func (s server) adviseRecover() []lab.Advice {
	if !s.Restriction().Meets(lab.NeedRejoin) {
		return nil
	}
	return s.adviseRecoverAll()
}

// adviseRecoverAll is for new data on all members, for which their settings can stay.
func (s server) adviseRecoverAll() []lab.Advice {
	if s.Restriction().NoRestore {
		return nil
	}
	return []lab.Advice{Recover()}
}
