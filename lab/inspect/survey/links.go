package survey

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Link is a member's connection to a peer.
type Link struct {
	To     string // the peer's host
	URL    string
	Failed Layer `json:",omitempty"` // the first layer that fails; empty if the link works
}

// Layer is one of the things that a link needs.
type Layer string

// LayerPort fails if a peer answers on its own host, and not from here.
const LayerPort Layer = "port"

// ReadLinks connects from each node to all others, as their members do, and sets Links in their records. It leaves out
// members that don't answer on their own host, because no network is to blame for that.
func ReadLinks(ctx context.Context, c *lab.Cluster, nodes []*lab.Node, records []*Record) {
	var mu sync.Mutex
	_ = lab.Each(nodes, func(i int, to *lab.Node) error {
		if records[i].PID == 0 || !answersPeer(ctx, c, to, to) {
			return nil
		}
		return lab.Each(nodes, func(j int, from *lab.Node) error {
			if from == to || answersPeer(ctx, c, from, to) {
				return nil
			}
			// Only if the host answers etcdrill, the silence is that of the link.
			if _, err := from.Etcd.State(ctx); err == nil {
				mu.Lock()
				defer mu.Unlock()
				records[j].Links = append(records[j].Links, Link{To: to.Name, URL: to.Etcd.PeerURL, Failed: LayerPort})
			}
			return nil
		})
	})
	for _, r := range records {
		slices.SortFunc(r.Links, func(a, b Link) int { return strings.Compare(a.To, b.To) })
	}
}

// answersPeer takes a refused certificate for an answer too.
func answersPeer(ctx context.Context, c *lab.Cluster, from, to *lab.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(3*time.Second))
	defer cancel()
	caller := etcd.Caller{Plain: strings.HasPrefix(to.Etcd.PeerURL, "http:"), From: from, Limit: c.Spec.Long(time.Second)}
	err := lab.Until(ctx, to.Name+" to answer", func(ctx context.Context) error {
		_, err := etcd.Call(ctx, to, etcd.PeerPort, caller)
		return err
	})
	return err == nil
}
