package action

import (
	"context"
	"encoding/json"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// Operations are the actions that perform an operation, by name.
func Operations() map[string]func() lab.Action {
	out := map[string]func() lab.Action{}
	for _, k := range recovery.Operations() {
		if k.Doc != "" {
			out[k.Name] = func() lab.Action { return NewOperation(k) }
		}
	}
	return out
}

// Operation performs an operation. Its arguments are those of the operation, and
// what all operations have in common.
type Operation struct {
	operation.Operation      // nil for one that consists of others
	BackupFirst         bool `yaml:"backup-first" doc:"save a backup first"`
	BreakQuorum         bool `yaml:"break-quorum" doc:"continue even if a step will lose quorum"`
	Killed

	// IfIdle is returned if the operation finds nothing to do.
	IfIdle error `yaml:"-"`

	kind operation.Kind
}

// NewOperation makes the action of an operation, without arguments.
func NewOperation(k operation.Kind) *Operation {
	o := &Operation{kind: k}
	if k.New != nil {
		o.Operation = k.New()
	}
	return o
}

func (o *Operation) Doc() string { return o.kind.Doc }

// Needs lists what the operation needs of the driver.
func (o *Operation) Needs() []lab.Capability {
	if n, ok := o.Operation.(lab.CapabilityUser); ok {
		return n.Needs()
	}
	return nil
}

// ReadsInput tells the engine that a missing snapshot is no finding.
func (o *Operation) ReadsInput() bool {
	_, restores := o.Operation.(*restore.Restore)
	return restores
}

// Valid refuses arguments that the operation refuses.
func (o *Operation) Valid() error {
	if v, ok := o.Operation.(lab.Validator); ok {
		return v.Valid()
	}
	return nil
}

// MarshalJSON writes all arguments into one object, as a drill file has them.
func (o *Operation) MarshalJSON() ([]byte, error) {
	all := map[string]json.RawMessage{}
	for _, part := range []any{o.Operation, map[string]any{"BackupFirst": o.BackupFirst, "BreakQuorum": o.BreakQuorum, "Cut": o.Cut}} {
		data, err := json.Marshal(part)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(data, &all); err != nil {
			return nil, err
		}
	}
	return json.Marshal(all)
}

func (o *Operation) Do(ctx context.Context, e *lab.Env) error {
	options := o.options()
	options.BreakQuorum = o.BreakQuorum
	if o.BackupFirst {
		options.Backup = backup.SaveBefore(o.kind)
	}
	isIdle := o.IfIdle != nil
	if isIdle {
		options.Planned = func(_ string, steps []operation.Step) error {
			isIdle = len(steps) == 0
			return nil
		}
	}
	err := o.ended(e, o.kind.Perform(ctx, e, o.Operation, options))
	if err == nil && isIdle {
		return o.IfIdle
	}
	return err
}

// Killed is an argument of all actions that run an operation. Drills show with it that an
// operation survives the death of etcdrill.
type Killed struct {
	Cut int `tests:"yes" doc:"(for tests) stop as if killed once the journal has this many records; follow with resume or rollback"`
}

// LimitsSteps tells the engine not to limit the action, because each step of the
// operation has a limit of its own.
func (Killed) LimitsSteps() {}

func (k Killed) options() operation.Options {
	if k.Cut <= 0 {
		return operation.Options{}
	}
	return operation.Options{Written: operation.Cut(k.Cut)}
}

// ended returns nil if the operation was cut as planned, and an error if it ended
// otherwise.
func (k Killed) ended(e *lab.Env, err error) error {
	switch {
	case k.Cut <= 0:
		return err
	case operation.WasCut(err):
		open, oerr := operation.Unfinished(e.Cluster)
		if oerr != nil {
			return oerr
		}
		if open == nil {
			return lab.KeyErrorf("{cut}: %d: the operation has ended, because record %d is its last one", k.Cut, k.Cut)
		}
		e.Note("", "stopped, as if killed: %s", open)
		return nil
	case err != nil:
		return err
	}
	return lab.KeyErrorf("{cut}: the operation ended before it had that many records")
}

// Unfinished has the arguments of the actions that end an unfinished operation.
type Unfinished struct {
	Killed
	LoseWrites bool `yaml:"lose-writes" json:",omitempty" doc:"roll back even if that discards writes the restored cluster has accepted"`
}

func (u Unfinished) end(ctx context.Context, e *lab.Env, how func(context.Context, *lab.Env, operation.Table, operation.Options) error) error {
	o := u.options()
	if u.LoseWrites {
		o.ConfirmLoss = func(writes string) error {
			e.Note("", "the rollback gives up %s", writes)
			return nil
		}
	}
	return u.ended(e, how(ctx, e, recovery.Operations(), o))
}

// Resume continues an operation that did not end.
type Resume struct{ Unfinished }

func (*Resume) Doc() string { return "Resume an interrupted operation" }

func (a *Resume) Do(ctx context.Context, e *lab.Env) error { return a.end(ctx, e, operation.Resume) }

// Rollback undoes an operation that did not end.
type Rollback struct{ Unfinished }

func (*Rollback) Doc() string { return "Undo an interrupted operation" }

func (a *Rollback) Do(ctx context.Context, e *lab.Env) error {
	return a.end(ctx, e, operation.Rollback)
}
