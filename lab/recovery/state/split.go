package state

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// Way ends a split brain with the data of one side.
type Way struct {
	Keep, Others []string
	Empty        bool     // no client has ever written to the others
	Stop, Start  []string // come first, in this order
	// Rebuild says that all are rebuilt from the member of Keep that is the newest once they have stopped. Otherwise
	// the only other one is replaced.
	Rebuild bool
	// Members is the member list of the side that is kept.
	Members []etcd.Listed
}

// Commands do it in a lab.
func (w Way) Commands() string {
	var all []string
	if len(w.Stop) > 0 {
		all = append(all, "etcdrill do stop "+strings.Join(w.Stop, ","))
	}
	if len(w.Start) > 0 {
		all = append(all, "etcdrill do start "+strings.Join(w.Start, ","))
	}
	last := "etcdrill recover-quorum --member " + strings.Join(w.Keep, ",")
	if !w.Rebuild {
		last = fmt.Sprintf("etcdrill member replace %s --with %[1]s --force", w.Others[0])
	}
	return strings.Join(append(all, last), " && ")
}

// needsRebuild tells whether a side has an alarm or a damaged member, or lists one outside it that can't be removed (see markStaying).
func needsRebuild(ctx context.Context, c *lab.Cluster, look []lab.Status, side survey.Side) bool {
	hasAlarm := slices.ContainsFunc(look, func(s lab.Status) bool { return slices.Contains(side.Hosts, s.Name) && len(s.Alarms) > 0 })
	if hasAlarm || slices.ContainsFunc(side.Stopped, func(host string) bool { return isDamaged(ctx, c, host) }) {
		return true
	}
	newest, err := c.Node(side.Newest)
	if err != nil || !side.Serves || !slices.ContainsFunc(look, func(s lab.Status) bool { return slices.Contains(side.Hosts, s.Name) && keepsLearners(s.Version) }) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second) // status must not hang on a slow host
	defer cancel()
	joined, _ := datadir.JoinedMembers(ctx, newest) // if it can't be read, replace says so before it changes anything
	return slices.ContainsFunc(side.Members, func(m etcd.Listed) bool {
		host := m.Name
		if m.Node != nil {
			host = m.Node.Name
		}
		return !slices.Contains(side.Hosts, host) && slices.Contains(joined, m.HexID())
	})
}

// ListWays has a way to continue with each side. Only people know which data they need.
func ListWays(ctx context.Context, c *lab.Cluster, look []lab.Status, split survey.Split) (out []Way) {
	var running []string
	for _, side := range split.Sides {
		running = append(running, slices.DeleteFunc(slices.Clone(side.Hosts), func(h string) bool { return slices.Contains(side.Stopped, h) })...)
	}
	slices.Sort(running)
	for i, side := range split.Sides {
		if side.IsEmpty() && slices.ContainsFunc(split.Sides, func(s survey.Side) bool { return !s.IsEmpty() }) {
			continue
		}
		way := Way{Keep: side.Hosts, Others: split.Others(i), Stop: running, Rebuild: true, Members: side.Members}
		way.Empty = !slices.ContainsFunc(split.Sides, func(s survey.Side) bool { return s.Names() != side.Names() && !s.IsEmpty() })
		if side.HasQuorum() && len(way.Others) == 1 && side.Listed > len(side.Hosts) && !needsRebuild(ctx, c, look, side) { // its clients need not wait
			way.Stop = slices.DeleteFunc(slices.Clone(way.Others), func(h string) bool { return !slices.Contains(running, h) })
			way.Start, way.Rebuild = side.Stopped, false
		}
		out = append(out, way)
	}
	return out
}

// FindWays has a way to continue with each side of a split brain, or with each history among members of one cluster.
// It also says what each has.
func FindWays(ctx context.Context, c *lab.Cluster, look []lab.Status) (string, []Way) {
	split, found := survey.FindInLab(ctx, c, look)
	if !found {
		split, found = survey.FindInFiles(ctx, c, look)
	}
	if !found {
		split = splitByHash(ctx, c, look)
	}
	if len(split.Sides) < 2 {
		return "", nil
	}
	return split.String(), ListWays(ctx, c, look, split)
}

// splitByHash finds the sides among members that all follow one leader.
func splitByHash(ctx context.Context, c *lab.Cluster, look []lab.Status) (split survey.Split) {
	ctx, cancel := context.WithTimeout(ctx, c.HashTimeout(compareWithin))
	defer cancel()
	var members []*lab.Node
	for i, s := range look {
		if s.Up {
			members = append(members, c.Nodes[i])
		}
	}
	list, err := etcd.Members(ctx, c, false, members...)
	if err != nil || len(members) != len(list.Members) {
		return split
	}
	hashes, _ := etcd.Hashes(ctx, c, members...) // without them there are no sides

	for _, group := range etcd.GroupByData(hashes) {
		side := survey.Side{Newest: group[0].Node.Name, Serves: true, Members: list.Members, Listed: len(members)}
		for _, h := range group {
			side.Hosts = append(side.Hosts, h.Node.Name)
		}
		split.Sides = append(split.Sides, side)
	}
	return split
}

// RefuseSplit is the refusal of an operation on hosts that have become several clusters.
func RefuseSplit(split survey.Split) error {
	return lab.Failf("%s. `etcdrill recover` asks which side to keep, and rejoins them into one cluster", split)
}

// refuseRunningSplit refuses members that answer as several clusters.
func refuseRunningSplit(ctx context.Context, e *lab.Env) error {
	if split, found := survey.FindAnswering(ctx, e.Cluster, e.Look(ctx)); found && split.Separate {
		return RefuseSplit(split)
	}
	return nil
}

// FindSeparate finds clusters on all hosts, running or stopped. The Split has no sides if there is one.
func FindSeparate(ctx context.Context, e *lab.Env, look []lab.Status) survey.Split {
	if split, found := survey.FindInLab(ctx, e.Cluster, look); found && split.Separate {
		return split
	}
	return survey.Split{}
}

func isDamaged(ctx context.Context, c *lab.Cluster, host string) bool {
	m, err := c.Node(host)
	return err == nil && found.ReadNode(ctx, c, m, lab.Status{}).Servers[0].Cause.IsDamage()
}
