package witness

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// countClientWrites counts the acknowledged writes of the load's clients in etcd's history. The witness's own writes date them.
func (e evidence) countClientWrites(in span) bounds {
	own := keep(e.writes, isAnswered)
	slices.SortFunc(own, func(a, b request) int { return cmp.Compare(a.revision, b.revision) })
	var b bounds
	for _, revision := range e.history.ofClients {
		committed := span{End: math.Inf(1)}
		next := sort.Search(len(own), func(i int) bool { return own[i].revision > revision })
		if next > 0 {
			committed.Start = e.at(own[next-1].sent)
		}
		if next < len(own) {
			committed.End = e.at(own[next].ended)
		}
		if in.contains(committed.Start) && in.contains(committed.End) {
			b.low++
		}
		if committed.overlap(in) > 0 {
			b.high++
		}
	}

	load := e.drill.load
	clients := load.getNumber("clients", 4)
	b.low -= clients * (1 + in.length()/e.getClientTimeout()) // A write that has timed out may be in the history too.
	writes := 1 - load.getNumber("reads", 0.3)
	puts := writes - load.getNumber("deletes", 0.02) - load.getNumber("txns", 0.05)
	b.high = (b.high + clients) * writes / max(0, puts) // A delete or a transaction may be acknowledged and change nothing.
	if unread := e.at(e.historyEnd); in.End > unread {
		last := e.report.Steps[len(e.report.Steps)-1]
		b.high += writes * e.drill.getRate() * (last.Start + last.Duration - unread)
	}
	return b.widen(countWrites, countShare)
}

func (e evidence) measureThroughput(p period) bounds {
	if e.history == nil {
		return unbounded()
	}
	b := e.countClientWrites(p.span)
	return bounds{b.low / p.length(), b.high / p.length()}
}

func (e evidence) countAcked(whole period) bounds {
	if e.history == nil {
		return unbounded()
	}
	probes := float64(e.history.ofProbes)
	failed := findFailedShare(e.writes) * whole.length() / max(e.drill.getProbeInterval().Seconds(), 0.001)
	ofProbes := bounds{probes - failed, probes}.widen(countWrites, countShare)
	ofClients := e.countClientWrites(whole.span)
	return bounds{ofProbes.low + ofClients.low, ofProbes.high + ofClients.high}
}

// countLost counts the writes that the load has lost. The witness knows the revisions of its own missing writes.
// Each other revision between those was a write of the load or of the fault, and has gone with them.
func (e evidence) countLost(period) bounds {
	if len(e.lost) == 0 {
		return bounds{}
	}
	byRevision := func(a, b request) int { return cmp.Compare(a.revision, b.revision) }
	all := slices.MaxFunc(e.lost, byRevision).revision - slices.MinFunc(e.lost, byRevision).revision + 1
	ofFault := e.drill.faults[len(e.drill.faults)-1].args.getNumber("by", 0)
	ofLoad := max(0, float64(all)-float64(len(e.lost))-ofFault)
	b := bounds{ofLoad, ofLoad}.widen(countWrites, countShare)
	if !e.hasProbes() { // Later writes of the clients may have replaced all that were lost.
		return bounds{high: b.high}
	}
	return bounds{max(1, b.low), b.high}
}

func (e evidence) measureDataLoss(period) bounds {
	if len(e.lost) == 0 {
		return bounds{}
	}
	stretch := e.lost[len(e.lost)-1].ended.Sub(e.lost[0].ended).Seconds()
	return e.widenTime(bounds{stretch, stretch})
}
