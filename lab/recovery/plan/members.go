package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Replace is the plan of that operation. Without an Out there is nothing to do.
type Replace struct {
	Was     state.Cluster
	Out, In string // nodes
	Dead    bool   // Out does not answer
	// Only is what only Out has.
	Only []state.OnlyCopy `json:",omitempty"`
}

// Replace plans that the member of one node leaves, and another node joins. Both may be the same if its member is down.
func (p *Planner) Replace(out, in string, force bool) (Replace, error) {
	was, err := p.Membership(ToMoveData, out)
	if err != nil {
		return Replace{}, err
	}
	leaving, isMember := was.Members.Find(out)
	_, hasJoined := was.Members.Find(in)
	switch {
	case !isMember && hasJoined:
		p.note("", "%s is no longer a member, and %s already is one: nothing to do", out, in)
		return Replace{}, nil
	case !isMember:
		err = checkMembers(was, out)
	case hasJoined && in != out:
		err = lab.Failf("%s is already a member", in)
	case in != out:
		err = p.CheckJoining(was, []string{in})
	case !leaving.Down:
		err = lab.Failf("%s is running, so it can't be replaced on its own host. Use another host", out)
	default:
		err = refuseEqualNames(p.Records.Named(was.Members.Names()...))
	}
	if err != nil {
		return Replace{}, err
	}
	d := Replace{Was: was, Out: out, In: in, Dead: leaving.Down}
	if heir := was.FindHeir(out); heir != "" { // The only member hands all its data to the new one before it leaves.
		d.Only, err = p.CheckOnlyCopies(was, []string{out}, heir, force)
	}
	return d, err
}

// Grow is the plan of that operation.
type Grow struct {
	Was  state.Cluster
	Join []string // nodes, in order
	// Only is what is given up with the old data of these nodes.
	Only []state.OnlyCopy `json:",omitempty"`
}

// Grow plans that nodes join until the cluster has a size. Without names, they are the first spare ones.
func (p *Planner) Grow(size int, joining []string) (Grow, error) {
	was, err := p.Membership(ToMoveData)
	more := size - len(was.Members)
	switch {
	case err != nil:
		return Grow{}, err
	case more == 0:
		p.note("", "the cluster already has %d voting members: nothing to do", size)
		return Grow{}, nil
	case more < 0:
		return Grow{}, lab.Failf("the cluster has %d voting members, more than %d. Use `%s` to remove some",
			len(was.Members), size, lab.StepCommand("member", "shrink"))
	}

	if len(joining) == 0 {
		spare := without(p.Records.Names(), was.Members.Names()...)
		joining = spare[:min(more, len(spare))]
	}
	if len(joining) != more {
		want := fmt.Sprintf("%d, to grow from %d to %d", more, len(was.Members), size)
		return Grow{}, &lab.Failure{What: "nodes that join", Want: want, Got: fmt.Sprint(len(joining), joining)}
	}
	for _, name := range joining {
		if _, in := was.Members.Find(name); in {
			return Grow{}, lab.Failf("%s is already a member", name)
		}
	}
	if size%2 == 0 {
		p.note("", "%d voting members tolerate as many failures as %d: %d", size, size-1, lab.Tolerates(size))
	}
	return Grow{Was: was, Join: joining}, p.CheckJoining(was, joining)
}

// Shrink is the plan of that operation.
type Shrink struct {
	Was   state.Cluster
	Leave []string // nodes, in order
	Heir  string   // the node that leads if the leader is removed
	// Only is what only the removed members have.
	Only []state.OnlyCopy `json:",omitempty"`
}

// Shrink plans that members leave until the cluster has a size. Without names, those that are down go first.
func (p *Planner) Shrink(size int, named []string, force bool) (Shrink, error) {
	was, err := p.Membership(ToMoveData)
	less := len(was.Members) - size
	switch {
	case err != nil:
		return Shrink{}, err
	case less == 0:
		p.note("", "the cluster already has %d voting members: nothing to do", size)
		return Shrink{}, nil
	case less < 0:
		return Shrink{}, lab.Failf("the cluster has %d voting members, fewer than %d. Use `%s` to add some",
			len(was.Members), size, lab.StepCommand("member", "grow"))
	}

	leave := slices.Clone(named)
	if len(leave) == 0 {
		leave = state.OrderForRemoval(was)[:less]
	}
	if len(leave) != less {
		want := fmt.Sprintf("%d, to shrink from %d to %d", less, len(was.Members), size)
		return Shrink{}, &lab.Failure{What: "members to remove", Want: want, Got: fmt.Sprint(len(leave), leave)}
	}
	if len(without(was.Members.Names(), leave...)) != size {
		return Shrink{}, &lab.Failure{What: "members to remove", Want: "each once, of " + was.Members.String(), Got: fmt.Sprint(leave)}
	}
	was.SortForChange(leave)

	heir := was.FindHeir(leave...)
	if heir == "" {
		return Shrink{}, lab.Failf("none of the remaining members answers")
	}
	only, err := p.CheckOnlyCopies(was, leave, heir, force)
	return Shrink{Was: was, Leave: leave, Heir: heir, Only: only}, err
}

// leavingLimit is how long the data of a running member is compared that leaves the cluster. It may
// leave because it is slow, so it is not waited for as long as for others.
const leavingLimit = 10 * time.Second

// CheckOnlyCopies refuses to give up members that have changes which the one that stays never had, unless force
// is set. It returns what is known of them. If nothing can be known, as with a member that was down for
// long, the operation continues, because the data stays on its host.
func (p *Planner) CheckOnlyCopies(was state.Cluster, leaving []string, staying string, force bool) ([]state.OnlyCopy, error) {
	running := p.Records.Named(was.Members.Up()...).Named(append([]string{staying}, leaving...)...)
	if len(running) > 1 {
		_, _ = p.RequireHashes(running.Names(), leavingLimit) // without hashes, their files are compared
	}
	only, err := p.findOnlyCopies(leaving, staying)
	if err != nil {
		return nil, err
	}
	for _, o := range only {
		if o.Any() && !force {
			return nil, lab.Failf("the members have different histories. %s. If you can do without that, `force` continues, and the old "+
				"data of %s stays on its host. %s", o, o.Member, adviseKeeping(o.Member))
		}
		p.note(o.Member, "%s", o)
	}
	for _, r := range p.Records.Named(leaving...) {
		if r.Unread != nil && !r.Unread.Answered {
			p.note(r.Name, "it can't be fenced. Once it has left the cluster, wipe its disk before you turn it on again")
		}
	}
	return only, nil
}

// findOnlyCopies leaves out the members of which it is known that they have nothing alone, and those whose host is gone.
func (p *Planner) findOnlyCopies(leaving []string, staying string) (only []state.OnlyCopy, err error) {
	for _, r := range p.Records.Named(leaving...) {
		d, err := p.RequireDifference(r, staying)
		switch {
		case err != nil:
			return nil, err
		case r.Unread != nil && !r.Unread.Answered:
			p.note(r.Name, "the host can't be reached, so its data can't be inspected: %s", r.Unread.Why)
		case d.Has.Any() || d.Has.Unknown != "":
			only = append(only, state.OnlyCopy{Member: r.Name, OnlyCopy: d.Has, Lacks: d.Lacks})
		}
	}
	for i, o := range only {
		if o.Any() {
			if only[i].NoUndo, err = p.ExplainNoUndo([]string{o.Member}, false); err != nil {
				return nil, err
			}
		}
	}
	return only, nil
}

// adviseKeeping says how to continue with the data of a member instead of that of the others.
func adviseKeeping(name string) lab.Message {
	return lab.Messagef("To continue with the data of %s instead, stop the other members, and use `%s` with `member: %[1]s`",
		name, lab.StepCommand("recover-quorum"))
}
