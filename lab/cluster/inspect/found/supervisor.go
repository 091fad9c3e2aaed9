package found

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// Supervisor is one way to run etcd, such as a systemd unit. This is the part of it that reads. The packages below
// lab/cluster/supervisor implement it, and no method changes anything on a host.
type Supervisor interface {
	// Name identifies it in stored records, so it never changes.
	Name() string
	// Find adds the members that it would start to r.Host, which has the running processes already, and notes what it knows of
	// those. An error counts only if the host has no member at all.
	Find(ctx context.Context, h lab.Host, r *Reader) error
	// Runs tells whether a member is its own, once all have searched. The last supervisor of the list that says so has it.
	Runs(s *Server) bool
	// Describe says what it does with one of its members.
	Describe(s *Server) Supervision
	// ReadLog returns the end of a member's log, also of earlier runs. It is empty if there is none.
	ReadLog(ctx context.Context, h lab.Host, s *Server) ([]byte, error)
}

// Managers know the products that set up etcd on top of a Supervisor, such as kubeadm or k3s.
type Managers interface {
	// Patterns match the files that Find needs in Reader.Paths.
	Patterns() []string
	// Find adds the members that only a product knows of, and sets Host.Product and the Manager of each member.
	Find(ctx context.Context, h lab.Host, r *Reader)
}

// Supervision is what a supervisor says about a member. It is plain data, so that a recorded survey has it.
type Supervision struct {
	Supervisor string // its name
	Title      string // what starts the member, for people
	// Service is the value of --unit that selects the member. It is empty if there is none.
	Service string `json:",omitempty"`
	// Definition is where people change its flags. AfterEdit continues such advice with what makes the change count.
	Definition string `json:",omitempty"`
	AfterEdit  string `json:",omitempty"`
	// RecoverOnHost is the command that sees its whole cluster, if other members share its host.
	RecoverOnHost string `json:",omitempty"`

	// Restriction has only the reason in Why. Server.Restriction adds what the manager says.
	Restriction lab.Restriction `json:",omitzero"`
	// Resettable says that a copy of the host's files is enough to put its settings back, as a game day does.
	Resettable bool `json:",omitempty"`
	// Retries says that a member that is down needs no command, because it is tried again, after pauses of up to minutes.
	Retries bool `json:",omitempty"`
	// Immutable says that its next start has the same settings as the last one.
	Immutable bool `json:",omitempty"`
	// HiddenSettings says that its next start may have settings that can't be seen from outside.
	HiddenSettings bool `json:",omitempty"`
	// NoShell says that people can't log in to its host, so the commands of its manager run on their own machine.
	NoShell bool `json:",omitempty"`
	// Exec then begins a command that runs in the member's container.
	Exec string `json:",omitempty"`
	// OwnAddresses says that it may have addresses, names and routes that its host lacks.
	OwnAddresses bool `json:",omitempty"`

	// Volatile is set if a stop of the running member removes a directory with its data. Disposable says that this may be intended.
	Volatile   survey.Volatile `json:"-"`
	Disposable bool            `json:",omitempty"`
	// ControlGroup is a part of the name by which the kernel's log knows it.
	ControlGroup string `json:"-"`
}

// Assign gives the server to the supervisor that runs it, and sets Supervision.
func (s *Server) Assign(all []Supervisor) {
	for _, candidate := range slices.Backward(all) {
		if candidate.Runs(s) {
			s.supervisor = candidate
			s.Supervision = candidate.Describe(s)
			s.Supervision.Supervisor = candidate.Name()
			return
		}
	}
}

// By says what starts the server, for people.
func (s *Server) By() string {
	if s.Supervision.Title != "" {
		return s.Supervision.Title
	}
	return cmp.Or(s.Exit, s.Manager.Name, "stopped")
}

// RequestsOnly is the restriction of a member that etcdrill can neither stop nor start.
func RequestsOnly(why string) lab.Restriction {
	return lab.Restriction{NoReconfigure: true, NoRestore: true, NoRestart: true, Why: why}
}

// WhyNotAdopted says why etcdrill can neither stop nor start the server, so that `up --adopt` refuses it. It is empty if it can.
func (s *Server) WhyNotAdopted() string {
	switch {
	case s.Manager.Adopt == AdoptNothing:
		return s.Manager.AdoptWhy
	case s.Supervision.Restriction.NoRestart:
		return s.Supervision.Restriction.Why
	}
	return ""
}

// Restriction says what etcdrill can't do to the server. If that includes a restart, it has the commands of the manager.
func (s *Server) Restriction() lab.Restriction {
	why := s.WhyNotAdopted()
	if why == "" {
		return s.Supervision.Restriction
	}

	text := fmt.Sprintf("etcdrill can't manage an etcd that %s runs: %s", s.Manager.Name, why)
	if s.Manager.Name == Unknown {
		text = "etcdrill can't stop or start its etcd: " + why
	}
	advise := func(purpose string, commands []lab.Advice) {
		if len(commands) > 0 {
			text += fmt.Sprintf("\n%s:\n  %s", purpose, lab.JoinMessage(s.Fill(commands), "\n  "))
		}
	}
	advise("To find out why it isn't running", s.Manager.Look)
	advise("To save a snapshot", s.Manager.Save)
	advise("To restore one", s.Manager.Restore)
	return RequestsOnly(text)
}

// InContainer tells whether a container engine runs the server, without a kubelet.
func (s *Server) InContainer() bool { return !s.InPod && (s.Container != "" || s.RunsContainer) }
