package outcome

import (
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// damage is why a drill must fail: at one step, or by an expectation about the whole run.
type damage struct {
	step  string   // its index; * stands for the round of a repeat
	name  string   // of its check or action
	says  string   // part of its reason, if the step can fail in several ways
	terms []string // instead of a step: one of these expectations must fail
	also  []string // expectations that may fail as a consequence
	race  bool     // the damage depends on timing, so a run may not show it
	setup []string // steps that fail if that race goes the other way
}

func (d damage) isStep(s lab.StepReport) bool {
	at, _ := path.Match(d.step, s.Index) // the patterns are valid
	return at && s.Verdict == lab.Fail && s.Name == d.name && strings.Contains(s.Reason, d.says)
}

func (d damage) isExpectation(e lab.ExpectReport) bool {
	return e.Verdict == lab.Fail && slices.Contains(d.terms, e.Measurement.Term)
}

func (d damage) isMissedSetup(s lab.StepReport) bool {
	return s.Verdict == lab.Fail && slices.Contains(d.setup, s.Index)
}

// explains tells whether an expectation that didn't pass needs no other cause than the damage or a failed step.
func (d damage) explains(e lab.ExpectReport) bool {
	switch {
	case e.Verdict == lab.Error: // it was not measured
		return true
	case e.Verdict == lab.Inconclusive: // a cluster that is left broken can't be measured to the end
		return d.step != "" || d.terms != nil
	}
	return d.isExpectation(e) || slices.Contains(d.also, e.Measurement.Term)
}

// listDamage has an entry for each shipped drill that shows damage, and for each drill of a known
// etcd bug, which must fail on the releases that have the bug.
func listDamage() map[string]damage {
	const (
		refused = "want accepted"
		missing = "got nothing"
		flipped = `got "blud"`
		differ  = "data of the members"
	)
	history := []string{"resurrected", "linearizable", "revisions", "watch"}
	return map[string]damage{
		"balancer-without-readyz-bad":        {step: "6", name: "api", race: true},
		"bit-rot-follower-bad":               {step: "9", name: "value", says: flipped},
		"ca-rotation-bad":                    {step: "10", name: "writes", says: refused},
		"compaction-drops-put-event-bad":     {step: "1", name: "requests", says: "want the put of a"},
		"copy-of-running-dir-bad":            {step: "9", name: "members", says: "want 3, got 2 (m3 "},
		"corrupt-alarm-bad":                  {step: "9", name: "value", says: flipped},
		"corrupt-alarm-without-damage-bad":   {step: "5", name: "writes", says: "etcdserver: corrupt cluster", race: true},
		"deleted-keys-bad":                   {step: "8", name: "value", says: `got "blue"`},
		"different-bumps-bad":                {step: "8", name: "revision", says: "as m2, got"},
		"force-flag-left-behind-bad":         {step: "10", name: "members", says: "want 2, got 1"},
		"force-new-cluster-loses-bad":        {step: "6", name: "value", says: missing, race: true},
		"grow-wrong-url-voter-bad":           {step: "7", name: "writes", says: refused},
		"half-rotated-pair-bad":              {step: "7", name: "writes", says: refused},
		"hashkv-on-original-bad":             {step: "6", name: "snapshot-verify", says: "SHA-256"},
		"kube-empty-etcd-bad":                {step: "6", name: "api-pods", says: "on the hosts"},
		"kube-new-machines-bad":              {step: "6", name: "backup-restore", says: "`recipients`"},
		"kube-old-hosts-return-bad":          {step: "11", name: "api-pods", says: "on the hosts"},
		"kube-restore-stale-list-bad":        {step: "7", name: "api-value", says: "want absent"},
		"kubeadm-config-forgotten-bad":       {step: "4", name: "kubeadm-etcd"},
		"leader-of-two-removed-bad":          {terms: []string{"linearizable", "revisions"}, race: true},
		"learner-behind-bad":                 {step: "9", name: "writes", says: refused, race: true, setup: []string{"5", "8"}},
		"live-snapshot-switch-bad":           {terms: []string{"lost"}, also: history},
		"manifest-copy-trap-bad":             {step: "2", name: "process", says: "--profiling=false"},
		"old-hosts-return-bad":               {step: "9", name: "writes", says: "want refused"},
		"old-members-return-after-force-bad": {step: "10", name: "writes", says: "want refused"},
		"power-off-bad":                      {step: "4", name: "blackout", says: " of m", race: true, setup: []string{"5"}},
		"power-cut-salvage-bad":              {step: "9", name: "value", says: `got "blue"`},
		"renumber-all-bad":                   {step: "4", name: "writes", says: refused},
		"renumber-one-bad":                   {step: "8", name: "reads", says: refused},
		"restart-without-quorum-bad":         {step: "9", name: "reads", says: refused},
		"restore-into-empty-first-node-bad":  {step: "6", name: "value", says: missing},
		"restore-or-not-bad":                 {terms: []string{"undone"}, race: true},
		"restore-same-token-stale-dir-bad":   {step: "10", name: "members", says: differ},
		"restore-without-bump-bad":           {step: "9", name: "watch", says: "got 0"},
		"serial-start-deadlock-bad":          {step: "4", name: "health", says: "got 503"},
		"skip-hash-check-bad":                {step: "9", name: "value", says: flipped},
		"three-different-snapshots-bad":      {step: "12", name: "value", says: `got "blue"`},
		"txn-keeps-deleted-key-bad":          {step: "1", name: "requests", says: "has crashed"},
		"wan-bad":                            {step: "5", name: "writes", says: refused, race: true, setup: []string{"4"}},
		"way-back-by-resuming-bad":           {step: "14", name: "value", says: missing},
		"wiped-majority-as-new-bad":          {step: "12", name: "value", says: missing},

		"known-bug-13766": {step: "2.*.4", name: "members", says: differ, race: true},
		"known-bug-14009": {step: "7", name: "value", says: `got "blue"`, race: true},
		"known-bug-14370": {terms: []string{"lost"}, also: history, race: true},
		"known-bug-14685": {step: "6", name: "value", says: "through m3", race: true},
		"known-bug-15220": {step: "2.*.2", name: "watch", race: true},
		"known-bug-15271": {step: "11", name: "watch"},
		"known-bug-17529": {step: "7", name: "watch", race: true},
		"known-bug-17780": {step: "9", name: "revision", race: true},
		"known-bug-18089": {step: "6", name: "watch"},
		"known-bug-18667": {step: "5", name: "value", says: `got "green"`},

		"known-bug-14571":          {step: "5", name: "value", says: `got "old"`},
		"known-bug-15247":          {step: "7", name: "lease", race: true},
		"known-bug-19179":          {step: "6", name: "requests", says: "want the deletion of a", race: true},
		"known-bug-20221":          {step: "11", name: "watch", race: true},
		"known-bug-21845-bad":      {step: "1", name: "requests", says: "put b value=mine as=ann"},
		"known-bug-22376-bad":      {step: "5", name: "value", says: missing},
		"known-bug-cve-2026-33343": {step: "1", name: "requests", says: "request 4 "},
		"known-bug-cve-2026-33413": {step: "1", name: "requests", says: "request 5 "},
	}
}
