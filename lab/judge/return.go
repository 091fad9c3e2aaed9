package judge

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// lifeFilter tells from the revision of an answer, and from its time, whether it belongs to one life of the store.
type lifeFilter func(revision, at int64) bool

// lifeOf tells which revisions belong to a life of the store, nil if that is all. A history
// is cut where the store was put back to an earlier state on purpose. Each life is judged by
// itself: it began with what the state it was put back to contains, and ended with the next
// return. Revisions say what belongs to which life, because a store continues above all it
// had given out; see lab.Return. What carries no revision, such as a write without an
// answer, may belong to any.
//
// Nothing is excused by this but what lies between the two revisions of a
// return: a write that the snapshot contained and the restored store does not
// is lost, and so is what the new life forgets.
func lifeOf(returns []lab.Return, n int) lifeFilter {
	if len(returns) == 0 {
		return nil
	}
	return func(revision, _ int64) bool {
		return !wasTakenBack(returns[:n], revision) && (n == len(returns) || revision < returns[n].From)
	}
}

// wasTakenBack tells whether a revision is of what was taken back.
func wasTakenBack(returns []lab.Return, rev int64) bool {
	for i, t := range returns {
		// A later return may lead to a state that this one had discarded. Then all before it is there again.
		revoked := slices.ContainsFunc(returns[i+1:], func(later lab.Return) bool { return later.Revision > t.Revision && later.Revision < t.From })
		if !revoked && rev > t.Revision && rev < t.From {
			return true
		}
	}
	return false
}

// countTakenBack counts the acknowledged writes that were taken back on purpose. What only the resets
// of exercises took back is not part of the drill.
func countTakenBack(h *history, returns []lab.Return, resets ...lab.Return) int {
	if len(returns) == 0 {
		return 0
	}
	own := slices.DeleteFunc(slices.Clone(returns), func(r lab.Return) bool { return slices.Contains(resets, r) })
	return h.countClients(func(o *op) bool {
		return o.madeRevision() && wasTakenBack(returns, o.Revision) && wasTakenBack(own, o.Revision)
	})
}

// join adds what was found in an earlier life.
func (l *Linear) join(earlier Linear) {
	l.Ops += earlier.Ops
	l.Bad, l.Unknown = append(l.Bad, earlier.Bad...), append(l.Unknown, earlier.Unknown...)
	if earlier.Picture != nil {
		l.Picture = earlier.Picture
	}
	if l.Answer != "no" && earlier.Answer != "yes" {
		l.Answer = earlier.Answer
	}
}

// join adds what another judge of order found.
func (o *Orders) join(p Orders) {
	if o.Count == 0 {
		o.Pair = p.Pair
	}
	o.Count += p.Count
	o.Findings = append(o.Findings, p.Findings[:min(len(p.Findings), maxFindings-len(o.Findings))]...)
}
