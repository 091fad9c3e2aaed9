package suite

import (
	"strings"
	"time"
)

// Case is one fault, with what is usually wrong in a program that fails it.
type Case struct {
	Name     string
	Title    string
	Cause    string // completes "the usual cause is that"
	Fix      string
	Optional bool // it runs only if it is asked for

	judges  evidence // any one of them
	login   bool
	resets  bool   // its last fault closes the connection that has the watch
	expires bool   // it relies on Program.TTL
	refusal string // what it means if the first fault finds nothing to break
	steps   func(*writer)
}

// steady is how long a probe has to hold during a fault, to show that it is not just lucky.
const steady = 2 * time.Second

const (
	fixCompacted = "When a watch is canceled as compacted, read the keys again and watch from the revision of that read."
	fixLease     = "When the keepalive channel closes or the lease is not found, get a new lease and write the keys again."
)

// Cases lists all of them.
func Cases() []Case { return append(listHardCases(), listEverydayCases()...) }

func listEverydayCases() []Case {
	const anyProbe = byHealth | byLeader | byFollows
	return []Case{{
		Name: "reconnect", Title: "All connections are reset", judges: anyProbe, resets: true, Optional: true,
		Cause: "the program gives up when a connection ends",
		Fix:   "Reconnect, and open watches and keepalives again.",
		steps: func(w *writer) {
			w.step("break: cut, member: apps, mode: reject, for: 500ms")
			w.outlastLeases()
		},
	}, {
		Name: "rolling-restart", Title: "The members restart, one at a time", judges: anyProbe, resets: true, Optional: true,
		Cause: "the program gives up when its member stops",
		Fix:   "Configure all endpoints, and retry requests that fail as unavailable.",
		steps: func(w *writer) {
			for member := range strings.SplitSeq(w.listMembers(1), ", ") {
				w.step("break: stop, member: %s, for: 100ms, as: stop-%[1]s", member)
				w.step("check: members, healthy: %d, within: 30s", w.Members)
			}
			w.outlastLeases()
		},
	}, {
		Name: "lost-quorum", Title: "No quorum for longer than the TTL", judges: anyProbe, Optional: true,
		Cause: "the program gives up after some failed requests",
		Fix:   "Retry with backoff for as long as it takes, and register again when the keepalive has ended.",
		steps: func(w *writer) {
			w.step("break: crash, member: majority, for: %s", w.pastTTL())
			w.step("check: members, healthy: %d, within: 30s", w.Members)
			w.outlastLeases()
		},
	}, {
		Name: "deleted-key", Title: "The key is deleted and added again", judges: byFollows, Optional: true,
		Cause: "the program misses a deletion, or ignores a key that it has seen before",
		Fix:   "Handle delete events, and forget everything about a deleted key.",
		steps: func(w *writer) {
			w.step("do: delete, key: %s", w.key())
			w.step("check: probe, name: value, lacks: %s, within: %s", w.token(), w.Within)
			w.step("do: put%s", w.lastValue())
			w.checkValue()
		},
	}, {
		Name: "deleted-own-key", Title: "Its registration is deleted", judges: anyProbe, Optional: true, refusal: "the program has no leased key",
		Cause: "the program renews its lease, and doesn't notice that its key is gone",
		Fix:   "Watch your own key, or read it now and then, and put it again.",
		steps: func(w *writer) {
			w.step("do: wait, for: %s, why: until the lease was renewed", w.TTL/2)
			w.step("break: revoke-lease, keys-only: true, for: 100ms")
			w.step("check: leased-keys, deleted: true, optional: true, within: %s", w.Within)
		},
	}}
}

func listHardCases() []Case {
	return []Case{{
		Name: "compaction", Title: "Reconnect after a compaction", judges: byFollows, resets: true,
		Cause: "the watch retries a compacted revision forever, or gives up",
		Fix:   fixCompacted,
		steps: func(w *writer) {
			// Some clients read again only after they have lost all members, so one link goes first.
			w.step("do: seed, count: 3, single: true, prefix: etcdrill/filler/")
			w.step("do: compact")
			w.step("break: cut, member: apps, only: serving, mode: reject, for: 500ms")
			w.put()
			w.checkValue()
			w.step("break: compaction%s, for: 100ms", w.nextValue())
			w.checkValue()
		},
	}, {
		Name: "lease-expiry", Title: "Cut off for longer than the TTL", judges: byHealth | byLeader, expires: true,
		Cause: "the program never registers again after its lease has expired",
		Fix:   fixLease,
		steps: func(w *writer) {
			w.step("break: cut, member: apps, for: %s", w.pastTTL())
			w.checkLeasedKeys()
		},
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
		Name: "silent-watch", Title: "Open connections go silent", judges: byFollows, resets: true,
		refusal: "the program keeps no connection open",
		Cause:   "the program restarts a silent watch at the current revision, and skips what it has missed",
		Fix:     "Resume after the last revision that was received, or read the keys again.",
		steps: func(w *writer) {
			w.step("break: silence%s, for: %s", w.nextValue(), w.TTL)
			w.checkValue()
		},
	}, {
		Name: "rewind", Title: "Revisions go back after a restore", judges: byFollows, resets: true,
		Cause: "the watch waits for a revision that the restored cluster has not reached",
		Fix:   "Read the keys again when a response has a lower revision than before. Operators should restore with --bump-revision.",
		steps: func(w *writer) { w.step("break: rewind%s, within: 2m, for: 100ms", w.nextValue()) },
	}, {
		Name: "expired-token", Title: "Auth tokens expire", judges: byHealth | byFollows, login: true, resets: true,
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
			w.step("break: cut, member: leading, only: [%s], for: %s", w.listMembers(2), w.pastTTL())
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
