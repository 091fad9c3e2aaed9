package members

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// listPeerURLs gives members the URLs that checkPeers has found. There is no undo: the new URLs
// are right for all.
func (c *StepBuilder) listPeerURLs() {
	for _, x := range c.Members {
		if x.PeerURL == "" || x.Down {
			continue
		}
		m, url, now := c.FindNode(x.Name), x.PeerURL, c.Members
		c.AddStep(operation.Step{
			Name:    "change the peer URL of " + x.Name,
			Acts:    []lab.Act{{Verb: lab.VerbSetPeerURL, Members: []string{x.Name}, Args: []string{url}}},
			Details: []string{"to " + url + ", where the new members reach it"},
			Before:  func(ctx context.Context, e *lab.Env) error { return c.Was.CheckMembers(ctx, e, now) },
			Do:      func(ctx context.Context, e *lab.Env) error { return etcd.UpdateMember(ctx, e, m, url) },
		})
		x.PeerURL = ""
		c.Members = c.Members.WithMember(x)
	}
}
