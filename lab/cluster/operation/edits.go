package operation

import (
	"context"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// addEdits adds the result of each Step.Edits to the details of its step.
func addEdits(ctx context.Context, e *lab.Env, steps []Step) error {
	return lab.Each(steps, func(i int, s Step) error {
		if s.Edits == nil {
			return nil
		}
		lines, err := s.Edits(ctx, e)
		steps[i].Details = slices.Concat(s.Details, lines)
		steps[i].edits = lines
		return err
	})
}

// titleWithEdits is for plans that show no details. People must still see which of their files change.
func (s Step) titleWithEdits() string {
	if len(s.edits) == 0 {
		return s.Title()
	}
	return s.Title() + " (" + strings.Join(s.edits, "; ") + ")"
}
