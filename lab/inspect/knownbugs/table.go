package knownbugs

import "github.com/etcdrill/etcdrill/lab"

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
	panics          = "panic in "
)

// table has the bugs, the gravest first.
func table() []Bug {
	return []Bug{{
		Issue: 13766, Damage: "A member that crashes under high load can permanently miss a write. It differs from the others, and there is no alarm.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.3"}}, Evidence: Seen, Drill: "known-bug-13766", Signs: []lab.Sign{membersDiffer},
	}, {
		Issue: 14370, Damage: "A cluster with one member loses acknowledged writes if it crashes.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.21"}, {From: "3.5.0", Fixed: "3.5.5"}}, Evidence: Seen, Drill: "known-bug-14370", Signs: []lab.Sign{lostWrites, stepLost},
	}, {
		Issue: 14685, Damage: "A member that dies soon after a defragmentation applies writes twice. It differs from the others, and there is no alarm.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.6"}}, Evidence: Seen, Drill: "known-bug-14685", Signs: []lab.Sign{membersDiffer, appliedTwice},
	}, {
		Issue: 18667, Damage: "A transaction that also reads a compacted revision fails for its client, but the other members apply it. Their data then differs, and there is no alarm.",
		Spans: []Span{{From: "3.4.0"}, {From: "3.5.0"}, {From: "3.6.0"}}, Evidence: Seen, Drill: "known-bug-18667", Signs: []lab.Sign{membersDiffer, lostWrites, revisionsBack, sameRevision},
	}, {
		Issue: 20271, Damage: "A member that is defragmented while it receives a snapshot from the leader can damage its database.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.23"}, {From: "3.6.0", Fixed: "3.6.5"}}, Evidence: Reported, Signs: []lab.Sign{membersDiffer, panics},
	}, {
		Issue: 14009, Damage: "Members that join after --force-new-cluster can miss the last write.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.22"}, {From: "3.6.0", Fixed: "3.6.1"}}, Evidence: Seen, Drill: "known-bug-14009", Signs: []lab.Sign{membersDiffer, stepLost},
	}, {
		Issue: 17780, Damage: "A member that crashes during a compaction can continue from a lower revision afterwards, so that clients see revisions twice.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.32"}, {From: "3.5.0", Fixed: "3.5.14"}}, Evidence: Seen, Drill: "known-bug-17780", Signs: []lab.Sign{revisionsBack, sameRevision},
	}, {
		Issue: 20967, Damage: "Members that were removed long ago can return after an upgrade to 3.6.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.26"}}, Evidence: Source,
	}, {
		Issue: 19557, Damage: "Members that were promoted can count as learners after an upgrade to 3.6.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.20"}}, Evidence: Source,
	}, {
		Issue: 20793, Damage: "Members that an older version promoted can still count as learners after an upgrade to 3.6.",
		Spans: []Span{{From: "3.5.20", Fixed: "3.5.24"}}, Evidence: Source,
	}, {
		Issue: 20418, Damage: "A linearizable read can return stale data while the leader changes.",
		Spans: []Span{{From: "3.5.0", Fixed: "3.5.28"}, {From: "3.6.0", Fixed: "3.6.9"}}, Evidence: Source, Signs: []lab.Sign{notLinearizable},
	}, {
		Name: "leader-of-two-removed", Damage: "The first linearizable reads can return stale data after the leader of two members was removed.",
		Spans: []Span{{From: "3.6.0"}, {From: "3.7.0"}}, Evidence: Seen, Drill: "leader-of-two-removed-bad", Signs: []lab.Sign{notLinearizable},
	}, {
		Name: "corrupt-alarm-without-damage", Damage: "A compaction after all keys were deleted can raise a CORRUPT alarm if corrupt-check-time is set. No data is wrong, but the cluster refuses all writes.",
		Spans: []Span{{From: "3.5.0"}, {From: "3.6.0"}, {From: "3.7.0"}}, Evidence: Seen, Drill: "corrupt-alarm-without-damage-bad", Signs: []lab.Sign{corruptAlarm},
	}, {
		Issue: 17529, Damage: "Watches can lose events if a client has many of them on one connection.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.31"}, {From: "3.5.0", Fixed: "3.5.13"}}, Evidence: Seen, Drill: "known-bug-17529", Signs: []lab.Sign{watchMissing},
	}, {
		Issue: 18089, Damage: "A watch that starts at the compacted revision misses the deletions of that revision.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.34"}, {From: "3.5.0", Fixed: "3.5.16"}}, Evidence: Seen, Drill: "known-bug-18089", Signs: []lab.Sign{watchMissing},
	}, {
		Issue: 15271, Damage: "Watches get old events again if their member was cut off for a long time.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.25"}, {From: "3.5.0", Fixed: "3.5.8"}}, Evidence: Seen, Drill: "known-bug-15271", Signs: []lab.Sign{watchOrder, watchTwice},
	}, {
		Issue: 15220, Damage: "A client is told that its watch has all events, but gets some of them later.",
		Spans: []Span{{From: "3.4.0", Fixed: "3.4.25"}, {From: "3.5.0", Fixed: "3.5.8"}}, Evidence: Seen, Drill: "known-bug-15220", Signs: []lab.Sign{watchMissing, watchOrder},
	}, {
		Issue: 18055, Damage: "A member can panic if it receives two snapshots from the leader in a short time.",
		Spans: []Span{{From: "3.4.0"}, {From: "3.5.0"}, {From: "3.6.0"}, {From: "3.7.0"}}, Evidence: Source, Signs: []lab.Sign{panics},
	}}
}
