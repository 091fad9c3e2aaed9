package restore

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// stage is the progress of a restore, as the data directories show it.
type stage int

const (
	Untouched stage = iota // the old data is in place
	restoring              // the old data is in place, perhaps with a part of the new data beside it
	swapping               // the old or the new data is in place, the other beside it
	swapped                // the new data is in place, the old data beside it
	// undone is Untouched, but a stopped member that had no data may have made some in a last start. No rollback starts it.
	undone
)

// hostCheck reads the host of the node that it is given.
type hostCheck = func(context.Context, *lab.Node) error

func (r *Restore) verifyAt(s stage, more ...hostCheck) func(context.Context, *lab.Env) error {
	return func(ctx context.Context, e *lab.Env) error { return r.VerifyStage(ctx, e, s, more...) }
}

// VerifyStage compares the identities in the directories with the plan. It checks all
// hosts: on the others a new member may have been started meanwhile. More checks share its call to each host.
func (r *Restore) VerifyStage(ctx context.Context, e *lab.Env, s stage, more ...hostCheck) error {
	checks := append([]hostCheck{r.newStageCheck(s)}, more...)
	return lab.Each(r.selectNodes(e, func(p state.Node) bool { return !p.Away }), func(_ int, m *lab.Node) error {
		return survey.ReadTogether(ctx, m, checks...)
	})
}

func (r *Restore) newStageCheck(s stage) hostCheck {
	return func(ctx context.Context, m *lab.Node) error {
		p, d := r.nodeState(m), control.DirsOf(m, r.Decided.Token)
		is, err := datadir.StoredIdentities(ctx, m, d.Data, d.Fresh, d.Before)
		if err != nil {
			return err
		}
		data, fresh, before := is[0], is[1], is[2]
		ok := false
		switch s {
		case Untouched, undone:
			ok = data == p.Old && !fresh.HasData() && !before.HasData()
		case restoring:
			ok = data == p.Old && !before.HasData() // the data beside it may be incomplete
		case swapping:
			ok = data == p.Old && fresh == p.New && !before.HasData() || !data.HasData() && fresh == p.New && before == p.Old || data == p.New && !fresh.HasData() && before == p.Old
		case swapped:
			ok = data == p.New && !fresh.HasData() && before == p.Old
		}
		if !p.Target && !p.Old.HasData() {
			ok = !data.HasData() && !fresh.HasData() && !before.HasData()
		}
		if ok {
			return nil
		}
		hasMadeOwn := !p.Old.HasData() && data != p.New
		isTidy := !fresh.HasData() && !before.HasData()
		if s == undone && hasMadeOwn && isTidy {
			return control.VerifyStopped(ctx, []*lab.Node{m})
		}
		want := [...]string{
			Untouched: p.Old.String(),
			undone:    p.Old.String(),
			restoring: p.Old.String(),
			swapping:  p.Old.String() + ", or " + p.New.String() + " and the old one kept",
			swapped:   p.New.String() + ", kept: " + p.Old.String(),
		}[s]
		return &lab.Failure{What: "data directory of " + m.Name, Want: want, Got: fmt.Sprintf("%s, restored beside it: %s, kept: %s", data.String(), fresh.String(), before.String())}
	}
}

// swapScript only renames, so that the directories always show how far it is.
//
//	$1 the data directory  $2 that of the restored data  $3 that for the old data  $4 whether the host gets restored data
//
//go:embed swap.sh
var swapScript string

// hasOldDataTwice is an exit code of that script.
const hasOldDataTwice = 44

func (r *Restore) swapData(ctx context.Context, e *lab.Env, all []*lab.Node) error {
	return lab.Each(all, func(_ int, m *lab.Node) error {
		p, d := r.nodeState(m), control.DirsOf(m, r.Decided.Token)
		if err := datadir.ParkWAL(ctx, e, m, d.Fresh); err != nil {
			return err
		}
		_, err := e.Run(ctx, m.Host, hostfs.ReadAndChange(swapScript, d.Data, d.Fresh, d.Before, strconv.FormatBool(p.Target)))
		if exit, hasRun := errors.AsType[*lab.ExitError](err); hasRun && exit.Code == hasOldDataTwice {
			return bothExist(m, d)
		}
		if err != nil {
			return err
		}
		return datadir.UnparkWAL(ctx, e, m)
	})
}

// swapDataBack undoes swapData, also a part of it.
func (r *Restore) swapDataBack(ctx context.Context, e *lab.Env, all []*lab.Node) error {
	return lab.Each(all, func(_ int, m *lab.Node) error {
		p, d := r.nodeState(m), control.DirsOf(m, r.Decided.Token)
		if err := datadir.ParkWAL(ctx, e, m, d.Fresh); err != nil {
			return err
		}
		is, err := control.PathsExist(ctx, m, path.Join(d.Data, control.MemberFolder), path.Join(d.Fresh, control.MemberFolder), path.Join(d.Before, control.MemberFolder), d.Before+"/.")
		if err != nil {
			return err
		}
		data, fresh, before, aside := is[0], is[1], is[2], is[3]
		if !aside {
			return datadir.UnparkWAL(ctx, e, m) // nothing else to undo
		}
		var argvs [][]string
		if p.Target && !fresh && data {
			argvs, data = append(argvs, []string{"mkdir", "-p", "-m", "0700", d.Fresh}, moveCommand(d.Data, d.Fresh)), false
		}
		if before {
			if data {
				return bothExist(m, d)
			}
			argvs = append(argvs, moveCommand(d.Before, d.Data))
		}
		if err := control.RunAll(ctx, e, m, append(argvs, []string{"rmdir", "--", d.Before}, []string{"sync", d.Data})); err != nil {
			return err
		}
		if err := datadir.UnparkWAL(ctx, e, m); err != nil {
			return err
		}
		now, err := datadir.StoredIdentities(ctx, m, d.Data)
		if err == nil && now[0] != p.Old {
			err = &lab.Failure{What: "data directory of " + m.Name + " after the rollback", Want: p.Old.String(), Got: now[0].String()}
		}
		return err
	})
}

func moveCommand(from, to string) []string {
	return hostfs.Move(path.Join(from, control.MemberFolder), path.Join(to, control.MemberFolder)).Argv
}

func bothExist(m *lab.Node, d control.Dirs) error {
	return lab.Failf("%s has data in %s/member and in %s/member, expected one of them", m.Name, d.Data, d.Before)
}
