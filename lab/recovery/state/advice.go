package state

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/inspect/splitbrain"
)

// Advice is something that is wrong with a cluster, and the command that helps.
type Advice struct {
	Member string `json:"member,omitempty"` // empty: it is about the cluster
	What   string `json:"what"`
	// Fix is what to do on the member's host before Command. A line that begins with # is for people.
	Fix     []string `json:"fix,omitempty"`
	Command string   `json:"command,omitempty"` // empty if etcdrill can't know what helps

	Remedy Remedy     `json:"-"`
	Cause  cause.Kind `json:"-"`
	Way    Way        `json:"-"` // for KeepSide
	Alone  bool       `json:"-"` // the member has writes that the cluster never had
}

// Remedy is the kind of change that helps, for programs.
type Remedy int

// The remedies, the gentlest first.
const (
	ByHand Remedy = iota // etcdrill has none
	Start                // after Fix, if there is one
	FreeSpace
	Readdress
	Rebuild // from the other members
	Repair
	RecoverQuorum
	KeepSide
	Salvage // the files of members that can't start
	Restore
	Unknown // it is not known whether anything is wrong
)

// Changes tells whether the command changes the cluster.
func (a Advice) Changes() bool {
	return a.Command != "" && a.Command != listBackups && !strings.HasPrefix(a.Command, readLogs)
}

// Commands that change nothing.
const (
	readLogs    = "etcdrill logs "
	listBackups = "etcdrill backup list"
)

// Advise says what is wrong with the members of a lab, and with which command to begin. It never advises
// to give up data that another command could still use.
func Advise(ctx context.Context, c *lab.Cluster, look []lab.Status) []Advice {
	var serves bool
	var asking sync.WaitGroup
	asking.Go(func() { serves = etcd.ServesNow(ctx, c) == nil })
	split, isSplit := splitbrain.FindInLab(ctx, c, look)
	if asking.Wait(); isSplit && split.Separate {
		return adviseSplit(ctx, c, look, split)
	}
	follows := slices.IndexFunc(look, func(s lab.Status) bool { return s.Up && s.Leader != "" })
	if moved := FindMoved(ctx, c); len(moved) > 0 {
		what := "the cluster still uses its hosts' old addresses: " + DescribeMoves(moved)
		if c.Spec.IsAdopted() && !serves {
			what += ". " + unlessRouted
		}
		return []Advice{{What: what, Command: "etcdrill readdress", Remedy: Readdress}}
	}
	if !serves && follows >= 0 && etcd.LacksLogin(ctx, c, c.Nodes[follows]) {
		return []Advice{{What: "authentication is enabled, so etcdrill needs a user with the root role: add --user NAME", Remedy: Unknown}}
	}
	found := make([]DownMember, len(c.Nodes))
	_ = lab.Each(c.Nodes, func(i int, m *lab.Node) error {
		if look[i].Absent || look[i].Leader != "" {
			return nil
		}
		if look[i].Up { // without a cause, it may be an election
			if c := cause.Ask(ctx, m, lab.ServiceState{Running: true}); c.IsFound() {
				found[i] = DownMember{name: m.Name, dataDir: m.Etcd.DataDir, running: true, Cause: c}
			}
			return nil
		}
		if found[i] = inspectDown(ctx, c, m); found[i].files.WAL && serves && follows >= 0 {
			found[i].only = findAlone(ctx, c, m, c.Nodes[follows])
		}
		return nil
	})
	found = slices.DeleteFunc(found, func(d DownMember) bool { return d.name == "" })
	different := ""
	// An adopted cluster may be large and in use, and a comparison reads all data and may write a mark.
	if serves && len(found) == 0 && !c.Spec.IsAdopted() {
		different = findDifferent(ctx, c, look)
	}
	if isSplit && different == "" {
		different = split.String()
	}
	return advise(serves, look, found, different)
}

// AdviseIfDown is Advise for the end of a resume or a rollback. It returns nothing if the cluster serves.
func AdviseIfDown(ctx context.Context, e *lab.Env) []Advice {
	look := e.Look(ctx)
	if _, found := lab.FindLeader(look); found {
		return nil
	}
	return Advise(ctx, e.Cluster, look)
}

// findAlone says what a member has that the cluster never had; nothing if that is not known. If such a
// member starts, it never answers, or takes the data of the others and loses its own.
func findAlone(ctx context.Context, c *lab.Cluster, m, other *lab.Node) string {
	quick, cancel := c.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if only, err := datadir.FindStoredHistory(quick, c, m, other); err == nil && only.Any() {
		return only.String()
	}
	return ""
}

// findDifferent says which members have which data, if that differs. A member can get there in
// silence: if it comes back to members with older disks, its log is replaced, and its database is not.
func findDifferent(ctx context.Context, c *lab.Cluster, look []lab.Status) string {
	quick, cancel := context.WithTimeout(ctx, c.HashTimeout(3*time.Second))
	defer cancel()
	var members []*lab.Node
	for i, m := range c.Nodes {
		if look[i].Up {
			members = append(members, m)
		}
	}
	hashes, err := etcd.Hashes(quick, c, members...)
	if err != nil || etcd.Equal(hashes) { // if they can't be compared now, there is nothing to advise
		return ""
	}
	return etcd.Describe(hashes)
}

// adviseWithoutQuorum says what helps a cluster that did not answer.
func adviseWithoutQuorum(members []lab.Status, down []DownMember) []Advice {
	if len(down) == len(members) && !slices.ContainsFunc(down, DownMember.isUsable) {
		return []Advice{adviseRemains(down)}
	}
	var first, last []Advice
	unable := 0 // members that were seen to have no leader
	for _, s := range members {
		if s.Up && s.Leader == "" {
			unable++
		}
	}
	leaderless := unable > 0 && !slices.ContainsFunc(members, func(s lab.Status) bool { return s.Leader != "" })
	for _, d := range down {
		if d.isStopped() || errors.Is(d.problem, lab.ErrNoHost) { // the others can't reach such a member either
			unable++
		}
		switch a := d.advise(); {
		case a.Fix != nil:
			first = append(first, a)
		case d.Cause.IsFound(), d.problem != nil:
			a.Command, a.Remedy = "", ByHand // no member can be replaced without a quorum
			last = append(last, a)
		}
	}
	whole := Advice{What: "the cluster has no quorum, so it refuses writes", Command: "etcdrill recover-quorum", Remedy: RecoverQuorum}
	if !leaderless && unable <= lab.Tolerates(len(members)) {
		whole = Advice{What: "etcdrill can't tell whether the cluster has a quorum, because it got no answer in time. The members or the way to them may be slow, so try again", Remedy: Unknown}
	}
	return slices.Concat(first, []Advice{whole}, last)
}

// adviseRemains says what is left if no member can start with its data.
func adviseRemains(down []DownMember) Advice {
	if !slices.ContainsFunc(down, func(d DownMember) bool { return d.files.HasData() }) {
		return Advice{What: "no member has its data any more. Restore a backup or a snapshot", Command: listBackups, Remedy: Restore}
	}
	return Advice{What: describeRemains(down) + ". Data can be salvaged from these files, so don't delete any",
		Command: "etcdrill recover-quorum", Remedy: Salvage}
}

func describeRemains(down []DownMember) string {
	what := []string{"no member can start with its data"}
	for _, d := range down {
		if d.files.HasData() {
			what = append(what, fmt.Sprintf("%s: %s", d.name, d.Cause))
		}
	}
	return strings.Join(what, ". ")
}

// advise is Advise for what was found.
func advise(serves bool, look []lab.Status, down []DownMember, different string) []Advice {
	members := slices.DeleteFunc(slices.Clone(look), func(s lab.Status) bool { return s.Absent })
	if !serves {
		return adviseWithoutQuorum(members, down)
	}
	var out []Advice
	for _, d := range down {
		out = append(out, d.advise())
	}
	alarm := func(kind string) bool {
		return slices.ContainsFunc(members, func(s lab.Status) bool {
			return slices.ContainsFunc(s.Alarms, func(a string) bool { return strings.Contains(a, kind) })
		})
	}
	if alarm("NOSPACE") {
		out = append(out, Advice{What: "the database is full, so the cluster refuses writes", Command: "etcdrill member free-space", Remedy: FreeSpace})
	}
	if len(down) == 0 && (alarm("CORRUPT") || different != "") {
		out = append(out, Advice{What: strings.TrimSuffix("members have different data: "+different, ": "), Command: "etcdrill member repair", Remedy: Repair})
	}
	return out
}
