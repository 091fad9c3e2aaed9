package rehearsal

import (
	"context"
	"errors"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

// VerifyRehearsable returns an error if an operation could pass on a copy, although it would not go that way on the original.
// A copy is restored from a snapshot, so it lacks the original's log, alarms and hosts. It changes nothing.
func VerifyRehearsable(ctx context.Context, original *lab.Env, k operation.Kind, change *operation.Change) error {
	var err error
	if !k.OnlyLabs { // Otherwise the owner's tools will stop and start the members.
		err = original.RefuseUnmet(k.Needs)
	}
	if err == nil {
		_, err = change.Plan(ctx, original)
	}
	if errors.As(err, new(*operation.OnlyLabsError)) { // The copy is a lab.
		err = nil
	}
	if refused, ok := errors.AsType[*operation.RefusedError](err); ok {
		return refused.Cause
	}
	if err != nil || k.Needs == lab.NeedRestore { // A restore replaces the alarms too.
		return err
	}

	look := lookAtOriginal(ctx, original)
	for _, s := range look {
		if s.Up && !s.Absent && s.Leader == "" {
			return lab.Failf("%s runs, but knows no leader. It would be healthy in a copy, so the steps and times would be different", s.Name)
		}
		if len(s.Alarms) > 0 {
			return lab.Failf("%s has the alarm %s. A copy has none, so its steps and times would be different", s.Name, lab.JoinAll(s.Alarms))
		}
	}
	return refuseUnevenChanges(ctx, original, look)
}

// VerifyEquipped returns only the refusal for what the original lacks. It is for an operation that is also rehearsed before it is
// needed, when the original has nothing to plan.
func VerifyEquipped(ctx context.Context, original *lab.Env, change *operation.Change) error {
	_, err := change.Plan(ctx, original)
	if lacking, ok := errors.AsType[*survey.LackError](err); ok {
		return lacking
	}
	return ctx.Err()
}

// refuseUnevenChanges is needed because a member of a lab may have a setting with which it has never started, and can't.
func refuseUnevenChanges(ctx context.Context, original *lab.Env, look []lab.Status) error {
	byMember, err := readAllChanges(ctx, original, look)
	if keys := listUneven(byMember); len(keys) > 0 {
		return lab.Failf("the members differ in %s. A copy gives all of them the same value, which could hide a problem", lab.JoinAll(keys))
	}
	return err
}
