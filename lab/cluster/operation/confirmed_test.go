package operation_test

import (
	"context"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

// fixed is an operation with given steps, which would save the backup itself.
type fixed struct{ steps []operation.Step }

func (fixed) Decide(context.Context, *lab.Env, *survey.Reader) error { return nil }
func (f fixed) Steps(*lab.Env) ([]operation.Step, error)             { return f.steps, nil }
func (fixed) TakeOverBackup() bool                                   { return true }

// sequence announces its own steps, whatever those of its parts are.
type sequence struct {
	fixed
	parts []operation.Part
}

func (s sequence) Parts() []operation.Part { return s.parts }

func TestLaterPartDoesOnlyWhatWasConfirmed(t *testing.T) {
	save := operation.Step{Name: "save"}
	restore := operation.Step{Name: "restore", GivesUp: "1 write"}
	for name, later := range map[string][]operation.Step{
		"as confirmed":  {restore},
		"a larger loss": {{Name: "restore", GivesUp: "2 writes"}},
		"another step":  {{Name: "wipe", GivesUp: "1 write"}},
		"one more step": {restore, {Name: "wipe"}},
	} {
		isDone := false
		later[0].Do = func(context.Context, *lab.Env) error {
			isDone = true
			return nil
		}
		op := sequence{fixed: fixed{[]operation.Step{save, restore}}, parts: []operation.Part{
			{Name: "first", Operation: fixed{[]operation.Step{save}}},
			{Name: "second", Operation: fixed{later}},
		}}
		err := operation.Run(t.Context(), env(t), "both", op, operation.Options{})
		if want := name == "as confirmed"; isDone != want || (err == nil) != want {
			t.Errorf("%s: done: %t, %v", name, isDone, err)
		}
	}
}

func TestContainersAreBackedUpBeforeTheyStop(t *testing.T) {
	containers := &lab.Adopt{Direct: &lab.Direct{Confined: true}}
	for name, c := range map[string]struct {
		adopt              *lab.Adopt
		mayFollow, isFirst bool
	}{
		"machines":       {mayFollow: true},
		"no late backup": {isFirst: true},
		"containers":     {adopt: containers, mayFollow: true, isFirst: true},
	} {
		e := env(t)
		e.Spec.Adopt = c.adopt
		change := operation.Change{Name: "repair", New: func() operation.Operation { return fixed{[]operation.Step{{Name: "stop"}}} },
			Backup:          func(context.Context, *lab.Env) error { return nil },
			BackupMayFollow: c.mayFollow}
		if _, err := change.Plan(t.Context(), e); err != nil || change.BacksUpFirst() != c.isFirst {
			t.Errorf("%s: the backup comes first: %t, %v", name, change.BacksUpFirst(), err)
		}
	}
}
