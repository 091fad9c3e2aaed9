package lab

import (
	"context"
	"time"
)

// This file lists the optional abilities of a step. An [Action], a [Fault] or a [Check] gains one by having its method.
// Go can't tell a misspelt method from a missing one, so TestStepMethodsBelongToInterfaces in lab/engine fails on an
// exported method of a step that is part of no interface.
//
// Two more abilities are declared beside the types that they return:
//   - etcd.KeyNamer, a step that names etcd keys, which must stay under the drill's prefix on an existing cluster
//   - metrics.Querier, a check that reads a metric, which is then recorded and drawn in the report

// Documented is any action, fault or check. See [Action] for the form of the text.
type Documented interface{ Doc() string }

// Validator is a step, or another part of a drill, whose arguments can contradict each other.
type Validator interface {
	// Valid is called when the drill is read, after the defaults are set. It sees no cluster and does no I/O.
	Valid() error
}

// DrillValidator is a step that makes sense only in some drills, such as one that needs authentication.
type DrillValidator interface {
	// ValidIn is called once the whole drill is read. It changes nothing.
	ValidIn(*Drill) error
}

// ZeroMarker is a step for which a written 0 differs from a missing key. It gains the methods by embedding [Zeros].
type ZeroMarker interface {
	// MarkZero is called for each key that the drill or the command line gives.
	MarkZero(key string, isZero bool)
	// HasZero tells whether the key was given, with the zero value.
	HasZero(key string) bool
}

// CapabilityUser is a step that not every driver can run. Every fault is one.
type CapabilityUser interface {
	// Needs lists what the driver must be able to do. Without that, the drill is skipped before anything starts.
	Needs() []Capability
}

// ImpactDeclarer is a step that may run on an existing cluster. An action or a fault without it counts as [Permanent],
// and a check as [ReadOnly].
type ImpactDeclarer interface {
	// Impact is the worst that the step can do with these arguments.
	Impact() Impact
}

// CommandShower is an action whose command follows from the drill file alone.
type CommandShower interface {
	// Command is what a dry run prints in place of Doc. It contains no password.
	Command() []string
}

// PasswordUser is a step that gives etcd one of the lab's passwords, so that `check: secrets` can search for it.
type PasswordUser interface {
	// PasswordName returns the name of the password, never its value. It is empty if the step uses none.
	PasswordName() string
}

// SettingsChanger is a step that changes etcd's settings.
type SettingsChanger interface {
	// EtcdSettings returns the step's own map, with the names as they were typed. A slowdown scales the timeouts in it.
	EtcdSettings() map[string]string
}

// AppStep is an action, a fault or a check whose `member` may name applications.
type AppStep interface{ AppSelector() *Selector }

// UserCommand is an action that runs a program of the user's on this machine.
type UserCommand interface{ UserCommand() []string }

// LocalStep is an action or a check that needs the same permission as a UserCommand, and has no placeholders.
type LocalStep interface{ DescribeLocal() string }

// Preparer is an action or a check that has to observe something from before the first step. It keeps that in Env.Held.
type Preparer interface {
	Prepare(ctx context.Context, e *Env) error
}

// SelfLimiter is an action or a check that the engine runs without its default timeout. It must end by itself.
type SelfLimiter interface {
	// LimitsSteps only marks the type, and is never called.
	LimitsSteps()
}

// FailureTolerator is an action that may be written to run into a fault.
type FailureTolerator interface {
	// ToleratesFailure tells whether the step passes even if it is cut short.
	ToleratesFailure() bool
}

// InputReader is an action that may only use a snapshot or a backup, without being a test of it.
type InputReader interface {
	// ReadsInput tells whether a missing file makes the drill an error instead of a failure.
	ReadsInput() bool
}

// TargetLister is a fault that hits other nodes than those of its first selector.
type TargetLister interface {
	// ListTargets returns the names that the report gives for the fault. Its selectors are resolved by then.
	ListTargets(*Env) []string
}

// SlowProver is a fault whose arguments can make its proof take long, as a delay of 20 s does.
type SlowProver interface {
	// ProofTime is the time that Verify may need in addition to the engine's usual limit.
	ProofTime(e *Env) time.Duration
}

// LateStarter is a fault that may not be in force yet when Inject returns.
type LateStarter interface {
	// StartsLate tells whether `for` counts from the verified effect.
	StartsLate() bool
}

// EndFinder is a fault that something else can end before it is healed, as a start ends a crash.
type EndFinder interface {
	// FindEnd returns the evidence that an active fault has ended on at least one of its targets, or "" if
	// there is none. The engine calls it between steps, so unlike Verify it is quick and writes nothing.
	FindEnd(ctx context.Context, e *Env) (string, error)
}

// SteadyCheck is a check that a restart breaks, even if that falls between two calls or if a call waits it out.
type SteadyCheck interface {
	// ListSteady returns the processes that the last call was about.
	ListSteady(*Cluster) ([]*Process, error)
}

// HistoryCheck is a check that can read from etcd's history whether it also held between its calls.
type HistoryCheck interface {
	// HeldBetween is called at the end of `for`, with what the first and the last call have observed.
	HeldBetween(ctx context.Context, e *Env, first, last Observation) error
}
