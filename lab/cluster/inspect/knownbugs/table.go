package knownbugs

import (
	"github.com/etcdrill/etcdrill/lab"
)

// AsOf is the date of the newest etcd releases whose changelogs were compared with the table.
const AsOf = "2026-12-16"

// Signs of a run, as `etcdrill hunt` names them.
const (
	membersDiffer   = lab.SignMembersDiffer
	lostWrites      = lab.SignLost
	stepLost        = lab.SignStepLost
	revisionsBack   = lab.SignRevisionsBack
	sameRevision    = lab.SignSameRevision
	appliedTwice    = lab.SignAppliedTwice
	notLinearizable = lab.SignNotLinearizable
	corruptAlarm    = lab.SignCorruptAlarm
	watchMissing    = lab.SignWatchMissing
	watchOrder      = lab.SignWatchOrder
	watchTwice      = lab.SignWatchTwice
	watchWrong      = lab.SignWatchWrong
	panics          = "panic in "
)

// table has the bugs, the gravest first.
func table() []Bug {
	return []Bug{{
		Issue: 13766, Damage: "A member that crashes under high load can permanently miss a write. It differs from the others, and there is no alarm.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.3"}}, Evidence: Seen, Drill: "known-bug-13766", Signs: []lab.Sign{membersDiffer},
	}, {
		Issue: 14370, Damage: "A cluster with one member loses acknowledged writes if it crashes.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.21"}, {From: "3.5.0", Fixed: "3.5.5"}}, Evidence: Seen, Drill: "known-bug-14370",
		Signs: []lab.Sign{lostWrites, stepLost, lab.SignWrongState},
	}, {
		Name:     "defrag-rename-not-synced",
		Damage:   "A power failure after a defragmentation can bring back the old database, without the later writes.",
		Spans:    []Span{{From: "3.5.0", Fixed: "3.5.37"}, {From: "3.6.0", Fixed: "3.6.18"}, {From: "3.7.0", Fixed: "3.7.5"}},
		Evidence: Source,
	}, {
		Name:     "empty-range-end",
		Damage:   "A request for one key can read or delete all keys from that key on, if its client sends an empty range end.",
		Spans:    []Span{{From: "3.5.0", Fixed: "3.5.37"}, {From: "3.6.0", Fixed: "3.6.18"}, {From: "3.7.0", Fixed: "3.7.5"}},
		Evidence: Source,
	}, {
		Issue: 14685, Damage: "A member that dies soon after a defragmentation applies writes twice. It differs from the others, and there is no alarm.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.6"}}, Evidence: Seen, Drill: "known-bug-14685",
		Signs: []lab.Sign{membersDiffer, appliedTwice, lab.SignWrongState},
	}, {
		Issue: 22376, Damage: "A key is lost if one transaction deletes a range that contains it and puts it again, and etcd is compacted at that revision. Reading the key crashes the member, which restarts as healthy without it.",
		Spans: []Span{{From: "3.4.34"}, {From: "3.5.16"}, {From: "3.6.0"}, {From: "3.7.0"}}, Evidence: Seen, Drill: "known-bug-22376-bad",
		Signs: []lab.Sign{lab.SignRequestCrash, lab.SignWrongState, lab.SignWrongRead, lab.SignWrongWrite, watchMissing, watchWrong},
	}, {
		Name: "txn-keeps-deleted-key", Damage: "A transaction that deletes a range and puts a key in it with ignore-value or ignore-lease crashes every member, and again at each restart.",
		Spans: []Span{{From: "3.5.0"}, {From: "3.6.0"}, {From: "3.7.0"}}, Evidence: Seen, Drill: "txn-keeps-deleted-key-bad",
		Signs: []lab.Sign{lab.SignRequestCrash, panics},
	}, {
		Issue: 14571, Damage: "With authentication enabled, a member that has received a snapshot from the leader denies what users are permitted. It skips their writes, so its data differs, and there is no alarm.",
		Spans: []Span{{From: "3.4.20", Fixed: "3.4.22"}, {From: "3.5.5", Fixed: "3.5.6"}}, Evidence: Seen, Drill: "known-bug-14571",
		Signs: []lab.Sign{lab.SignDenied, lab.SignWrongState},
	}, {
		Name: "new-member-lacks-writes",
		Damage: "With authentication enabled, a new member that replays the whole log can refuse writes that the others have applied. " +
			"Its data differs, and there is no alarm.",
		Spans: []Span{{From: "3.5.3"}}, Evidence: Seen,
	}, {
		Issue: 11651, Damage: "With authentication enabled, a member that restarts after a change to users or roles can refuse writes that the others apply. Its data differs, and there is no alarm.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.8"}}, Evidence: Reported,
	}, {
		Issue: 11613, Damage: "A defragmentation that follows an interrupted one can bring back deleted keys.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.4"}}, Evidence: Reported,
	}, {
		Issue: 12535, Damage: "A member that restarts forgets leases with a negative ID. It keeps their keys when the others delete them.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.20"}, {From: "3.5.0", Fixed: "3.5.3"}}, Evidence: Reported,
	}, {
		Issue: 18799, Damage: "A transaction that fails while it is being applied can leave some of its writes behind.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.17"}}, Evidence: Reported,
	}, {
		Issue: 15247, Damage: "A leader that was stuck, for example on a slow disk, revokes leases that clients have kept alive. Their keys are deleted.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.31"}, {From: "3.5.0", Fixed: "3.5.13"}}, Evidence: Seen, Drill: "known-bug-15247",
		Signs: []lab.Sign{lab.SignExpired},
	}, {
		Issue: 18667, Damage: "A transaction that also reads a compacted revision, or a key that its user may not read, fails for its client, but the other members apply it. Their data then differs, and there is no alarm.",
		Spans: []Span{{From: "3.4.0"}, {From: "3.5.0"}, {From: "3.6.0"}}, Evidence: Seen, Drill: "known-bug-18667",
		Signs: []lab.Sign{membersDiffer, lostWrites, revisionsBack, sameRevision, lab.SignWrongState, watchWrong},
	}, {
		Issue: 20271, Damage: "A member that is defragmented while it receives a snapshot from the leader can damage its database.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.38"}, {From: "3.5.0", Fixed: "3.5.23"}, {From: "3.6.0", Fixed: "3.6.5"}}, Evidence: Reported,
		Signs: []lab.Sign{membersDiffer, panics},
	}, {
		Issue: 14009, Damage: "Members that join after --force-new-cluster can miss the last write.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.22"}, {From: "3.6.0", Fixed: "3.6.1"}}, Evidence: Seen, Drill: "known-bug-14009",
		Signs: []lab.Sign{membersDiffer, stepLost},
	}, {
		Issue: 17780, Damage: "A member that crashes during a compaction can continue from a lower revision afterwards, so that clients see revisions twice.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.32"}, {From: "3.5.0", Fixed: "3.5.14"}}, Evidence: Seen, Drill: "known-bug-17780",
		Signs: []lab.Sign{revisionsBack, sameRevision, lab.SignWrongState},
	}, {
		Issue: 20967, Damage: "Members that were removed long ago can return after an upgrade to 3.6.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.26"}}, Evidence: Source,
	}, {
		Issue: 19557, Damage: "Members that were promoted can count as learners after an upgrade to 3.6.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.20"}}, Evidence: Source, Signs: []lab.Sign{lab.SignMemberList},
	}, {
		Issue: 20793, Damage: "Members that an older version promoted can still count as learners after an upgrade to 3.6.",
		Spans: []Span{{From: "3.5.20", Fixed: "3.5.24"}}, Evidence: Source,
	}, {
		Issue: 20418, Damage: "A linearizable read can return stale data while the leader changes.",
		Spans: []Span{{From: "3.4.20", Fixed: "3.4.42"}, {From: "3.5.0", Fixed: "3.5.28"}, {From: "3.6.0", Fixed: "3.6.9"}}, Evidence: Source,
		Signs: []lab.Sign{notLinearizable},
	}, {
		Name: "leader-of-two-removed", Damage: "The first linearizable reads can return stale data after the leader of two members was removed.",
		Spans: []Span{{From: "3.6.0"}, {From: "3.7.0"}}, Evidence: Seen, Drill: "leader-of-two-removed-bad",
		Signs: []lab.Sign{notLinearizable},
	}, {
		Name: "corrupt-alarm-without-damage", Damage: "A compaction after all keys were deleted can raise a CORRUPT alarm if corrupt-check-time is set. No data is wrong, but the cluster refuses all writes.",
		Spans: []Span{{From: "3.5.0"}, {From: "3.6.0"}, {From: "3.7.0"}}, Evidence: Seen, Drill: "corrupt-alarm-without-damage-bad",
		Signs: []lab.Sign{corruptAlarm},
	}, {
		Name: "CVE-2026-33343", Advisory: "GHSA-rfx7-8w68-q57q", Damage: "Any user can read and write all keys through a nested transaction.",
		Spans:    []Span{{From: "3.4.0", Fixed: "3.4.42"}, {From: "3.5.0", Fixed: "3.5.28"}, {From: "3.6.0", Fixed: "3.6.9"}},
		Evidence: Seen, Drill: "known-bug-cve-2026-33343",
		Signs: []lab.Sign{lab.SignForbidden},
	}, {
		Name: "CVE-2026-33413", Advisory: "GHSA-q8m4-xhhv-38mg", Damage: "Some calls check no permissions. For example, any client can compact the history.",
		Spans:    []Span{{From: "3.4.0", Fixed: "3.4.42"}, {From: "3.5.0", Fixed: "3.5.28"}, {From: "3.6.0", Fixed: "3.6.9"}},
		Evidence: Seen, Drill: "known-bug-cve-2026-33413",
		Signs: []lab.Sign{lab.SignForbidden},
	}, {
		Issue: 21681, Damage: "A put inside a transaction lets a user read the previous value, or use a lease, without the permission for it.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.30"}, {From: "3.6.0", Fixed: "3.6.11"}}, Evidence: Reported,
		Signs: []lab.Sign{lab.SignForbidden},
	}, {
		Name: "GHSA-xg4h-6gfc-h4m8", Advisory: "GHSA-xg4h-6gfc-h4m8", Damage: "A user who may read one key can watch all keys after it.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.33"}, {From: "3.6.0", Fixed: "3.6.14"}, {From: "3.7.0", Fixed: "3.7.1"}}, Evidence: Reported,
		Signs: []lab.Sign{lab.SignForbidden},
	}, {
		Issue: 21845, Damage: "Lowering a role's permission for a range can have no effect if the role has another range with the same first key.",
		Spans: []Span{{From: "3.5.0"}, {From: "3.6.0"}, {From: "3.7.0"}}, Evidence: Seen, Drill: "known-bug-21845-bad",
		Signs: []lab.Sign{lab.SignForbidden},
	}, {
		Issue: 17529, Damage: "Watches can lose events if a client has many of them on one connection.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.31"}, {From: "3.5.0", Fixed: "3.5.13"}}, Evidence: Seen, Drill: "known-bug-17529",
		Signs: []lab.Sign{watchMissing},
	}, {
		Issue: 18089, Damage: "A watch that starts at the compacted revision misses the deletions of that revision.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.34"}, {From: "3.5.0", Fixed: "3.5.16"}}, Evidence: Seen, Drill: "known-bug-18089",
		Signs: []lab.Sign{watchMissing},
	}, {
		Issue: 19179, Damage: "A watch that starts at the compacted revision misses the deletions of that revision if the member crashed during the compaction.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.36"}, {From: "3.5.0", Fixed: "3.5.18"}}, Evidence: Seen, Drill: "known-bug-19179",
		Signs: []lab.Sign{watchMissing},
	}, {
		Name: "compaction-drops-put-event", Damage: "A watch that starts at the compacted revision misses a put of that revision if the same transaction deleted the key again.",
		Spans: []Span{{From: "3.5.0"}, {From: "3.6.0"}, {From: "3.7.0"}}, Evidence: Seen, Drill: "compaction-drops-put-event-bad",
		Signs: []lab.Sign{watchMissing},
	}, {
		Issue: 20221, Damage: "A watch that starts at a future revision gets earlier events after its member has received a snapshot from the leader.",
		Spans:    []Span{{From: "3.4.0", Fixed: "3.4.38"}, {From: "3.5.0", Fixed: "3.5.22"}, {From: "3.6.0", Fixed: "3.6.2"}},
		Evidence: Seen, Drill: "known-bug-20221",
		Signs: []lab.Sign{watchOrder},
	}, {
		Issue: 20615, Damage: "A keepalive can succeed for a lease that is already revoked, so a client believes that it still holds its keys.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.23"}, {From: "3.6.0", Fixed: "3.6.5"}}, Evidence: Reported,
	}, {
		Issue: 15271, Damage: "Watches get old events again if their member was cut off for a long time.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.25"}, {From: "3.5.0", Fixed: "3.5.8"}}, Evidence: Seen, Drill: "known-bug-15271",
		Signs: []lab.Sign{watchOrder, watchTwice},
	}, {
		Issue: 15220, Damage: "A client is told that its watch has all events, but gets some of them later.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.25"}, {From: "3.5.0", Fixed: "3.5.8"}}, Evidence: Seen, Drill: "known-bug-15220",
		Signs: []lab.Sign{watchMissing, watchOrder},
	}, {
		Issue: 21736, Damage: "Changing the peer URLs of a learner turns it into a voting member in the member list.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.31"}, {From: "3.6.0", Fixed: "3.6.12"}}, Evidence: Reported,
	}, {
		Issue: 20387, Damage: "A member can fail to start after a learner was promoted.",
		Spans: []Span{{From: "3.6.0", Fixed: "3.6.4"}}, Evidence: Reported,
	}, {
		Issue: 22378, Damage: "A power failure can make a member lose the snapshot that it has just received from the leader.",
		Spans:    []Span{{From: "3.5.0", Fixed: "3.5.35"}, {From: "3.6.0", Fixed: "3.6.15"}, {From: "3.7.0", Fixed: "3.7.2"}},
		Evidence: Reported, Signs: []lab.Sign{lab.SignUnreadable},
	}, {
		Name:   "db-rename-not-synced",
		Damage: "A power failure after a snapshot from the leader can bring back the old database, if the file system reorders renames.",
		Spans:  []Span{{From: "3.5.0"}, {From: "3.6.0"}, {From: "3.7.0"}}, Evidence: Source, Signs: []lab.Sign{lab.SignRenameLost},
	}, {
		Name: "old-wal-entries", Damage: "A member panics at its start if its WAL still has v2 entries that 3.5 wrote, as after a quick upgrade.",
		Spans: []Span{{From: "3.7.0", Fixed: "3.7.4"}}, Evidence: Source,
	}, {
		Issue: 15069, Damage: "A member can fail to start if the last record of its WAL was written in part, as in a power failure.",
		Spans: []Span{{From: "3.5.5", Fixed: "3.5.7"}}, Evidence: Reported,
	}, {
		Name: "quota-ignores-nested-txn", Damage: "Writes in nested transactions are not checked against the quota, so they can fill the disk.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.33"}, {From: "3.6.0", Fixed: "3.6.14"}, {From: "3.7.0", Fixed: "3.7.1"}}, Evidence: Reported,
	}, {
		Name: "force-new-cluster-keeps-members", Damage: "--force-new-cluster can leave other members in the cluster, so that it has no quorum.",
		Spans: []Span{{From: "3.6.0", Fixed: "3.6.1"}}, Evidence: Reported,
	}, {
		Issue: 20893, Damage: "--force-new-cluster leaves learners in the cluster if they are in a raft snapshot.",
		Spans: []Span{{From: "3.6.0", Fixed: "3.6.6"}}, Evidence: Reported,
	}, {
		Issue: 10219, Damage: "A member can fail to start if it crashed while it was saving a snapshot from the leader.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.8"}}, Evidence: Reported,
	}, {
		Issue: 14429, Damage: "A member can fail to start after a power failure if alarms were listed before it.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.5"}}, Evidence: Reported,
	}, {
		Issue: 18055, Damage: "A member can panic if it receives two snapshots from the leader in a short time.",
		Spans: []Span{{From: "3.4.0"}, {From: "3.5.0"}, {From: "3.6.0"}, {From: "3.7.0"}}, Evidence: Source, Signs: []lab.Sign{panics},
	}}
}
