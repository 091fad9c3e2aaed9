package lab

import "slices"

// Unit is what the values of a term count.
type Unit string

// The units of terms. A share is between 0 and 1.
const (
	UnitSeconds   Unit = "seconds"
	UnitCount     Unit = "count"
	UnitShare     Unit = "share"
	UnitBytes     Unit = "bytes"
	UnitPerSecond Unit = "per-second"
)

// Symbol returns the name by which drill.ParseQuantity knows the unit.
func (u Unit) Symbol() string {
	switch u {
	case UnitSeconds:
		return "s"
	case UnitShare:
		return "%"
	case UnitBytes:
		return "B"
	case UnitPerSecond:
		return "/s"
	}
	return "n"
}

// TermArgument is what follows the name of a term, before the name of a period.
type TermArgument string

// The arguments of terms. Only an application may be left out.
const (
	TakesPercentile TermArgument = "percentile"
	TakesProbe      TermArgument = "probe"
	TakesApp        TermArgument = "app"
)

// TermSource is the part of a drill that measures a term.
type TermSource string

// The sources of terms. FromRun needs nothing in the drill.
const (
	FromRun        TermSource = "run"
	FromApps       TermSource = "apps"
	FromLoad       TermSource = "load"
	FromProbes     TermSource = "probes"      // These are the probes of the load.
	FromEtcdProbes TermSource = "etcd-probes" // They run beside a load that uses Kubernetes.
	FromWatchers   TermSource = "watchers"
)

// TermTopic says what can excuse a missed limit.
type TermTopic string

// The topics of terms.
const (
	AboutData  TermTopic = "data"  // Nothing excuses it, and no median may hide it.
	AboutSpeed TermTopic = "speed" // A busy machine may cause it.
	AboutOther TermTopic = "other"
)

// Term is something that a run measures. Each one can be expected, compared and exported.
type Term struct {
	Name  string
	Doc   string
	Title string
	// PeriodTitle is the title for a fault or a step. A term without one is only measured for the whole run.
	PeriodTitle string
	Unit        Unit
	Argument    TermArgument
	Source      TermSource
	Topic       TermTopic
	// IsGuarantee says that the term is expected without a comparison. It counts violations.
	IsGuarantee bool
	// Grows says that the value for the whole run can only rise while the run goes on.
	Grows          bool
	HigherIsBetter bool
	// IsOnDemand says that reports only have the term if the drill names it.
	IsOnDemand bool
}

// HasPeriods tells whether the name of a fault or a step may follow the term.
func (t Term) HasPeriods() bool { return t.PeriodTitle != "" }

// NeedsLoad tells whether only a drill with a load measures the term.
func (t Term) NeedsLoad() bool { return t.Source != FromRun && t.Source != FromApps }

// FindTerm returns the zero Term for an unknown name.
func FindTerm(name string) Term {
	terms := ListTerms()
	if i := slices.IndexFunc(terms, func(t Term) bool { return t.Name == name }); i >= 0 {
		return terms[i]
	}
	return Term{}
}

// ListTerms returns the whole language of `expect`, in the order in which reports show it.
// A new term is an entry here, and a function in the judge's meters.go.
func ListTerms() []Term {
	const during = "; with .NAME, during that fault or step"
	const ofNewest = "; with .NAME, during that step, or while that fault was the newest active one"
	return []Term{{
		Name: "outage", Title: "Longest time without writes", PeriodTitle: "No writes",
		Doc:  "longest time without an accepted write" + ofNewest + "; outage.PROBE means probe-outage.PROBE",
		Unit: UnitSeconds, Source: FromProbes, Topic: AboutSpeed, Grows: true,
	}, {
		Name: "total-outage", Title: "Total time without writes", PeriodTitle: "Total time without writes",
		Doc:  "sum of all times without an accepted write" + ofNewest,
		Unit: UnitSeconds, Source: FromProbes, Topic: AboutSpeed, Grows: true,
	}, {
		Name: "read-outage", Title: "Longest time without reads", PeriodTitle: "No reads",
		Doc:  "longest time without an answered linearizable read" + ofNewest,
		Unit: UnitSeconds, Source: FromProbes, Topic: AboutSpeed, Grows: true,
	}, {
		Name: "etcd-outage", Title: "Longest time without etcd writes", PeriodTitle: "No etcd writes",
		Doc:  "etcd's own outage, if the load uses Kubernetes" + ofNewest,
		Unit: UnitSeconds, Source: FromEtcdProbes, Topic: AboutSpeed, Grows: true,
	}, {
		Name: "etcd-read-outage", Title: "Longest time without etcd reads", PeriodTitle: "No etcd reads",
		Doc:  "etcd's own read-outage, if the load uses Kubernetes" + ofNewest,
		Unit: UnitSeconds, Source: FromEtcdProbes, Topic: AboutSpeed, Grows: true,
	}, {
		Name: "new-leader", Title: "Time to a new leader", PeriodTitle: "Time to a new leader",
		Doc:  "longest time from a fault to the election of the leader under which writes came back" + during,
		Unit: UnitSeconds, Source: FromRun, Topic: AboutSpeed, Grows: true,
	}, {
		Name: "probe-outage", Title: "Longest outage of probe", PeriodTitle: "Outage of probe",
		Doc:  "with .PROBE or .PROBE.NAME: longest time in which that probe held nowhere",
		Unit: UnitSeconds, Argument: TakesProbe, Source: FromApps, Topic: AboutSpeed, Grows: true,
	}, {
		Name: "overlap", Title: "Longest overlap of probe", PeriodTitle: "Overlap of probe",
		Doc:  "with .PROBE or .PROBE.NAME: longest time in which that probe held for two targets at once",
		Unit: UnitSeconds, Argument: TakesProbe, Source: FromApps, Topic: AboutOther, Grows: true,
	}, {
		Name: "exits", Title: "Exits",
		Doc:  "how often applications exited on their own; with .APP, that one. Without this term, an exit fails the drill at once",
		Unit: UnitCount, Argument: TakesApp, Source: FromApps, Topic: AboutOther, Grows: true, IsOnDemand: true,
	}, {
		Name: "rto", Title: "Time to recover",
		Doc:  "time to recover: from a fault until writes were back for good, or until `check: recovered` found health",
		Unit: UnitSeconds, Source: FromLoad, Topic: AboutSpeed, Grows: true,
	}, {
		Name: "rpo", Title: "Data lost",
		Doc:  "data lost: how far back in time a fault or its repair took the data",
		Unit: UnitSeconds, Source: FromLoad, Topic: AboutOther, Grows: true, IsOnDemand: true,
	}, {
		Name: "latency", Title: "Write latency", PeriodTitle: "Write",
		Doc:  "how long a new write took; needs a percentile such as .p50, .p99.9 or .max, which .NAME may follow",
		Unit: UnitSeconds, Argument: TakesPercentile, Source: FromLoad, Topic: AboutSpeed,
	}, {
		Name: "read-latency", Title: "Read latency", PeriodTitle: "Read",
		Doc:  "how long a new linearizable read took; written like latency",
		Unit: UnitSeconds, Argument: TakesPercentile, Source: FromLoad, Topic: AboutSpeed,
	}, {
		Name: "watch-delay", Title: "Watch delay", PeriodTitle: "Watch delay",
		Doc:  "time from the acknowledgement of a write until a watcher of the load had its event; written like latency",
		Unit: UnitSeconds, Argument: TakesPercentile, Source: FromWatchers, Topic: AboutSpeed, IsOnDemand: true,
	}, {
		Name: "throughput", Title: "Writes per second", PeriodTitle: "Writes per second",
		Doc:  "acknowledged writes of the clients per second, such as 500/s" + during,
		Unit: UnitPerSecond, Source: FromLoad, Topic: AboutSpeed, HigherIsBetter: true, IsOnDemand: true,
	}, {
		Name: "failed", Title: "Failed requests", PeriodTitle: "Failed requests",
		Doc:  "share of requests that were refused or timed out, such as 1%" + during,
		Unit: UnitShare, Source: FromLoad, Topic: AboutSpeed,
	}, {
		Name: "unanswered", Title: "Unanswered share of all writes", PeriodTitle: "Unanswered writes",
		Doc:  "share of the writes behind latency that were refused or timed out" + during,
		Unit: UnitShare, Source: FromLoad, Topic: AboutSpeed,
	}, {
		Name: "read-unanswered", Title: "Unanswered share of all reads", PeriodTitle: "Unanswered reads",
		Doc:  "share of the reads behind read-latency that were refused or timed out" + during,
		Unit: UnitShare, Source: FromLoad, Topic: AboutSpeed,
	}, {
		Name: "elections", Title: "Elections", PeriodTitle: "Elections",
		Doc:  "leaders elected after the first one" + during,
		Unit: UnitCount, Source: FromRun, Topic: AboutSpeed, Grows: true,
	}, {
		Name: "memory", Title: "Highest memory of a member", PeriodTitle: "Highest memory",
		Doc:  "highest resident memory of any member, such as 2GiB" + during,
		Unit: UnitBytes, Source: FromRun, Topic: AboutOther, Grows: true,
	}, {
		Name: "acked", Title: "Acknowledged writes",
		Doc:  "acknowledged writes, including those of the probe",
		Unit: UnitCount, Source: FromLoad, Topic: AboutSpeed, Grows: true, HigherIsBetter: true,
	}, {
		Name: "unknown", Title: "Writes with an unknown outcome",
		Doc:  "writes without an answer, whose outcome is unknown, including those of the probe",
		Unit: UnitCount, Source: FromLoad, Topic: AboutSpeed, Grows: true,
	}, {
		Name: "lost", Title: "Lost writes",
		Doc:  "acknowledged writes that are missing at the end",
		Unit: UnitCount, Source: FromLoad, Topic: AboutData, Grows: true,
	}, {
		Name: "undone", Title: "Undone writes",
		Doc:  "acknowledged writes that a restore removed on purpose; 0 unless the drill says otherwise",
		Unit: UnitCount, Source: FromLoad, Topic: AboutData, Grows: true,
	}, {
		Name: "resurrected", Title: "Resurrected keys",
		Doc:  "keys that exist although their deletion was acknowledged",
		Unit: UnitCount, Source: FromLoad, Topic: AboutData, Grows: true,
	}, {
		Name: "linearizable", Title: "Keys that are not linearizable",
		Doc:  "client responses are linearizable, key by key",
		Unit: UnitCount, Source: FromLoad, Topic: AboutData, IsGuarantee: true, Grows: true,
	}, {
		Name: "revisions", Title: "Revisions out of order",
		Doc:  "revisions never went backwards for a client",
		Unit: UnitCount, Source: FromLoad, Topic: AboutData, IsGuarantee: true, Grows: true,
	}, {
		Name: "watch", Title: "Watch violations",
		Doc:  "every watcher got every event once and in order, or an error",
		Unit: UnitCount, Source: FromWatchers, Topic: AboutData, IsGuarantee: true, Grows: true,
	}, {
		Name: "duration", Title: "Duration of the run",
		Doc:  "time from the start of the run to its end, including the start and the removal of the lab",
		Unit: UnitSeconds, Source: FromRun, Topic: AboutSpeed, Grows: true,
	}}
}
