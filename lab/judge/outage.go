package judge

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// How many times the resolution a gap between two answers must last to be an
// outage. The resolution is the interval of the probes plus the clients'
// back-off: a healthy cluster is asked and answers in every one of them. One
// missed answer may be a slow disk, so a gap without a known cause must span
// five; a gap in which a fault was injected or healed has a known cause and
// needs two.
const (
	gapPlain     = 5
	gapExplained = 2
)

// Outages are the times in which no client got an answer of a kind from any member.
type Outages struct {
	List    []lab.Outage         // in order of their start
	Longest lab.LongestOutages   // of the whole run, whatever faults there were
	Faults  []lab.LongestOutages // of each fault

	unlisted []lab.Span // These are the longer gaps between the clients' writes that are not in List.
}

// FindOutages finds the outages of a run, and the longest one that counts for each fault.
//
// An outage is a gap between two acknowledgements (linearizable reads for kind
// read, puts, deletes and transactions for kind write) that is longer than a
// few times the resolution, and in which clients were asking for that long. It
// ends with the return of the first acknowledgement after it. A gap that lasts until
// the clients stop is Open. A share has the rules for faults.
//
// A kind is measured if a probe of that kind was at work. If the clients use Kubernetes,
// the outages of etcd are found too, from its own probes. Of tells them apart.
func FindOutages(r *history, faults []lab.FaultReport, w waits, resolution time.Duration) Outages {
	out := Outages{List: []lab.Outage{}, Faults: make([]lab.LongestOutages, len(faults))}
	measure := func(ops []int32, of string) {
		for _, kind := range []string{"write", "read"} {
			s := newShare(faults, w, resolution)
			if !findGaps(r, ops, kind, int64(resolution), s) {
				continue
			}
			for _, o := range s.outages {
				o.Kind, o.Of = kind, of
				out.List = append(out.List, o)
			}
			*out.Longest.Of(kind, of) = s.all
			if kind == "write" && of != lab.OfEtcd {
				out.unlisted = s.unlisted
			}
			for i := range faults {
				*out.Faults[i].Of(kind, of) = s.each[i]
			}
		}
	}
	if len(r.etcd) == 0 {
		measure(r.returned, "")
	} else {
		measure(r.returned, lab.OfKubernetes)
		measure(r.etcd, lab.OfEtcd)
	}
	slices.SortStableFunc(out.List, func(a, b lab.Outage) int { return cmp.Compare(a.Start, b.Start) })
	return out
}

// countsFor tells whether an operation counts for a kind of outage.
func countsFor(o *op, kind string) bool {
	switch o.kind() {
	case kindMarker:
		return false
	case kindGet:
		return kind == "read" && !o.is(serializable)
	}
	return kind == "write"
}

// answerFilter finds the requests that show that a kind of request gets through. It takes them in the order of their return.
type answerFilter struct {
	kind           string
	stuck          period // The answers to probes don't count then.
	arePutsRefused bool
}

// isAnswer doesn't take a delete for an answer while puts fail, because a full database still accepts deletes.
func (f *answerFilter) isAnswer(o *op) bool {
	isOK := o.outcome() == outcomeOK
	switch {
	case !countsFor(o, f.kind), f.stuck.contains(seconds(o.Return)):
		return false
	case o.kind() == kindPut:
		f.arePutsRefused = !isOK
	case f.arePutsRefused && f.kind == "write" && !o.leftValue():
		return false
	}
	return isOK
}

// findGaps gives the gaps between the acknowledgements of a kind to s, in order. It returns
// false if no probe asked for that kind.
func findGaps(r *history, ops []int32, kind string, resolution int64, s *share) bool {
	asked := r.choose(ops, func(o *op) bool { return countsFor(o, kind) }) // by return
	begin, end, longest := int64(math.MaxInt64), int64(0), int64(0)
	probed := false
	for _, i := range ops {
		o := r.at(i)
		if o.kind() == kindMarker {
			continue
		}
		// What hangs when the load stops says nothing about the time after.
		end = max(end, o.Call)
		if countsFor(o, kind) {
			begin, longest = min(begin, o.Call), max(longest, o.Return-o.Call)
			probed = probed || r.client(o) < 0
		}
	}
	if !probed {
		return false
	}
	// since is the time of the first unanswered request in a gap, math.MaxInt64
	// if there is none.
	since := func(n int, from, to int64) int64 {
		first := int64(math.MaxInt64)
		for ; n < len(asked) && r.at(asked[n]).Return-longest <= to; n++ {
			if o := r.at(asked[n]); o.Call < to {
				first = min(first, max(o.Call, from))
			}
		}
		return first
	}
	last, next := begin, 0
	gap := func(to int64, over float64) {
		if to <= last {
			return
		}
		from, until, outage := seconds(last), seconds(to), false
		if to-last > gapExplained*resolution {
			limit := gapPlain * resolution
			if s.isExplained(from, until) {
				limit = gapExplained * resolution
			}
			first := since(next, last, to)
			outage = first <= to && to-first > limit
		}
		s.add(from, until, max(over, until), outage)
	}
	answers := answerFilter{kind: kind, stuck: r.stuck}
	for n, i := range asked {
		o := r.at(i)
		if !answers.isAnswer(o) || kind == "write" && r.isStraggler(asked[n:], last, resolution) {
			continue
		}
		gap(o.Return, 0)
		last, next = max(last, o.Return), n+1
	}
	// After the clients stop, a last write is made and everything is read back.
	over := math.Inf(1)
	if i := r.findLast(map[string]form{"write": kindMarker, "read": kindFinal}[kind], nil); i != none && !r.closedElsewhere() {
		over = seconds(r.at(i).Return)
	}
	gap(end, over)
	s.finish(seconds(begin), seconds(end))
	return true
}

// isStraggler tells whether the first of some writes, which are in the order of their return, was under way when a gap began,
// and was acknowledged in the middle of it. It had passed the fault in part, so it doesn't show that a new write gets through.
func (h *history) isStraggler(writes []int32, gapStart, resolution int64) bool {
	shortestOutage := gapPlain * resolution
	wasUnderWay := func(o *op) bool { return o.Call >= gapStart-shortestOutage && o.Call <= gapStart+resolution }
	first := h.at(writes[0])
	if first.Return-gapStart <= shortestOutage || !wasUnderWay(first) {
		return false
	}
	for _, i := range writes[1:] {
		if o := h.at(i); o.outcome() == outcomeOK && !wasUnderWay(o) {
			return o.Return-first.Return > shortestOutage
		}
	}
	return false
}

// closedElsewhere tells whether the last write went through a member that the clients never used. Then it doesn't
// show that their outage has ended.
func (h *history) closedElsewhere() bool {
	marker := h.findLast(kindMarker, nil)
	if marker == none {
		return false
	}
	member := h.senders[h.at(marker).sender()].member
	return !slices.ContainsFunc(h.senders, func(s sender) bool {
		return s.member == member && (s.client > 0 || s.client == lab.ClientWriteProbe)
	})
}
