package engine

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

// expectRefusal runs an action that has `refused`. Each member of `through` must refuse it.
func expectRefusal(ctx context.Context, e *lab.Env, step *lab.Step, args any) error {
	for _, one := range splitByMember(args) {
		err := one.(lab.Action).Do(ctx, e)
		if wrong := judgeRefusal(step, err); wrong != nil {
			return wrong
		}
		e.Note("", "failed as expected: %s", err) // It may be a timeout, which is no refusal.
	}
	return nil
}

// splitByMember copies an action for each member of its `through`, because an action ends at its first error.
func splitByMember(args any) []any {
	selectors := drill.FindSelectors(args)
	if len(selectors) != 1 || len(selectors[0].Names) < 2 || drill.FindValue(args, "through") == "" {
		return []any{args}
	}
	var copies []any
	for _, name := range selectors[0].Names {
		one := drill.Copy(args)
		drill.FindSelectors(one)[0].Names = []string{name}
		copies = append(copies, one)
	}
	return copies
}

// judgeRefusal returns nil if err is the refusal that a step expects.
func judgeRefusal(step *lab.Step, err error) error {
	want := fmt.Sprintf("a refusal that says %q", step.Refused)
	if err == nil || errors.As(err, new(*action.OutputError)) {
		return &lab.Failure{What: step.Name, Want: want, Got: "it was done"}
	}
	if lab.SignOf(err) == lab.SignStepLost {
		return err // The write was acknowledged.
	}

	var said []string
	if exit, ok := errors.AsType[*lab.ExitError](err); ok {
		said = append(said, exit.Text())
	}
	if answer, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		said = append(said, answer.Error())
	}
	if failure, ok := errors.AsType[*lab.Failure](err); ok {
		text := failure.Error()
		if _, quotesCommand := step.Args.(*action.Run); quotesCommand {
			text = failure.Got
		}
		said = append(said, text)
	}
	switch {
	case len(said) == 0:
		return err // It may not have run.
	case !strings.Contains(strings.Join(said, "\n"), step.Refused):
		return &lab.Failure{What: step.Name, Want: want, Got: err.Error()}
	}
	return nil
}
