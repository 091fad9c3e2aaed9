package state

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/splitbrain"
)

// adviseSplit says what each side has, and how to continue with it. Only people know which data they need.
func adviseSplit(split splitbrain.Split) []Advice {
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
		others := split.Others(i)
		var commands []string
		do := func(action string, members []string) {
			if len(members) > 0 {
				commands = append(commands, "etcdrill do "+action+" "+strings.Join(members, ","))
			}
		}
		if side.HasQuorum() && len(others) == 1 && side.Listed > len(side.Hosts) { // its clients need not wait
			do("stop", slices.DeleteFunc(slices.Clone(others), func(h string) bool { return !slices.Contains(running, h) }))
			do("start", side.Stopped)
			commands = append(commands, fmt.Sprintf("etcdrill member replace %s --with %[1]s --force", others[0]))
		} else {
			do("stop", running)
			commands = append(commands, "etcdrill recover-quorum --member "+side.Newest)
		}
		out = append(out, Advice{What: fmt.Sprintf("to continue with the data of %s, and set aside that of %s", side.Names(), strings.Join(others, ", ")),
			Command: strings.Join(commands, " && ")})
	}
	return out
}

// RefuseSplit is the refusal of an operation on hosts that have become several clusters.
func RefuseSplit(split splitbrain.Split) error {
	return lab.Failf("%s. `etcdrill status` prints the commands that make them one cluster again", split)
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
