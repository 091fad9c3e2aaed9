package operation

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
)

// Kind declares an operation. The action of drills, the command, its plan, resume and
// rollback come from this declaration.
type Kind struct {
	Name string // in drills, commands and journals
	Doc  string // one sentence for lists and help; empty for a part of other operations
	// New makes an empty operation, to fill from arguments or a journal.
	New func() Operation
	// Needs is what it does to the members. It is refused if their supervisor can't do that.
	Needs lab.Need
	// InContainers says that its command also works where only containers can be reached, and not their machines.
	InContainers bool
	// OnlyLabs says that it refuses members that another tool has set up, with an *OnlyLabsError. It can be rehearsed on a copy of them.
	OnlyLabs bool
	// Backup says that the operation replaces data, so its command saves a backup first.
	Backup bool
	// NoBackup says why no backup is saved before it, not even of an existing cluster. It is empty if one is.
	NoBackup string
	// Group is the parent of its command: member, backup or none.
	Group string
}

// Perform performs the operation. op is the result of New, with its arguments.
func (k Kind) Perform(ctx context.Context, e *lab.Env, op Operation, o Options) error {
	return Run(ctx, e, k.Name, op, o)
}

// Routine is an operation that needs only the client ports of the members, and leaves nothing to undo. Its command takes
// --endpoints, and --yes for cron.
type Routine interface {
	Operation
	// Omitted says after Decide what was asked for and is not in the steps. That sets the exit code of the command.
	Omitted() error
}

// OnlyLabsError is the refusal of Kind.OnlyLabs.
type OnlyLabsError struct{ Member string }

func (e *OnlyLabsError) Error() string {
	return "etcd on " + e.Member + " was not set up by etcdrill. Use the tool that set it up, such as kubeadm"
}

// Unwrap makes it a refusal.
func (e *OnlyLabsError) Unwrap() error { return lab.Failf("%s", e.Error()) }

// Sequence is an operation that consists of others, each with a journal of its own. Its steps are
// those of all parts. They are confirmed once, and a part that comes to other steps is not done.
type Sequence interface {
	Operation
	// Parts returns the parts after Decide, which has decided the first one. Each of the
	// others decides when its turn comes.
	Parts() []Part
}

// Part is a part of a Sequence, with its name in the table.
type Part struct {
	Name string
	Operation
}

// Table is a list of operations.
type Table []Kind

// Find returns the zero Kind for an unknown name.
func (t Table) Find(name string) Kind {
	for _, k := range t {
		if k.Name == name {
			return k
		}
	}
	return Kind{}
}

// New makes an empty operation of a name.
func (t Table) New(name string) (Operation, bool) {
	if k := t.Find(name); k.New != nil {
		return k.New(), true
	}
	return nil, false
}
