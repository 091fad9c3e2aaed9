package suite

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// failure is what the report of a failed case has about its cause.
type failure struct {
	topic         topic
	last          map[string]float64 // see lab.AppReport.Last, of all instances
	firstFault    float64
	lastFault     float64
	healed        float64 // when the healing of the last fault began
	isDuringFault bool
	hasExited     bool
	hasOverlap    bool
}

// readFailure takes a report that has a fault, and the step that has failed, if one has.
func readFailure(r *lab.Report, step lab.StepReport, about topic) failure {
	last := r.Faults[len(r.Faults)-1]
	f := failure{topic: about, last: mergeAnswers(r), firstFault: r.Faults[0].Start, lastFault: last.Start, healed: last.Start}
	if last.Heal != nil {
		f.healed = *last.Heal
	}
	f.isDuringFault = step.Start > last.Start && step.Start < f.healed
	f.hasOverlap = slices.ContainsFunc(r.Probes, func(p lab.ProbeReport) bool { return len(p.Overlaps) > 0 })
	return f
}

func mergeAnswers(r *lab.Report) map[string]float64 {
	last := map[string]float64{}
	for _, a := range r.Apps {
		for answer, at := range a.Last {
			last[answer] = max(last[answer], at)
		}
	}
	return last
}

func (f failure) wasCompacted() bool   { return f.last[lab.AnswerCompacted] > f.firstFault }
func (f failure) hadLease() bool       { return f.last[lab.AnswerLease] > 0 }
func (f failure) hadTwoLeaders() bool  { return f.hasOverlap }
func (f failure) hasNotLoggedIn() bool { return f.hasExited || f.last[lab.AnswerLogin] < f.healed }

func (f failure) missesValue() bool {
	return f.last[lab.AnswerWatch] > 0 && (f.topic == aboutValue || f.topic == aboutStaleValue)
}

func (f failure) missesValueWithNewWatch() bool {
	return f.missesValue() && f.last[lab.AnswerWatch] > f.firstFault
}
func (f failure) missesValueWithOldWatch() bool {
	return f.missesValue() && f.last[lab.AnswerWatch] < f.firstFault
}

// missesEffect is all that can be said of an operator, whose traffic is encrypted.
func (f failure) missesEffect() bool { return f.topic == aboutValue || f.topic == aboutLease }

// hasGivenUp allows for the second in which only one request is recorded.
func (f failure) hasGivenUp() bool {
	return f.hasExited || f.last[lab.AnswerRequest] < f.healed+1 || f.missesValueWithOldWatch()
}

// findCause returns the cause that the program's traffic shows, and its fix. They are empty if it shows none.
func (f failure) findCause(c Case) (cause, fix string) {
	watched, compacted, leased := f.last[lab.AnswerWatch], f.last[lab.AnswerCompacted], f.last[lab.AnswerLease]
	mayBeAboutLease := f.topic == aboutLease || f.topic == aboutHealth
	lostLease := c.expires && f.hadLease() && mayBeAboutLease
	switch {
	case f.hasExited:
		return "", ""
	case lostLease && c.judges == byLease && leased < f.lastFault:
		return "no new lease was granted after the fault", fixLease
	case lostLease && leased > f.lastFault && f.last[lab.AnswerRenewal] < leased:
		return "it got a new lease after the fault, and never renewed that", "Keep the new lease alive, instead of the old one."
	case f.topic == aboutStaleValue && f.wasCompacted() && watched > compacted:
		return "it has read the keys again, and kept what was changed or deleted meanwhile",
			"Replace the whole cache with the result of a new read, instead of adding to it."
	case f.topic == aboutTraffic && compacted > max(f.lastFault, watched), f.missesValue() && compacted > max(f.lastFault, watched-1):
		return "etcd canceled its last watch, because the revision is compacted", fixCompacted
	case f.missesValueWithOldWatch() && c.resets:
		return "no watch was opened after the reset", "Open the watch again whenever its stream ends, from the revision after the last event."
	}
	return "", ""
}
