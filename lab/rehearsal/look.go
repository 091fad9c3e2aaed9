package rehearsal

import (
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// mostLooks is how often a member is asked for its status before it counts as down.
const mostLooks = 5

// lookAtOriginal asks again while a member is silent. If a slow member counted as down, the copy would lack its version and
// settings, and its alarms would go unnoticed.
func lookAtOriginal(ctx context.Context, e *lab.Env) []lab.Status {
	isSilent := func(s lab.Status) bool { return !s.Up && !s.Absent }
	look := e.Look(ctx)
	for try := 1; try < mostLooks && slices.ContainsFunc(look, isSilent); try++ {
		for i, s := range e.Look(ctx) {
			if s.Up || !look[i].Up {
				look[i] = s
			}
		}
	}
	return look
}
