package judge

import (
	"math"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// halt is a verified fault that stops a member at once. A status request can take a second to notice that, and longer to
// notice its end, so the fault has the better times.
type halt struct {
	member string
	start  float64
	active float64
	healed float64 // The member had answered by then. It is infinite if the fault was not healed.
}

// listHalts returns the halts of a journal, in order.
func listHalts(events []lab.Event) []halt {
	var halts []halt
	injected := map[string]lab.Event{}
	open := map[string][]int{}
	for _, e := range events {
		switch e.Kind {
		case lab.EventFault:
			injected[e.Fault] = e
		case lab.EventActive:
			fault := injected[e.Fault]
			for _, member := range listHalted(fault) {
				open[e.Fault] = append(open[e.Fault], len(halts))
				halts = append(halts, halt{member: member, start: fault.T, active: e.T, healed: math.Inf(1)})
			}
		case lab.EventHealed:
			for _, i := range open[e.Fault] {
				halts[i].healed = e.T
			}
			delete(open, e.Fault)
		}
	}
	return halts
}

func listHalted(fault lab.Event) []string {
	hitsEtcd := fault.Process == "" || fault.Process == lab.ProgramEtcd
	if fault.Selector == nil || !hitsEtcd || !lab.FindHalt(fault.Name).IsSudden {
		return nil
	}
	return fault.Selector.Names
}

// date moves the silence of a member to the times of the fault, where the statuses came later.
func (h halt) date(changes []RoleChange) []RoleChange {
	first := slices.IndexFunc(changes, func(c RoleChange) bool { return c.T > h.start })
	if first < 0 {
		first = len(changes)
	}
	if first == 0 || !changes[first-1].Up {
		return changes
	}

	down := first
	for down < len(changes) && changes[down].Up && changes[down].T <= h.active {
		down++
	}
	since := max(h.start, changes[down-1].T)
	switch {
	case down == len(changes) && math.IsInf(h.healed, 1): // No status has noticed it yet.
		return append(changes, RoleChange{T: since, Status: lab.Status{Name: h.member, ID: changes[down-1].ID}})
	case down == len(changes), changes[down].Up, changes[down].T > h.healed:
		return changes
	}
	changes[down].T = since

	if back := down + 1; back < len(changes) && changes[back].Up && changes[back].ID == changes[first-1].ID {
		changes[back].T = min(changes[back].T, h.healed)
	}
	return changes
}
