package judge

import (
	"math"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// findAcceptedEmptyStart treats an empty start as a restore if a game day has accepted the data that was written afterwards.
func findAcceptedEmptyStart(events []lab.Event, h *history) []restore {
	struck := slices.IndexFunc(events, isDisaster)
	isAccepted := slices.ContainsFunc(events, func(e lab.Event) bool {
		return e.Acceptance != nil && e.Acceptance.StartedEmpty && !e.Acceptance.HealthyAt.IsZero()
	})
	if struck < 0 || !isAccepted {
		return nil
	}
	at := h.findSilence(nanoseconds(events[struck].T), math.MaxInt64)
	if at == 0 {
		return nil
	}
	return []restore{{at: at, evidence: "the cluster started empty"}}
}

func adviseBump(a lab.Acceptance) string {
	if a.StartedEmpty {
		return "An empty cluster begins at revision 1, so restart all clients that watch or cache keys."
	}
	return "Add --bump-revision 1000000000 --mark-compacted to etcdutl snapshot restore. " +
		"If the cluster was bumped since the snapshot, it needs that much more."
}

// findLateLoss is the needless loss that the keys can't show, because the snapshot was taken after the disaster.
func (c *evaluation) findLateLoss(a lab.Acceptance) []lab.Mistake {
	isKnown := slices.ContainsFunc(a.Mistakes, func(m lab.Mistake) bool { return m.Name == lab.MistakeNeedlessLoss })
	if isKnown || c.undone == 0 || a.Survivors == nil || !a.Survivors.Majority {
		return nil
	}
	m := a.Survivors.NeedlessLoss(lab.Counted(c.undone, "acknowledged write"))
	m.Accepted = slices.Contains(a.Tolerated, m.Name)
	return []lab.Mistake{m}
}

// weighMistakes fails a game day with a mistake for which no step or expectation has failed.
func weighMistakes(rep *lab.Report) {
	if rep.GameDay == nil || rep.Verdict != lab.Pass && rep.Verdict != lab.Inconclusive {
		return
	}
	for _, m := range rep.GameDay.Mistakes {
		if m.Name == lab.MistakeNeedlessLoss && !m.Accepted {
			rep.Verdict = lab.Fail
			rep.Reason = m.Name + ": " + m.What
		}
	}
}
