package hunt

import (
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/inspect/knownbugs"
)

// harmless is a known bug by which no data and no client suffers: a removed member, which ends anyway,
// panics if it is asked for its status at that moment. All releases have it.
const (
	harmlessSign = "panic in membership.(*RaftCluster).IsLocalMemberLearner"
	harmlessBug  = "etcd#21966"
)

// causes are steps and settings without which a known bug does not show.
var causes = map[string]*regexp.Regexp{
	"etcd#14009":                 regexp.MustCompile(`do: force-new-cluster`),
	"etcd#14370":                 regexp.MustCompile(`cluster: {members: 1\b`),
	"etcd#14685":                 regexp.MustCompile(`do: defrag`),
	"etcd#15271":                 regexp.MustCompile(`break: `),
	"etcd#17780":                 regexp.MustCompile(`(?s)(do: compact|auto-compaction).*break: crash`),
	"etcd#18055":                 regexp.MustCompile(`break: .*snapshot|snapshot-count`),
	"etcd#18667":                 regexp.MustCompile(`do: txn|txn .*get [^()]*rev=|txn as=.*\(get `),
	"etcd#14571":                 regexp.MustCompile(`(?s)snapshot-count.*auth-on.*(member-add|break: )`),
	"etcd#15247":                 regexp.MustCompile(`break: `),
	"etcd#17529":                 regexp.MustCompile(`copies: |load: `),
	"etcd#18089":                 regexp.MustCompile(`compact`),
	"etcd#19179":                 regexp.MustCompile(`(?s)compact.*(break: crash|break: stop|do: restart)`),
	"etcd#20221":                 regexp.MustCompile(`break: `),
	"etcd#21681":                 regexp.MustCompile(`txn as=.*\(put [^()]*(prev|lease=)`),
	"etcd#21845":                 regexp.MustCompile(`(?s)(permit .*){3}`),
	"etcd#22376":                 regexp.MustCompile(`txn .*del .*put (?s:.*)compact `),
	"compaction-drops-put-event": regexp.MustCompile(`txn .*put .*del (?s:.*)compact `),
	"CVE-2026-33343":             regexp.MustCompile(`txn as=.*\(txn`),
	"CVE-2026-33413":             regexp.MustCompile(`compact .*as=`),
	"GHSA-xg4h-6gfc-h4m8":        regexp.MustCompile(`watch [a-h]?\.\. .*as=`),
	"txn-keeps-deleted-key":      regexp.MustCompile(`txn .*del .*keep-`),
	"etcd#20271":                 regexp.MustCompile(`do: defrag`),
	"leader-of-two-removed":      regexp.MustCompile(`do: member-remove`),

	"corrupt-alarm-without-damage": regexp.MustCompile(`corrupt-check-time.*(?s:.*)(do: compact|auto-compaction)`),
}

var upgrades = regexp.MustCompile(`do: upgrade`)

// findKnown names the known bugs that a drill may have shown: those of the first release, and those of the
// others if it upgrades. It is empty if there is none.
func findKnown(releases []knownbugs.Release, sign, drill string) string {
	if sign == harmlessSign {
		return harmlessBug
	}
	var out []string
	for i, release := range releases {
		if i > 0 && !upgrades.MatchString(drill) {
			break
		}
		for _, bug := range release.Like(sign) {
			if cause := causes[bug.ID]; (cause == nil || cause.MatchString(drill)) && !slices.Contains(out, bug.ID) {
				out = append(out, bug.ID)
			}
		}
	}
	return strings.Join(out, " or ")
}
