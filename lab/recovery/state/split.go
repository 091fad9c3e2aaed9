package state

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/splitbrain"
)

// Way ends a split brain with the data of one side.
type Way struct {
	Keep, Others []string
	Empty        bool     // no client has ever written to the others
	Stop, Start  []string // come first, in this order
	// Survivor is the member from which all are rebuilt. If it is empty, the only other one is replaced.
	Survivor string
}

func (w Way) commands() string {
	var all []string
	if len(w.Stop) > 0 {
		all = append(all, "etcdrill do stop "+strings.Join(w.Stop, ","))
	}
	if len(w.Start) > 0 {
		all = append(all, "etcdrill do start "+strings.Join(w.Start, ","))
	}
	last := "etcdrill recover-quorum --member " + w.Survivor
	if w.Survivor == "" {
		last = fmt.Sprintf("etcdrill member replace %s --with %[1]s --force", w.Others[0])
	}
	return strings.Join(append(all, last), " && ")
}

// needsRebuild tells whether a side lists a member outside it that can't be removed (see markStaying), and can be
// rebuilt without loss. That takes a bare quorum: in a larger side, the survivor could fall behind before all are stopped.
func needsRebuild(ctx context.Context, c *lab.Cluster, look []lab.Status, side splitbrain.Side) bool {
	if !side.Serves || len(side.Hosts) != lab.Quorum(etcd.Membership{Members: side.Members}.Voters()) {
		return false
	}
	newest, err := c.Node(side.Newest)
	if err != nil || !slices.ContainsFunc(look, func(s lab.Status) bool { return slices.Contains(side.Hosts, s.Name) && keepsLearners(s.Version) }) {
		return false
	}
	joined, _ := datadir.JoinedMembers(ctx, newest) // if it can't be read, replace says so before it changes anything
	return slices.ContainsFunc(side.Members, func(m etcd.Listed) bool {
		host := m.Name
		if m.Node != nil {
			host = m.Node.Name
		}
		return !slices.Contains(side.Hosts, host) && slices.Contains(joined, m.HexID())
	})
}

// adviseSplit says what each side has, and how to continue with it. Only people know which data they need.
func adviseSplit(ctx context.Context, c *lab.Cluster, look []lab.Status, split splitbrain.Split) []Advice {
	out := []Advice{{What: split.String()}}
	var running []string
	for _, side := range split.Sides {
		running = append(running, slices.DeleteFunc(slices.Clone(side.Hosts), func(h string) bool { return slices.Contains(side.Stopped, h) })...)
	}
	slices.Sort(running)
	for i, side := range split.Sides {
		if side.IsEmpty() && slices.ContainsFunc(split.Sides, func(s splitbrain.Side) bool { return !s.IsEmpty() }) {
			continue
		}
		way := Way{Keep: side.Hosts, Others: split.Others(i), Stop: running, Survivor: side.Newest}
		way.Empty = !slices.ContainsFunc(split.Sides, func(s splitbrain.Side) bool { return s.Names() != side.Names() && !s.IsEmpty() })
		if side.HasQuorum() && len(way.Others) == 1 && side.Listed > len(side.Hosts) && !needsRebuild(ctx, c, look, side) { // its clients need not wait
			way.Stop = slices.DeleteFunc(slices.Clone(way.Others), func(h string) bool { return !slices.Contains(running, h) })
			way.Start, way.Survivor = side.Stopped, ""
		}
		out = append(out, Advice{What: fmt.Sprintf("to continue with the data of %s, and set aside that of %s", side.Names(), strings.Join(way.Others, ", ")),
			Command: way.commands(), Remedy: KeepSide, Way: way})
	}
	return out
}

// RefuseSplit is the refusal of an operation on hosts that have become several clusters.
func RefuseSplit(split splitbrain.Split) error {
	return lab.Failf("%s. `etcdrill recover` asks which side to keep, and rejoins them into one cluster", split)
}

// refuseRunningSplit refuses members that answer as several clusters.
func refuseRunningSplit(ctx context.Context, e *lab.Env) error {
	if split, found := splitbrain.FindAnswering(ctx, e.Cluster, e.Look(ctx)); found && split.Separate {
		return RefuseSplit(split)
	}
	return nil
}

// FindSeparate finds clusters on all hosts, running or stopped. The Split has no sides if there is one.
func FindSeparate(ctx context.Context, e *lab.Env, look []lab.Status) splitbrain.Split {
	if split, found := splitbrain.FindInLab(ctx, e.Cluster, look); found && split.Separate {
		return split
	}
	return splitbrain.Split{}
}
