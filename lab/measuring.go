package lab

import "time"

// Senders names some of those who send the requests of a load. The zero value is nobody.
type Senders string

// The senders of LoadSpec.EtcdTimeoutFor.
const (
	OnlyProbes       Senders = "probes"
	ProbesAndClients Senders = "all"
)

// RequestTimeout is how long a member works on a request before it answers "request timed out".
func (s *Spec) RequestTimeout() time.Duration { return 5*time.Second + 2*s.Election }

// ClientsMeasureLatency tells whether the probes alone don't show what a client's request takes:
// there are none, or the clients' values are much larger than theirs.
func (l *LoadSpec) ClientsMeasureLatency() bool {
	const smallValue = 1 << 10
	return l.Probe == 0 || l.Size > smallValue
}
