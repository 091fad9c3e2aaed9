package judge

import (
	"cmp"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// findStuck returns the times in which all of so many clients hung, while probes passed them by. A stock client may wait for a
// member that the probes get around, because these wait for no answer. shortest is the shortest outage, in seconds.
func (h *history) findStuck(clients int, shortest float64) (stuck period) {
	type edge struct {
		at     float64
		change int
	}
	var edges []edge
	for _, i := range h.returned {
		o := h.at(i)
		isClient := h.client(o) > 0 && h.client(o) <= clients
		if isClient && seconds(o.Return-o.Call) > shortest {
			edges = append(edges, edge{seconds(o.Call), 1}, edge{seconds(o.Return), -1})
		}
	}
	slices.SortFunc(edges, func(a, b edge) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.change, b.change)) })

	waiting := 0
	for n, e := range edges {
		if waiting += e.change; waiting < clients {
			continue
		}
		// If all requests are slow, no probe overtakes the clients.
		if end := edges[n+1].at; h.hasAnswerWithin(lab.Span{Start: e.at + shortest, End: end}) {
			stuck.spans = append(stuck.spans, lab.Span{Start: e.at, End: end})
		}
	}
	return stuck
}

// hasAnswerWithin tells whether a write was both sent and accepted in a span.
func (h *history) hasAnswerWithin(span lab.Span) bool {
	for _, i := range h.returnedSince(h.returned, span.Start) {
		o := h.at(i)
		if seconds(o.Return) >= span.End {
			break
		}
		if o.isAckedWrite() && seconds(o.Call) >= span.Start {
			return true
		}
	}
	return false
}
