// Package supervisor has the contracts of the ways to run etcd. Each way is a package below this one, and only package
// supervisors, the wiring, knows them all. Everything else asks what a supervisor can do, never which one it is.
//
// A supervisor has up to four parts:
//
//   - [found.Supervisor] finds its members, and says as plain data what can be done to them.
//   - [Keeper] watches a member of an opened cluster, holds it during a change, and gives it back.
//   - [Process] stops and starts it. It runs on the member's host, in etcdrill's agent.
//   - [Resetter] does without an agent, for the undo of a game day.
//
// One that is reached through its own API, and not through the hosts, is a [Platform] instead. Package platforms is their wiring.
package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// Keeper is the part of a supervisor that a driver uses.
type Keeper interface {
	// Adopt notes in m what the other methods will need, and returns Program.Unit.
	Adopt(s *found.Server, m *Member) (unit string, err error)
	// Title says what runs the program, for people.
	Title(p Program) string
	// State and Log are those of lab.Service. They need no agent, and change nothing. A host that can't be read is an error.
	State(ctx context.Context, h lab.Host, p Program) (lab.ServiceState, error)
	Log(ctx context.Context, h lab.Host, p Program, n int) ([]byte, error)
	// Hold prepares the host for Control. It neither stops nor starts the member.
	Hold(ctx context.Context, h lab.Host, p Program) error
	// Control returns the program as the agent on its host sees it.
	Control(p Program) Process
	// Release undoes Hold, or any part of it, and may be repeated. The member runs afterwards, unless it was removed or
	// StoppedFile exists.
	Release(ctx context.Context, h lab.Host, held Held) error
}

// Process is a program of this machine. The first four methods are those of lab.Service.
type Process interface {
	Start(ctx context.Context) error
	Stop(ctx context.Context) error
	Signal(ctx context.Context, name string) error
	State(ctx context.Context) (lab.ServiceState, error)
	// Kill ends the process whatever state it is in.
	Kill(ctx context.Context) error
	// Revive makes a program that was there before the lab run again, as it did then.
	Revive(ctx context.Context) error
}

// Resetter is for members with Supervision.Resettable. All methods may be repeated.
type Resetter interface {
	// Unit is the one that starts the member when its host boots.
	Unit() string
	// Park keeps the member from starting with the other programs of that unit, and Unpark undoes that.
	Park(ctx context.Context, h lab.Host) error
	Unpark(ctx context.Context, h lab.Host) error
	// Parked lists the files that Park moves away, and ParkedAt where they are then.
	Parked() []string
	ParkedAt() []string
	// StartOthers and StopOthers start and stop that unit if it has other programs.
	StartOthers(ctx context.Context, h lab.Host) error
	StopOthers(ctx context.Context, h lab.Host) error
}

// RunScript runs a script of package hostfs. Its error has what the script has printed, and not its text.
func RunScript(ctx context.Context, h lab.Host, script string, args ...string) error {
	_, err := h.Run(ctx, hostfs.Script(script, args...))
	if failed, ok := errors.AsType[*lab.ExitError](err); ok {
		return fmt.Errorf("%s: %s", h.Name(), cmp.Or(failed.Text(), fmt.Sprint("exit ", failed.Code)))
	}
	return err
}
