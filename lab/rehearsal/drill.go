package rehearsal

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/readdress"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/steps/action"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

// newRehearsal is a drill that performs an operation under load.
func newRehearsal(k operation.Kind, act *action.Operation, spec lab.Spec) *lab.Drill {
	d := &lab.Drill{APIVersion: lab.APIVersion, Kind: lab.Kind, Name: "rehearse-" + k.Name, Title: k.Doc + ", on a copy", File: "rehearsal", Cluster: spec, Load: &lab.LoadSpec{},
		Steps: []lab.Step{{Kind: "do", Name: k.Name, Line: 1, Args: act}},
		End:   lab.End{Skip: "the operation may change the number of members"}}
	drill.Defaults(d.Load)
	d.Load.Clients = 2
	d.Load.EtcdTimeoutFor = lab.OnlyProbes
	return d
}

// renumberFirst gives the same hosts of a copy new addresses that have them in the original. Before a move, all
// hosts get them.
func (c *Copy) renumberFirst(d *lab.Drill, moved []address.Change) {
	var names []string
	for _, change := range moved {
		names = append(names, c.names.translate(change.Node))
	}
	f := &fault.Renumber{Member: lab.Selector{Text: cmp.Or(strings.Join(names, ", "), "all")}}
	d.Cluster.Leased, d.Steps[0].Line = true, 2
	d.Steps = slices.Insert(d.Steps, 0, lab.Step{Kind: "break", Name: "renumber", As: "moved", Line: 1, Args: f})
}

// matchRolesFirst gives the copy the leader of the original, and stops the members that are down there.
func (c *Copy) matchRolesFirst(d *lab.Drill) {
	var first []lab.Step
	if leader, leads := lab.FindLeader(c.look); leads && len(c.voters) > 1 {
		move := &action.MoveLeader{To: lab.Selector{Text: c.names.translate(leader.Name)}}
		first = append(first, lab.Step{Kind: "do", Name: "move-leader", Why: "it leads the original", Args: move})
	}
	for _, s := range c.look {
		if !s.Up && slices.Contains(c.voters, s.Name) {
			stop := &action.Stop{Member: lab.Selector{Text: c.names.translate(s.Name)}}
			first = append(first, lab.Step{Kind: "do", Name: "stop", Why: "it is down in the original", Args: stop})
		}
	}
	d.Steps = append(first, d.Steps...)
	for i := range d.Steps {
		d.Steps[i].Line = i + 1
	}
}

// defragSameMembers is needed because a restored database has less free space, so the copy would skip members.
func defragSameMembers(op, onOriginal operation.Operation) {
	defrag, isDefrag := op.(*members.DefragAll)
	planned, isPlanned := onOriginal.(*members.DefragAll)
	if isDefrag && isPlanned {
		defrag.Member = lab.Selector{Text: strings.Join(planned.Decided.Order, ", ")}
		defrag.Gain = 0
	}
}

// DrillOfCopy is the drill that performs a change on a copy. It follows the plan on the original, if the change has one.
func DrillOfCopy(ctx context.Context, c *Copy, k operation.Kind, change *operation.Change) (*lab.Drill, error) {
	op := change.New()
	if r, isBackup := op.(*restore.BackupRestore); isBackup { // The copy must keep its own certificates and addresses.
		k, op = restoreOnlyData(r, r.On)
	}
	act := action.NewOperation(k)
	act.Operation, act.BreakQuorum = op, change.BreakQuorum
	if planned := len(change.Steps()); planned > 0 {
		act.IfIdle = fmt.Errorf("there is nothing to do on the copy, but the plan for the original has %s", lab.Counted(planned, "step"))
		defragSameMembers(op, change.Decided())
	}
	for _, f := range drill.Fields(op) {
		value := ""
		switch {
		case f.Key == "store" && f.Empty():
			value = c.Store
		case f.Key == "direct" && !c.From.Spec.Target().CanKeepPrograms: // as the operation decides there
			value = "true"
		case len(c.names) > 0 && (f.Type == "selector" || f.Type == "list"):
			value = c.names.translate(f.String())
		}
		if value != "" {
			if err := f.Set(value); err != nil {
				return nil, err
			}
		}
	}
	d := newRehearsal(k, act, c.Spec)
	if _, restores := op.(*restore.Restore); restores { // All writes of the load are newer than the snapshot.
		d.Expect = []lab.Expect{{Text: "undone >= 0", Term: "undone", Op: ">="}}
	}
	if r, moves := op.(*readdress.Readdress); moves {
		r.Addresses = nil // the copy must not know the original
		c.renumberFirst(d, address.FindMoved(ctx, c.From))
	} else {
		c.matchRolesFirst(d)
	}
	return d, nil
}

// DrillOfBackup is the drill that restores the data of a backup on so many members. etcd is their release.
func DrillOfBackup(r *restore.BackupRestore, members int, etcd string) *lab.Drill {
	var spec lab.Spec
	drill.Defaults(&spec)
	spec.Members, spec.Etcd, spec.Quota = members, etcd, 8<<30
	k, op := restoreOnlyData(r, nil)
	act := action.NewOperation(k)
	act.Operation = op
	d := newRehearsal(k, act, spec)
	d.Load = nil
	return d
}

func restoreOnlyData(r *restore.BackupRestore, hosts []string) (operation.Kind, operation.Operation) {
	return operation.Kind{Name: "restore", Doc: "Restore the data of a backup"}, &restore.Restore{
		File: r.Backup, Store: r.Store, Identity: r.Identity, Hosts: hosts, User: r.Login, PasswordFile: r.LoginFile,
		Force: true, Foreign: true, Discard: true,
	}
}
