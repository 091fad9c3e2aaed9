package judge

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/etcdrill/etcdrill/lab"
)

// Our own restores are in the journal. Those of others are recognised from the members' statuses, and their revisions
// may overlap with earlier ones. So the history is cut by time. Each life then begins with what it is seen to have kept of
// the earlier ones: everything up to some revision. A write below that revision that is missing is still lost.

// restore is one that somebody else made.
type restore struct {
	at       int64 // in the middle of the outage
	evidence string
}

// setback is what the restores of others have cost the clients.
type setback struct {
	firstUndone, lastUndone int64  // when these writes were acknowledged
	lastKept                int64  // of the writes before firstUndone; 0 if none was kept
	revisionBack            string // empty if no revision was given out twice
}

func (s *story) othersMayRestore() bool {
	d := s.run.Drill
	return d != nil && len(s.returns) == 0 && (d.Cluster.Target().HasOutsiders || d.HasRunbook())
}

// findRestores needs evidence for each. Only leaders give it, because any other member may be catching up. A cluster that
// has started empty is no restore, unless one follows or a game day has accepted it.
func findRestores(events []lab.Event, h *history) (found []restore) {
	const mostRestores = 10    // more are the leaders of a split brain, in turn
	var first, last *lab.Event // since the last restore
	lastEmpty := int64(0)
	for i := range events {
		e := &events[i]
		leads := e.Kind == lab.EventStatus && e.Status != nil && e.Status.Role == "leader"
		if e.Kind == lab.EventEmpty || leads && e.Status.Revision <= 1 {
			lastEmpty = nanoseconds(e.T)
		}
		if !leads {
			continue
		}
		before := cmp.Or(last, e)
		first = cmp.Or(first, e)
		last = e

		evidence := findEvidence(first.Status, before.Status, e.Status)
		if evidence == "" {
			continue
		}
		first = e
		at := h.findSilence(nanoseconds(before.T), nanoseconds(e.T))
		isNew := len(found) == 0 || found[len(found)-1].at < at
		if at > 0 && isNew {
			found = append(found, restore{at: at, evidence: evidence})
		}
	}
	emptyStart := findAcceptedEmptyStart(events, h)
	if len(found) == 0 || len(found) > mostRestores || lastEmpty > found[len(found)-1].at && emptyStart == nil {
		return emptyStart
	}
	return found
}

// findEvidence says why the cluster must have been restored between two statuses.
//
// Each revision takes an entry of the raft log. So the revision never gains on the log, even if the members forget the
// end of it. Only a restore begins a new log under existing data.
func findEvidence(first, before, now *lab.Status) string {
	const slack = 10 // the two figures are not read at one instant
	lead := func(s *lab.Status) int64 { return s.Revision - int64(s.Index) }
	hasGained := lead(now) > lead(first)+slack
	isShorter := now.Index < before.Index
	switch {
	case now.Cluster != before.Cluster:
		return fmt.Sprintf("the cluster ID changed from %s to %s", before.Cluster, now.Cluster)
	case now.Revision > before.Revision && lead(now) > lead(before)+100*slack:
		return fmt.Sprintf("the revision was bumped from %d to %d", before.Revision, now.Revision)
	case isShorter && (hasGained || now.Index < first.Index || now.Revision < first.Revision):
		return fmt.Sprintf("the raft log began anew, with the data of revision %d", now.Revision)
	case now.Term == before.Term && now.Index+slack < before.Index: // a leader never forgets within its term
		return fmt.Sprintf("term %d began again, with the data of revision %d", now.Term, now.Revision)
	}
	return ""
}

// findSilence returns the middle of the longest time without an answer that touches a period; 0 if there is none.
func (h *history) findSilence(from, to int64) (middle int64) {
	var last, longest int64
	for _, i := range h.returned {
		o := h.at(i)
		if !o.tellsRevision() {
			continue
		}
		touches := last > 0 && last < to && o.Return > from
		if touches && o.Return-last > longest {
			longest = o.Return - last
			middle = last + longest/2
		}
		last = o.Return
	}
	return middle
}

func nanoseconds(seconds float64) int64 { return int64(seconds * 1e9) }

// lifeAt counts the restores before a time.
func (c *evaluation) lifeAt(at int64) int {
	return sort.Search(len(c.restores), func(i int) bool { return c.restores[i].at > at })
}

// splitAtRestores also measures the setback.
func (c *evaluation) splitAtRestores(ctx context.Context) (lives []lifeFilter) {
	for _, kept := range c.findKept() {
		lives = append(lives, c.fitLife(ctx, kept))
	}
	c.measureSetback(lives[len(lives)-1])
	return lives
}

// findKept has, for each life, the highest revision of each earlier life that its clients have read.
func (c *evaluation) findKept() [][]int64 {
	h := c.history
	kept := make([][]int64, len(c.restores)+1)
	for n := range kept {
		kept[n] = make([]int64, n)
	}

	writers := map[text]*op{} // every value is unique
	for _, i := range h.returned {
		if o := h.at(i); o.leftValue() && c.lifeAt(o.Return) < len(c.restores) {
			writers[o.Value] = o
		}
	}
	for i := range h.count {
		o := h.at(i)
		writer := writers[o.Value]
		if writer == nil || o.Mod == 0 || o.kind() == kindEvent {
			continue
		}
		reading := c.lifeAt(o.Return)
		if writing := c.lifeAt(writer.Return); writing < reading {
			kept[reading][writing] = max(kept[reading][writing], writer.Revision)
		}
	}
	return kept
}

// newLife is the life after len(kept) restores.
func (c *evaluation) newLife(kept []int64) lifeFilter {
	return func(revision, at int64) bool {
		life := c.lifeAt(at)
		if life < len(kept) {
			return revision <= kept[life]
		}
		return life == len(kept) || revision == 0
	}
}

// fitLife finds the revision at which the snapshot was taken. It may be a few writes after the last one that was read
// again, because those were deletions or were overwritten. The next write of the probe would have been read.
func (c *evaluation) fitLife(ctx context.Context, kept []int64) lifeFilter {
	const mostTries = 32
	if len(kept) == 0 {
		return c.newLife(kept)
	}
	h := c.history
	before := len(kept) - 1
	unread := h.findMade(func(revision, at int64) bool { return c.lifeAt(at) == before && revision > kept[before] })

	candidates := []int64{kept[before]}
	for _, i := range unread[:min(len(unread), mostTries)] {
		if h.client(h.at(i)) == lab.ClientWriteProbe {
			break
		}
		candidates = append(candidates, h.at(i).Revision)
	}
	if len(candidates) > len(unread) && kept[before] > 0 {
		slices.Reverse(candidates) // nothing shows that the restore has cost a write
	}
	for _, revision := range candidates {
		life := c.newLife(append(slices.Clone(kept[:before]), revision))
		if len(candidates) == 1 || c.isConsistent(ctx, life) {
			return life
		}
	}
	return c.newLife(kept)
}

func (c *evaluation) isConsistent(ctx context.Context, life lifeFilter) bool {
	r := newRecord(c.history, life)
	return Lost(r).Count == 0 && Linearizable(ctx, r, c.steps).Answer == "yes"
}

func (c *evaluation) measureSetback(last lifeFilter) {
	h := c.history
	s := &c.setback
	highest := int64(0)            // before the last restore
	lowest := int64(math.MaxInt64) // after it
	for _, i := range h.returned {
		o := h.at(i)
		if !o.tellsRevision() {
			continue
		}
		if c.lifeAt(o.Return) == len(c.restores) {
			lowest = min(lowest, o.revisionBefore())
			continue
		}
		highest = max(highest, o.Revision)

		switch {
		case !o.madeRevision():
		case !last(o.Revision, o.Return):
			c.undone++
			s.firstUndone = cmp.Or(s.firstUndone, o.Return)
			s.lastUndone = o.Return
		case s.firstUndone == 0:
			s.lastKept = o.Return
		}
	}
	if lowest < highest {
		s.revisionBack = fmt.Sprintf("the revision went back from %d to %d", highest, lowest)
	}
}

// revisionBefore is that of the store when the operation arrived.
func (o *op) revisionBefore() int64 {
	if o.madeRevision() {
		return o.Revision - 1
	}
	return o.Revision
}
