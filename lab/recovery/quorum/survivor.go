package quorum

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// SurvivorPart is the name of SaveSurvivor in journals.
const SurvivorPart = "save-survivor"

// SaveSurvivor saves a snapshot of the member whose data loses nothing that another one has
// committed, for a cluster without quorum.
//
// It reads the files, because a snapshot that the member serves (FE31) lacks what it doesn't know to be committed.
// The member may run meanwhile, see datadir.SaveSurvivor. The restore that follows is refused if any log has got a write since.
type SaveSurvivor struct {
	Member lab.Selector // the survivor is the best of these (default: of all)

	Decided plan.Survivor `yaml:"-" json:",omitzero"`

	restore  *restore.Restore // of the snapshot; it is not decided yet, but knows its nodes
	surveyed *survey.Reader   // on which the plan rests; nil after a resume
}

// Decide has nothing to do, because RecoverQuorum has decided.
func (*SaveSurvivor) Decide(context.Context, *lab.Env, *survey.Reader) error { return nil }

func (s *SaveSurvivor) Steps(e *lab.Env) ([]operation.Step, error) {
	d := s.Decided
	m, err := e.Node(d.Survivor)
	if err != nil {
		return nil, err
	}
	next, err := control.FindNodes(e.Cluster, d.Next)
	if err != nil {
		return nil, err
	}
	limit := 10 * time.Minute
	save := operation.Step{
		Name:      "save the data of " + m.Name,
		Details:   slices.Concat(d.Found, d.Tail),
		GivesUp:   d.DescribeLoss(),
		NoUndo:    d.NoUndo,
		Limit:     limit,
		Acts:      []lab.Act{lab.ActOn(lab.VerbSave, m)},
		IsScratch: true,
		Before: func(ctx context.Context, e *lab.Env) error {
			is, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
			if err == nil && is[0] != d.Old {
				err = &lab.Failure{What: "data directory of " + m.Name, Want: d.Old.String(), Got: is[0].String()}
			}
			return err
		},
		Do: func(ctx context.Context, e *lab.Env) error {
			reader := cmp.Or(s.surveyed, survey.New(e)) // No step has changed the cluster yet.
			log := reader.Records.Find(m.Name).Log
			var both errgroup.Group
			both.Go(func() error { return s.save(ctx, e, m, log, next, limit) })
			if d.BeginsBackup {
				both.Go(func() error { return backup.BeginLate(ctx, e, reader, "recover-quorum", m, s.path(m)) })
			}
			return both.Wait()
		},
		Verify: func(ctx context.Context, e *lab.Env) error {
			saved, err := datadir.Summarize(ctx, e, m, s.path(m))
			if err != nil {
				return err
			}
			if s.restore != nil {
				s.restore.UseSaved(saved)
			}
			e.NoteRoutine(m.Name, "saved %s at revision %d in %s", lab.Counted(int(saved.Count), "key"), saved.Database.Revision, d.File)
			return nil
		},
		Undo: func(ctx context.Context, e *lab.Env) error {
			return lab.Each(append(next, m), func(_ int, m *lab.Node) error { return datadir.RemoveSurvivor(ctx, e, m, s.path(m)) })
		},
	}
	if !d.Stop {
		return []operation.Step{save}, nil
	}
	node := []*lab.Node{m}
	stop := func(ctx context.Context, e *lab.Env) error { return control.Stop(ctx, e, node) }
	start := func(ctx context.Context, e *lab.Env) error { return control.Start(ctx, e, node) }
	return []operation.Step{
		{Name: "stop " + m.Name, Do: stop, Undo: start, Verify: func(ctx context.Context, _ *lab.Env) error { return control.VerifyStopped(ctx, node) }},
		save,
		{Name: "start " + m.Name + " again", Restarts: node, Do: start, Undo: stop},
	}, nil
}

func (s *SaveSurvivor) path(m *lab.Node) string { return path.Join(m.Host.Dir(), s.Decided.File) }

// save makes the snapshot on the host of the survivor: from its own data, or else from that of the next member.
func (s *SaveSurvivor) save(ctx context.Context, e *lab.Env, m *lab.Node, log datadir.Log, next []*lab.Node, limit time.Duration) error {
	err := datadir.SaveSurveyed(ctx, e, m, log, s.path(m), limit)
	for _, other := range next {
		if !errors.Is(err, datadir.ErrDoesNotStart) {
			break
		}
		e.Note("", "%s. Trying %s", err, other.Name)
		if err = datadir.SaveSurvivor(ctx, e, other, s.path(other), limit); err != nil {
			continue
		}
		err = errors.Join(datadir.Relay(ctx, other, m, s.path), datadir.RemoveSurvivor(ctx, e, other, s.path(other)))
	}
	if errors.Is(err, datadir.ErrDoesNotStart) {
		err = lab.Errorf("%w. `%s` with `member` tries another member, and `etcdrill salvage` makes a snapshot from a copy of the files",
			err, lab.StepCommand("recover-quorum"))
	}
	return err
}
