package witness

import (
	"regexp"
	"strings"
)

// This file has all that the catalogue can't tell. A fault or a key that it doesn't mention is drawn by its type.

// explainExclusion says why a fault or a key, such as load.api, is never drawn. It is empty for all others.
func explainExclusion(name string) string {
	switch name {
	case "api-certificate", "encryption-key", "kubeadm-config", "load.api", "crash.process", "pause.process", "stop.process":
		return "it needs Kubernetes, and the witness is a client of etcd"
	case "compaction", "expire-tokens", "revoke-lease", "silence", "cut.only", "slow.only":
		return "it hits only applications, which the load is not"
	case "backup", "snapshot":
		return "it damages a saved file, which no request reads"
	case "certificate", "dns":
		return "open connections don't notice it, so it stops no request"
	case "clock-step":
		return "raft and requests use the monotonic clock"
	case "disaster":
		return "only a runbook ends it, and it consists of faults that are drawn"
	case "wipe.permanent", "wipe.revived":
		return "the member would not come back without a repair"
	case "corrupt.key", "overload.prefix", "rewind.key", "rewind.value":
		return "it only names data"
	}
	return ""
}

// listValues returns the values from which a key of a fault or of the load is drawn. It is empty if the witness knows none.
func listValues(owner string, k key) []string {
	if chosen := listChosenValues(owner + "." + k.Name); chosen != "" {
		return strings.Split(chosen, " ")
	}
	if words := regexp.MustCompile(`: ((?:[\w-]+, )*[\w-]+) or ([\w-]+)$`).FindStringSubmatch(k.Doc); words != nil {
		return append(strings.Split(words[1], ", "), words[2])
	}
	switch {
	case k.Type == "yes/no":
		return []string{"true", "false"}
	case k.Type == "time":
		return []string{"30ms", "150ms", "600ms"}
	case k.Name == "from":
		return []string{"m1"}
	case k.Name == "to":
		return []string{"m2"}
	case k.Type == "selector":
		return []string{"leader", "follower", "m1"}
	}
	return strings.Fields(k.Default)
}

// listChosenValues has the values of the keys whose type doesn't say what is worth trying.
func listChosenValues(name string) string {
	return map[string]string{
		"load.backoff":   "1ms 10ms 500ms 5s",
		"load.clients":   "1 4 8",
		"load.deletes":   "0 0.02 0.2",
		"load.keepalive": "10s",
		"load.keys":      "1 4 16",
		"load.min-rate":  "0/s 1/s",
		"load.probe":     "0s 5ms 10ms 50ms",
		"load.rate":      "10/s 50/s 50/s 200/s 200/s 500/s",
		"load.reads":     "0 0.3 0.7",
		"load.size":      "32 1KiB 2KiB",
		"load.through":   "all m1 m1,m2 balanced",
		"load.timeout":   "1s 3s",
		"load.txns":      "0 0.05 0.1",
		"load.warmup":    "100ms 1s",

		"crash.member":     "leader follower m1 majority",
		"crash.revived":    "true false false false",
		"cut.mode":         "drop reject",
		"fail-disk.error":  "EIO ENOSPC",
		"overload.clients": "10 30",
		"overload.kind":    "puts watchers hot-key ranges",
		"pause.member":     "leader follower m1 majority",
		"power-off.member": "leader follower m1 majority",
		"rewind.by":        "50 200",
		"slow.jitter":      "10ms",
		"slow.loss":        "2% 10%",
		"slow.member":      "all all leader m1",
		"throttle.cpu":     "5% 20%",
		"throttle.member":  "all leader m1",
		"throttle.memory":  "16MiB 1GiB",
		"throttle.rate":    "32KiB/s 256KiB/s",
	}[name]
}

// needs is what a fault requires of its drill.
type needs struct {
	cluster   values
	always    []string // These arguments are never left to their defaults.
	hosts     bool     // It doesn't work on the local driver.
	oneMember bool     // It works without peers too.
	isLast    bool     // The witness can't follow the cluster through another fault after it.
}

func findNeeds(fault string) needs {
	return map[string]needs{
		"crash":     {oneMember: true},
		"fill":      {oneMember: true, cluster: values{"quota": "16MiB"}, isLast: true},
		"fill-disk": {hosts: true, cluster: values{"disk": "256MiB"}},
		"overload":  {oneMember: true, always: []string{"clients"}},
		"pause":     {oneMember: true},
		"power-off": {oneMember: true},
		"renumber":  {hosts: true, cluster: values{"leased-addresses": "true"}, isLast: true},
		"rewind":    {oneMember: true, always: []string{"by"}, isLast: true},
		"slow":      {always: []string{"clients"}},
		"slow-disk": {oneMember: true},
		"stop":      {oneMember: true},
	}[fault]
}

// explainUnmeasured says why the witness sets no limits for a term of `expect`. It is empty for all others.
func explainUnmeasured(term string) string {
	switch term {
	case "linearizable", "revisions", "watch":
		return "it is no figure"
	case "exits", "overlap", "probe-outage":
		return "it is about applications"
	case "etcd-outage", "etcd-read-outage":
		return "it needs Kubernetes"
	case "memory":
		return "a client can't see it"
	case "resurrected", "undone", "unknown":
		return "it counts what became of the load's own requests, which only the load knows"
	}
	return ""
}
