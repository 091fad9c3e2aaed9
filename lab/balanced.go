package lab

import "time"

// ThroughBalanced is the value of a load's `through` that leaves the choice of the member to etcd's client library.
const ThroughBalanced = "balanced"

// IsBalanced tells whether clients and probes use a stock clientv3 with all endpoints. If a member or a site is
// named "balanced", the word means those members, and Through.Names lists them.
func (l *LoadSpec) IsBalanced() bool {
	return l.Through.Text == ThroughBalanced && len(l.Through.Names) == 0
}

const (
	// MinKeepalive is the shortest interval between pings. gRPC silently raises a shorter one to it.
	MinKeepalive = 10 * time.Second
	// KeepaliveTimeout is how long a client waits for the answer to a ping before it drops the connection.
	KeepaliveTimeout = 2 * time.Second
)

// CheckKeepalive refuses an interval between pings that gRPC would not keep. Zero turns pings off.
func CheckKeepalive(interval time.Duration) error {
	if interval != 0 && interval < MinKeepalive {
		return KeyErrorf("{keepalive}: %s: gRPC pings at most every %s. Use that or more, or 0s for no pings", interval, MinKeepalive)
	}
	return nil
}
