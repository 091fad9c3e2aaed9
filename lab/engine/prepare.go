package engine

import (
	"context"
	"errors"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
)

// prepareData runs the steps of `prepare`. Neither the load nor the observer runs yet, so they leave no figures.
func (r *run) prepareData(ctx context.Context, s *Session) (err error) {
	if len(r.drill.Prepare) == 0 {
		return nil
	}
	r.journal.Add(lab.Event{Kind: lab.EventPhase, Text: "prepare", Statuses: r.parts.Look(ctx, s.Cluster)})

	if r.opts.Apps != nil {
		onlyCommands := &lab.Drill{File: r.drill.File, Steps: r.drill.Prepare}
		s.Apps, err = r.opts.Apps(ctx, lab.AppOptions{Cluster: s.Cluster, Drill: onlyCommands, Journal: r.journal})
		if err != nil {
			return fmt.Errorf("could not prepare the commands: %w", err)
		}
		defer func() {
			err = errors.Join(err, s.closeApps())
			s.Apps = nil
		}()
	}

	for i := range r.drill.Prepare {
		step := &r.drill.Prepare[i]
		if err := s.RunStep(ctx, step, fmt.Sprintf("p%d", i+1)); err != nil {
			return r.locateError(step, err)
		}
	}
	r.recordUp(ctx, s.Cluster)
	return nil
}
