package survey

import (
	"crypto/tls"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Answer is what a server said when it was asked from its own host. The zero Answer means that it was
// not asked, as one that does not run.
type Answer struct {
	URL     string       // at which it was asked
	Client  ClientFiles  // with which it was asked; empty: without a certificate
	Refusal etcd.Refusal // empty if Status is its answer
	Why     string       // text of the refusal, or why it could not be asked
	Status  lab.Status
	// Health is what it says of itself, if it wants a login for its status.
	Health Health

	TLS *tls.Config `json:"-"` // with which it was asked
}

// Health is the answer of /health.
type Health string

// The healths. The zero one is unknown.
const (
	Healthy  Health = "true"
	NoLeader Health = "no leader"
	Sick     Health = "false" // for another reason, such as an alarm
)

// Serves tells whether the member has come far enough to serve clients, with or without an alarm.
func (a Answer) Serves() bool {
	if a.Status.Up {
		return a.Status.Leader != ""
	}
	return a.Health == Healthy || a.Health == Sick
}

// ClientFiles are a certificate and its key with which a client can ask a server, as the host has them.
type ClientFiles struct{ Cert, Key string }
