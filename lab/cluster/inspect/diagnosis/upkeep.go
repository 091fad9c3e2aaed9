package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// explainUpkeep finds members that work, but are not kept as their owner would expect. The members of a lab differ only on purpose.
func (c *cluster) explainUpkeep() (out []Finding) {
	if c.survey.Access == ByNodes && !c.survey.Adopted {
		return nil
	}
	serving := slices.DeleteFunc(slices.Clone(c.servers), func(s server) bool { return !s.Answer.Serves() })
	for _, s := range serving {
		out = slices.Concat(out, explainBoot(s), explainHidingDropIn(s))
	}
	return slices.Concat(out, explainVersions(serving), c.explainSettings(serving))
}

// isEmptyMemberOf tells that the server has lost its data, and that a cluster lists a member which only this server can be.
func (s server) isEmptyMemberOf(all []server) bool {
	own := slices.DeleteFunc(s.Settings.AdvertisedPeerURLs(), address.IsLocalURL)
	if s.Data != survey.Missing || len(s.host.Servers) > 1 || !s.host.IsAt(own) {
		return false
	}
	isOwn := func(m etcd.Listed) bool { return m.Name == s.Settings.Name && address.SharePort(m.PeerURLs, own) }
	return slices.ContainsFunc(all, func(other server) bool { return other.Wanted && slices.ContainsFunc(other.Members, isOwn) })
}

func explainBoot(s server) []Finding {
	if s.Boot == "" || s.NextStart.ByHand { // The unit beside a process that was started by hand may be an old one.
		return nil
	}
	fix := propose(lab.VerbAdjust, lab.ObjectBoot, s.Unit)
	if s.Boot == found.NoInstall {
		fix = propose(lab.VerbAdjust, lab.ObjectBootTarget, s.Unit)
	}
	what := fmt.Sprintf("etcd won't start after a reboot, because %s %s", s.Unit, s.Boot)
	return []Finding{newFinding(Soon, s.host.Name, what, []lab.Advice{fix}, later)}
}

// explainHidingDropIn gives commands only if the next start with the owner's files is known to do no harm.
func explainHidingDropIn(s server) []Finding {
	d := s.HidingDropIn
	if d == nil {
		return nil
	}
	owners := cmp.Or(lab.JoinAll(d.Owners), "the unit's own flags and variables")
	what := fmt.Sprintf("edits to %s have no effect, because an earlier etcdrill left the drop-in %s, which starts etcd with %s",
		owners, d.File, d.Config)

	var fix []lab.Advice
	risky := slices.DeleteFunc(slices.Clone(d.Differing), func(key string) bool {
		return isHarmlessChange(key, s.Next().Settings.All[key], d.Settings[key])
	})
	switch {
	case d.Settings == nil || s.Data != survey.Present:
		fix = lab.Comments("keep the drop-in until your own files have the settings of " + d.Config + ", and no force-new-cluster")
	case len(risky) > 0:
		fix = lab.Comments("keep the drop-in for now, because your files differ from "+d.Config+" in "+listFlags(risky),
			"give your files the same values, and remove what "+d.Config+" lacks. Then run doctor again")
	default:
		fix = []lab.Advice{propose(lab.VerbAdjust, lab.ObjectDropIn, d.File, d.Config)}
		if len(d.Differing) > 0 {
			fix = append(fix, lab.Comment("your values of "+listFlags(d.Differing)+" then take effect at its next restart"))
		}
		fix = append(fix, lab.Comment(d.Config+" may have the cluster token. Delete it after the member's next restart"))
	}
	return []Finding{newFinding(Soon, s.host.Name, what, fix, later)}
}

// isHarmlessChange tells that the owner has tuned a setting. One that the owner's files lack may be the work of an operation.
func isHarmlessChange(key, present, owners string) bool {
	if key == quotaKey {
		return parseQuota(owners) >= parseQuota(present)
	}
	_, isShared := listSharedDefaults()[key]
	return owners != "" && (isShared || strings.HasPrefix(key, "log-") || key == "snapshot-count")
}

func listFlags(keys []string) string {
	var flags []string
	for _, key := range keys {
		flags = append(flags, settings.FlagOf(key))
	}
	return lab.JoinAll(flags)
}

func explainVersions(serving []server) []Finding {
	groups := describeGroups(serving, func(s server) string { return s.Answer.Status.Version })
	if groups == "" {
		return nil
	}
	fix := lab.Comments("if an upgrade was left half done, finish it one member at a time")
	return []Finding{newFinding(Soon, "", "the members run different etcd versions: "+groups, fix, later)}
}

const quotaKey = "quota-backend-bytes"

// listSharedDefaults has the settings that all members should agree on, with their defaults in etcd 3.4 to 3.7. None is a secret.
func listSharedDefaults() map[string]string {
	return map[string]string{
		quotaKey:                    strconv.Itoa(etcd.DefaultQuota),
		"heartbeat-interval":        "100",
		"election-timeout":          "1000",
		"auto-compaction-mode":      "periodic",
		"auto-compaction-retention": "0",
		"max-request-bytes":         "1572864",
		"max-txn-ops":               "128",
	}
}

func parseQuota(text string) int64 {
	quota, _ := strconv.ParseInt(text, 0, 64) // Without a number, etcd has its default.
	return cmp.Or(quota, etcd.DefaultQuota)
}

func (c *cluster) explainSettings(serving []server) (out []Finding) {
	for _, key := range slices.Sorted(maps.Keys(listSharedDefaults())) {
		groups := describeGroups(serving, func(s server) string { return c.findSharedValue(s, key) })
		if groups != "" {
			fix := lab.Comments("give all members the same value, and restart those that change one at a time")
			out = append(out, newFinding(Soon, "", fmt.Sprintf("the members differ in %s: %s", key, groups), fix, later))
		}
	}
	return out
}

// findSharedValue returns the same text for all spellings of a value, and nothing if the value is unknown.
func (c *cluster) findSharedValue(s server, key string) string {
	if key == quotaKey { // Unlike a file, the metrics show what is in effect.
		measured := map[string]string{}
		for _, sample := range c.survey.Tests[c.key()].Samples {
			if sample.Quota > 0 {
				measured[sample.Member] = strconv.FormatInt(sample.Quota, 10)
			}
		}
		if len(measured) > 0 {
			return measured[s.host.Name]
		}
	}
	if s.Settings.All == nil || slices.Contains(s.Unknown, key) {
		return ""
	}

	value := cmp.Or(s.Settings.All[key], listSharedDefaults()[key])
	switch key {
	case quotaKey:
		return strconv.FormatInt(parseQuota(value), 10)
	case "auto-compaction-retention":
		return spellRetention(value, s.Settings.All["auto-compaction-mode"])
	}
	return value
}

// spellRetention gives a periodic retention its unit. A plain number means hours.
func spellRetention(value, mode string) string {
	if mode == "revision" {
		return value
	}
	period, err := time.ParseDuration(value)
	if err != nil {
		period, err = time.ParseDuration(value + "h")
	}
	if err != nil {
		return value
	}
	return period.String()
}

// describeGroups says which servers have which value. It is empty if all values that are known agree.
func describeGroups(servers []server, valueOf func(server) string) string {
	hosts := map[string][]string{}
	for _, s := range servers {
		if value := valueOf(s); value != "" {
			hosts[value] = append(hosts[value], s.host.Name)
		}
	}
	if len(hosts) < 2 {
		return ""
	}
	var groups []string
	for _, value := range slices.Sorted(maps.Keys(hosts)) {
		groups = append(groups, value+" on "+lab.JoinAll(hosts[value]))
	}
	return strings.Join(groups, "; ")
}
