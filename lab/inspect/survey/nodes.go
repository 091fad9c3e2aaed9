package survey

import (
	"context"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// hostLimit is how long the host of a node may take to say whether its etcd runs. It may be gone.
const hostLimit = 3 * time.Second

// FindInLab is Find for the nodes of a lab. look is their status. It returns false if they agree.
func FindInLab(ctx context.Context, c *lab.Cluster, look []lab.Status) (Split, bool) {
	return findAmong(ctx, c, look, silentToo)
}

// FindAnswering is FindInLab for the members that answer. It is quick, also if hosts are gone.
func FindAnswering(ctx context.Context, c *lab.Cluster, look []lab.Status) (Split, bool) {
	return findAmong(ctx, c, look, answering)
}

// FindInFiles is FindInLab, but also compares the files of members that follow one leader.
func FindInFiles(ctx context.Context, c *lab.Cluster, look []lab.Status) (Split, bool) {
	return findAmong(ctx, c, look, allFiles)
}

// depth is how much is read.
type depth int

const (
	answering depth = iota
	silentToo
	allFiles
)

func findAmong(ctx context.Context, c *lab.Cluster, look []lab.Status, read depth) (Split, bool) {
	ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(time.Minute))
	defer cancel()
	hosts := make([]Host, len(c.Nodes))
	_ = lab.Each(c.Nodes, func(i int, m *lab.Node) error {
		if look[i].Up || read != answering {
			hosts[i] = readNode(ctx, c, m, look[i])
			hosts[i].doubted = read == allFiles
		}
		return nil
	})
	if all := Find(ctx, hosts); len(all) > 0 {
		return all[0], true
	}
	return Split{}, false
}

func readNode(ctx context.Context, c *lab.Cluster, m *lab.Node, status lab.Status) Host {
	h := Host{Name: m.Name, Files: m, PeerURLs: []string{m.Etcd.PeerURL, settings.OuterPeerURL(m)}}
	if status.Up {
		h.Member, h.Cluster, h.Status, h.Running, h.Serves = status.ID, status.Cluster, status, true, status.Leader != ""
		if list, err := etcd.Members(ctx, c, true, m); err == nil {
			h.Members = list.Members
		}
	} else {
		limit := hostLimit
		if c.Spec.IsDirect() { // its hosts have just answered, so this one is only busy
			limit *= 10
		}
		quick, cancel := context.WithTimeout(ctx, c.Spec.Long(limit))
		state, err := m.Etcd.State(quick)
		cancel()
		if err != nil {
			return Host{}
		}
		ids, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
		if err != nil {
			return Host{}
		}
		if h.Member, h.Cluster = ids[0].Member, ids[0].Cluster; !ids[0].IsKnown() {
			return Host{}
		}
		h.Running = state.Running
		h.Members, _ = datadir.DatabaseMembers(ctx, m)
	}
	if len(h.Members) == 1 { // else its list has the others
		settings, _ := settings.Read(ctx, m)
		initial, _ := settings.Get("initial-cluster").(string)
		h.Configured = ParseInitialCluster(initial)
	}
	return h
}

// ParseInitialCluster lists the peer URLs in the setting initial-cluster.
func ParseInitialCluster(setting string) (urls []string) {
	for member := range strings.SplitSeq(setting, ",") {
		if _, url, ok := strings.Cut(member, "="); ok {
			urls = append(urls, strings.TrimSpace(url))
		}
	}
	return urls
}
