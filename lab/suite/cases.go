package suite

import "time"

// Case is one fault, with what is usually wrong in a program that fails it.
type Case struct {
	Name  string
	Title string
	Cause string // completes "the usual cause is that"
	Fix   string

	judges  evidence // any one of them
	login   bool
	expires bool   // it relies on Program.TTL
	refusal string // what it means if the first fault finds nothing to break
	steps   func(*writer)
}

// steady is how long a probe has to hold during a fault, to show that it is not just lucky.
const steady = 2 * time.Second

// Cases lists all of them.
func Cases() []Case {
	return []Case{{
		Name: "compaction", Title: "Reconnect after a compaction", judges: byFollows,
		Cause: "the watch retries a compacted revision forever, or gives up",
		Fix:   "When a watch is canceled as compacted, read the keys again and watch from the revision of that read.",
		steps: func(w *writer) {
			w.step("break: compaction%s, for: 100ms", w.nextValue())
			w.checkValue()
		},
	}, {
		Name: "lease-expiry", Title: "Cut off for longer than the TTL", judges: byHealth | byLeader, expires: true,
		Cause: "the program never registers again after its lease has expired",
		Fix:   "When the keepalive channel closes or the lease is not found, get a new lease and write the keys again.",
		steps: func(w *writer) { w.step("break: cut, member: apps, for: %s", w.pastTTL()) },
	}, {
		Name: "revoked-lease", Title: "The standby loses its lease, the leader stops", judges: byRivals, refusal: "the standby holds no lease",
		Cause: "a candidate whose lease is gone believes that it has won",
		Fix:   "End the campaign when the session ends, and campaign again with a new session.",
		steps: func(w *writer) {
			w.step("break: revoke-lease, member: not leading, for: 500ms")
			w.step("break: stop, member: leading")
			w.checkLeader(0)
			w.step("heal: stop")
			w.checkLeader(w.TTL / 2)
		},
	}, {
		Name: "pause", Title: "The leader is paused beyond the TTL", judges: byRivals, expires: true,
		Cause: "the old leader acts after a pause, before it notices that its lease has expired",
		Fix:   "Compare the lease's deadline with a monotonic clock before acting, and guard writes with the lock's revision.",
		steps: func(w *writer) {
			w.step("break: pause, member: leading, for: %s", w.pastTTL()+time.Second)
			w.step("do: wait, for: 1s")
		},
	}, {
		Name: "cut-leader", Title: "The leader is cut off from etcd", judges: byRivals, expires: true,
		Cause: "the leader keeps acting while it can't renew its lease",
		Fix:   "Step down when a TTL has passed since the last successful renewal was sent, without waiting for an answer.",
		steps: func(w *writer) { w.step("break: cut, member: leading, for: %s", w.pastTTL()) },
	}, {
		Name: "no-leader", Title: "The member with the watch has no leader", judges: byFollows,
		Cause: "the watch stays on a member without a leader, where it gets no events and no error",
		Fix:   "Watch with clientv3.WithRequireLeader (gRPC metadata hasleader: true), and watch again when it fails.",
		steps: func(w *writer) {
			w.step("break: no-leader")
			w.step("check: quorum, within: 15s")
			w.put()
			w.checkValue()
			w.step("heal: no-leader")
		},
	}, {
		Name: "dead-member", Title: "Packets to one member are dropped", judges: byHealth | byFollows,
		Cause: "the program keeps using a member that doesn't answer",
		Fix:   "Configure all endpoints, and set timeouts and keepalives (DialKeepAliveTime), so that the client moves on.",
		steps: func(w *writer) {
			w.step("break: cut, member: apps, only: serving")
			w.put()
			w.checkValue()
			w.checkHealth(steady)
			w.step("heal: cut")
		},
	}, {
		Name: "silent-watch", Title: "Open connections go silent", judges: byFollows, refusal: "the program keeps no connection open",
		Cause: "the program restarts a silent watch at the current revision, and skips what it has missed",
		Fix:   "Resume after the last revision that was received, or read the keys again.",
		steps: func(w *writer) {
			w.step("break: silence%s, for: %s", w.nextValue(), w.TTL)
			w.checkValue()
		},
	}, {
		Name: "rewind", Title: "Revisions go back after a restore", judges: byFollows,
		Cause: "the watch waits for a revision that the restored cluster has not reached",
		Fix:   "Read the keys again when a response has a lower revision than before. Operators should restore with --bump-revision.",
		steps: func(w *writer) { w.step("break: rewind%s, within: 2m, for: 100ms", w.nextValue()) },
	}, {
		Name: "expired-token", Title: "Auth tokens expire", judges: byHealth | byFollows, login: true,
		Cause: "the program panics or stalls when etcd refuses its token",
		Fix:   "Authenticate again after \"invalid auth token\", also before a watch is reopened.",
		steps: func(w *writer) {
			w.step("break: expire-tokens, for: 100ms")
			w.step("break: cut, member: apps, mode: reject, for: 100ms, why: watches have to reconnect")
		},
	}, {
		Name: "stale-member", Title: "One member falls behind a failover", judges: byRivals, expires: true,
		Cause: "the leader steps down on the word of a stale member",
		Fix:   "Decide on leadership only with linearizable reads, and ignore answers with an older revision or term.",
		steps: func(w *writer) {
			w.step("break: no-leader, member: m1")
			w.step("break: cut, member: leading, only: [m2, m3], for: %s", w.pastTTL())
			w.checkLeader(steady)
			w.step("heal: no-leader")
		},
	}, {
		Name: "slow-member", Title: "One member answers slowly", judges: byHealth,
		Cause: "requests keep going to the slow member, so one member spoils the whole cluster",
		Fix:   "Give each request a short timeout, retry it on another member, and avoid the slow one for a while.",
		steps: func(w *writer) {
			w.step("break: slow, member: apps, only: serving, delay: 2500ms")
			w.checkHealth(steady)
			w.step("heal: slow")
		},
	}}
}
