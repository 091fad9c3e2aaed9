package drill

import (
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// checkPrepare refuses steps that do more than prepare data.
func (p *parse) checkPrepare(steps []lab.Step) {
	changeMembers := []string{"grow", "shrink", "replace", "switch", "member-add", "member-promote", "member-remove"}
	for s := range (&lab.Drill{Steps: steps}).Each {
		why := ""
		switch {
		case !slices.Contains([]string{"do", "check", "repeat", "parallel", ""}, s.Kind):
			why = "it has only actions and checks"
		case s.As != "":
			why = "nothing is measured there, so `as` would name nothing"
		case slices.Contains(changeMembers, s.Name):
			why = "the drill begins with the members of `cluster`"
		case slices.Contains([]string{"start-app", "probe", "runbook"}, s.Name):
			why = "applications start after it"
		default:
			continue
		}
		p.At(s.Line, 3, fmt.Sprintf("%s %s: not possible in `prepare`: %s. Move it to `steps`", s.Kind, s.Name, why))
	}
}
