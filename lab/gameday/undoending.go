package gameday

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery"
)

const undoName = "gameday-undo"

// ofUndos is an existing cluster with the journals of undos for its history. They are kept apart from the others, of which only
// one may be unfinished: an undo is unfinished while its restore runs.
func ofUndos(c *lab.Cluster) *lab.Cluster {
	own := *c
	own.Spec.Adopt = new(*c.Spec.Adopt)
	own.Spec.Adopt.Direct = new(*c.Spec.Adopt.Direct)
	own.Spec.Adopt.Direct.Dir = recordDir(c)
	return &own
}

func withCluster(e *lab.Env, c *lab.Cluster) *lab.Env {
	other := *e
	other.Cluster = c
	return &other
}

// ListUndos reads the journals of a cluster's undos, the oldest first.
func ListUndos(c *lab.Cluster) ([]operation.State, error) {
	if c.Spec.Target().Direct.Dir == "" {
		return nil, nil
	}
	return operation.List(ofUndos(c))
}

// UndoEnding is the gate.Change that resumes an interrupted undo, or rolls it back.
type UndoEnding struct {
	Direction operation.Direction
	Site      Site
	State     operation.State

	undo    undoOperation
	restore *operation.Ending // nil unless that is unfinished too
	open    *lab.Env          // the cluster of that restore
}

// FindInterruptedUndo returns nil if there is none. If another operation has repaired the cluster since, the undo is abandoned.
func FindInterruptedUndo(c *lab.Cluster) (*UndoEnding, error) {
	undos, err := ListUndos(c)
	if len(undos) == 0 || undos[len(undos)-1].Over {
		return nil, err
	}
	n := &UndoEnding{State: undos[len(undos)-1]}
	if err := json.Unmarshal(n.State.Plan, &n.undo); err != nil {
		return nil, fmt.Errorf("operation %s: its plan: %w", n.State.ID, err)
	}

	others, err := operation.List(c)
	for _, j := range others {
		isLater := j.Began.After(n.State.Began) && !n.undo.isOwn(j)
		switch {
		case isLater && !j.Over:
			return nil, nil // that one must end first
		case isLater && !j.Back:
			return nil, operation.Supersede(ofUndos(c), j.ID)
		}
	}
	return n, err
}

// RefuseInterruptedUndo refuses to judge or change hosts whose data an unfinished undo may have set aside.
func RefuseInterruptedUndo(c *lab.Cluster) error {
	n, err := FindInterruptedUndo(c)
	if n == nil {
		return err
	}
	return lab.Failf("the undo of a game day was interrupted (%s). %s",
		n.State, n.State.AdviseEnd(c.Etcdrill("resume"), c.Etcdrill("rollback")))
}

// Plan has the loss of an unfinished restore.
func (n *UndoEnding) Plan(ctx context.Context, e *lab.Env) (gate.Plan, error) {
	n.undo.site = n.Site
	n.restore = nil
	restored, err := n.undo.findRestore()
	switch {
	case err != nil:
		return gate.Plan{}, err
	case restored != nil && restored.Over && n.Direction == operation.Backward:
		return gate.Plan{}, lab.Failf("%s can't be rolled back, because its restore is done. `%s` finishes it",
			n.State.ID, lab.StepCommand("resume"))
	case restored == nil || restored.Over:
		return n.newEnding().Plan(ctx, withCluster(e, ofUndos(e.Cluster)))
	}

	c, err := n.Site.Read(ctx)
	if err != nil {
		return gate.Plan{}, err
	}
	n.restore = &operation.Ending{Direction: n.Direction, Table: recovery.Operations(), Access: gate.Files}
	n.open = withCluster(e, c)
	plan, err := n.restore.Plan(ctx, n.open)
	plan.Text += fmt.Sprintf("%s %s\n", n.Direction, n.State)
	return plan, err
}

func (n *UndoEnding) newEnding() *operation.Ending {
	table := operation.Table{{Name: undoName, New: func() operation.Operation { return &n.undo }}}
	return &operation.Ending{Direction: n.Direction, Table: table, Access: gate.Files, HasOwnWayOut: true}
}

// Apply ends the restore first.
func (n *UndoEnding) Apply(ctx context.Context, permit gate.Permit) error {
	if n.restore != nil {
		if err := n.restore.Apply(ctx, gate.Reopened(permit, n.open)); err != nil {
			return errors.Join(err, RefuseInterruptedUndo(n.Site.Bare()))
		}
	}

	ending := n.newEnding()
	if _, err := ending.Plan(ctx, withCluster(permit.Env(), ofUndos(n.Site.Bare()))); err != nil {
		return err
	}
	return n.undo.apply(ctx, permit, ending)
}
