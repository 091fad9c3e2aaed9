package nextstart

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
)

// LocateSetting is that of found.Server for a node. It is empty if the host can't be read, which is no reason to hold back a finding.
func LocateSetting(ctx context.Context, e *lab.Env, m *lab.Node, key string) string {
	if e.Spec.IsEndpointsOnly() {
		return ""
	}
	s, err := readServer(ctx, e, m)
	if s == nil || err != nil {
		return ""
	}
	return s.LocateSetting(ctx, m.Host, key)
}
