package judge

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// findUnfinishedReplacement returns the event with which the first replacement of the store began that has not ended, or nil.
func findUnfinishedReplacement(events []lab.Event) *lab.Event {
	isOpen := map[string]bool{}
	for _, e := range events {
		if e.Kind == lab.EventReplacing || e.Kind == lab.EventReplaced {
			isOpen[e.Name] = e.Kind == lab.EventReplacing
		}
	}
	i := slices.IndexFunc(events, func(e lab.Event) bool { return e.Kind == lab.EventReplacing && isOpen[e.Name] })
	if i < 0 {
		return nil
	}
	return &events[i]
}

// withholdDataFindings takes back what the judges have found in the data, if a step of the drill has replaced the store and
// did not finish. Clients may then have seen the old data and the new in turn, so their answers say nothing about etcd.
// A history without findings stays a pass.
func (c *evaluation) withholdDataFindings(events []lab.Event) {
	began := findUnfinishedReplacement(events)
	if began == nil {
		return
	}
	s := c.story
	earlier, _ := slices.BinarySearch(s.returnedAt, began.T)
	isReturnInDoubt := earlier < len(s.returns) // A rollback may have brought back what it discarded.
	findings := c.losses.Count + len(c.losses.Resurrected) + len(c.linear.Bad) + c.orders.Count + c.watched.Count
	if findings == 0 && !isReturnInDoubt {
		return
	}

	c.unjudged = "not judged, because step " + began.Step + " began to replace the data and did not finish"
	c.losses = Losses{}
	c.linear = Linear{Answer: "unknown"}
	c.orders = Orders{}
	c.watched.Orders = Orders{}
	c.undone = countTakenBack(c.history, s.returns[:earlier], s.resets...)
}

// isUnjudged tells whether withholdDataFindings has left a term without a value.
func (c *evaluation) isUnjudged(term lab.Term) bool {
	return c.unjudged != "" && (term.Topic == lab.AboutData || term.Name == "rpo")
}
