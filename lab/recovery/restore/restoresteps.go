package restore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

func (r *Restore) Steps(e *lab.Env) ([]operation.Step, error) {
	d := r.Decided
	if len(d.Nodes) != len(e.Nodes) {
		return nil, fmt.Errorf("the restore was planned for %d hosts, but there are now %d", len(d.Nodes), len(e.Nodes))
	}
	for i, p := range d.Nodes {
		if p.Name != e.Nodes[i].Name {
			return nil, fmt.Errorf("the restore was planned for host %s, but %s is now in its place", p.Name, e.Nodes[i].Name)
		}
	}
	all, targets := r.affectedNodes(e), r.targets(e)
	ran := r.selectNodes(e, func(p state.Node) bool { return p.Ran })
	e.ExpectData(d.Size) // the limits of the steps grow with it
	here := control.JoinNames(targets)
	stopped := func(ctx context.Context, _ *lab.Env) error { return control.VerifyStopped(ctx, all) }
	stop := operation.Step{
		Name:       r.StopStep(e),
		Details:    d.Changes,
		Advice:     []lab.Message{r.referToDiff()},
		Stops:      ran,
		Acts:       []lab.Act{lab.ActOn(lab.VerbStop, all...)},
		Interrupts: true,
		Before:     operation.Together(r.verifyStillDown, r.verifyAt(Untouched)),
		Do:         func(ctx context.Context, e *lab.Env) error { return control.StopIfAllAnswer(ctx, e, all) },
		Verify:     stopped,
		Undo:       func(ctx context.Context, e *lab.Env) error { return r.startOldMembers(ctx, e, ran) },
	}
	stop.Restarts = r.selectNodes(e, func(p state.Node) bool { return p.Ran && p.Old.HasData() })
	upload := operation.Step{
		Name:      r.copyStep(e),
		IsScratch: !d.CopyFirst, // Otherwise it is the first, and tells other machines of the restore.
		// It touches no data. A later step verifies the copies, because it may begin much later.
		Do: func(ctx context.Context, e *lab.Env) error { return r.uploadSnapshot(ctx, e, targets) },
		Undo: func(ctx context.Context, e *lab.Env) error {
			return errors.Join(os.RemoveAll(r.preparedPath(e)), control.RemovePaths(ctx, e, targets, r.uploadPath, r.indexPath))
		},
	}
	first, second := stop, upload
	if d.CopyFirst {
		first, second = upload, stop
	}
	// Each of these steps verifies first where the one before has left the directories.
	steps := []operation.Step{
		first, second,
		{
			Name:     "restore the snapshot on " + here + ", beside the old data",
			Identity: "restore " + r.given + " on " + here,
			Details:  d.Remarks,
			Before:   operation.Together(stopped, r.verifyUploads),
			Do:       operation.ForEach(targets, r.restoreData),
			Verify:   func(ctx context.Context, e *lab.Env) error { return r.verifyRestoredData(ctx, e, targets) },
			Undo: func(ctx context.Context, e *lab.Env) error {
				return lab.Each(targets, func(_ int, m *lab.Node) error { return control.ClearRestored(ctx, e, m, control.DirsOf(m, d.Token)) })
			},
		},
		{
			Name:    "replace the data of " + control.JoinNames(all) + " (the old data is kept)",
			Acts:    []lab.Act{lab.ActOn(lab.VerbSetAside, all...), lab.ActOn(lab.VerbRestore, targets...)},
			GivesUp: r.describeLoss(),
			NoUndo:  r.noUndo,
			Before:  operation.Chain(stopped, r.verifyAt(swapping, r.verifyNoNewWrites)),
			Do:      operation.Chain(r.beginReplacement, operation.ForEach(all, r.swapData)),
			// From here on, a host that boots starts the restored cluster.
			UndoGivesUp: r.findUndoLoss,
			Undo:        operation.Chain(r.stopNewMembers, operation.ForEach(all, r.swapDataBack), r.withdrawReplacement),
		},
		{
			Name:   r.configureStep(e),
			Before: operation.Together(stopped, r.verifyAt(swapped)),
			Edits:  r.previewSettings,
			Do:     operation.ForEach(all, r.writeConfig),
			Undo:   operation.ForEach(all, r.restoreConfig),
		},
		{
			Name:   r.startStep(e),
			Acts:   []lab.Act{lab.ActOn(lab.VerbStart, targets...), lab.NewAct(lab.VerbAwait)},
			Before: r.verifyAt(swapped),
			Do: func(ctx context.Context, e *lab.Env) error {
				if err := r.changeLogin(e); err != nil {
					return err
				}
				return errors.Join(control.Start(ctx, e, targets), controlplane.ConnectServers(ctx, e, targets))
			},
			Verify: func(ctx context.Context, e *lab.Env) error {
				if err := r.verifyNewCluster(ctx, e, targets); err != nil {
					return err
				}
				e.EndReplacement(d.Token)
				return nil
			},
			Undo: func(ctx context.Context, e *lab.Env) error {
				e.BeginReplacement(d.Token) // The verification of a backup may fail after the one above has passed.
				if err := control.Stop(ctx, e, all); err != nil {
					return err
				}
				return errors.Join(control.VerifyStopped(ctx, targets), r.changeLoginBack(e))
			},
			NoReturn: "the new cluster may have accepted writes",
		},
	}
	for _, m := range r.learners {
		steps = append(steps, operation.Step{
			Name: "add " + m.Name + " as a learner",
			Acts: []lab.Act{lab.ActOn(lab.VerbAddLearner, m)},
			Do:   func(ctx context.Context, e *lab.Env) error { return etcd.AddMember(ctx, e, m, m.Etcd.PeerURL, true) },
		}, operation.Step{
			Name:  "start " + m.Name,
			Acts:  []lab.Act{lab.ActOn(lab.VerbStart, m)},
			Edits: func(ctx context.Context, _ *lab.Env) ([]string, error) { return etcd.PreviewJoin(ctx, m) },
			Do:    func(ctx context.Context, e *lab.Env) error { return etcd.JoinMember(ctx, e, m) },
		})
	}
	if e.Spec.Kube.ControlPlanes > 0 {
		steps = append(steps, operation.Step{
			Name:  connectControlPlanes,
			Limit: kube.RestartLimit,
			Do:    func(ctx context.Context, e *lab.Env) error { return r.connectControlPlanes(ctx, e, targets) },
		}, operation.Step{
			Name: compareKubernetes,
			Do:   func(ctx context.Context, e *lab.Env) error { return reportDrift(ctx, e, r.Repair) },
		})
	}
	if r.FinishesBackup {
		steps = append(steps, r.newBackupStep())
	}
	return append(steps, operation.Step{
		Name:    control.CleanUp,
		Outcome: r.verifyBesideKeys,
		Do: func(ctx context.Context, e *lab.Env) error {
			if r.source() != fromSwitch && !d.Exact {
				r.reportLoss(ctx, e)
			}
			err := errors.Join(os.RemoveAll(r.oldLogin(e)), control.RemovePaths(ctx, e, targets, r.uploadPath, r.indexPath))
			if r.Discard {
				err = errors.Join(err, r.discardOld(ctx, e))
			}
			return err
		},
	}), nil
}

// The names of steps that other operations extend.
func (r *Restore) StopStep(e *lab.Env) string { return "stop " + control.JoinNames(r.affectedNodes(e)) }

func (r *Restore) startStep(e *lab.Env) string { return "start " + control.JoinNames(r.targets(e)) }

func (r *Restore) copyStep(e *lab.Env) string {
	return "copy the snapshot to " + control.JoinNames(r.targets(e))
}

func (r *Restore) configureStep(e *lab.Env) string {
	return "configure " + control.JoinNames(r.affectedNodes(e))
}

// uploadSnapshot copies the snapshot to all hosts.
func (r *Restore) uploadSnapshot(ctx context.Context, e *lab.Env, targets []*lab.Node) error {
	if r.source() == fromSurvivor {
		return r.distributeSurvivor(ctx, e)
	}
	upload := func(ctx context.Context, file string, size int64) error {
		return lab.Each(targets, func(_ int, m *lab.Node) error {
			e.NoteRoutine(m.Name, "copy the snapshot (%d bytes)", size)
			return lab.UploadFile(ctx, m.Host, r.uploadPath(m), 0o600, file)
		})
	}
	if r.Decided.Prepared {
		return r.withPrepared(ctx, e, func(file string, size int64) error { return upload(ctx, file, size) })
	}
	return r.withSnapshot(ctx, e, func(file string) error {
		both, ctx := errgroup.WithContext(ctx)
		both.Go(func() error { return r.verifyPlanned(file) })
		both.Go(func() error { return upload(ctx, file, r.Decided.Size) })
		return both.Wait()
	})
}

// verifyPlanned verifies that a snapshot is still the one in the plan.
func (r *Restore) verifyPlanned(file string) error {
	sum, _, err := lab.HashFile(file)
	if err == nil && sum != r.Decided.SHA256 {
		err = &lab.Failure{What: "sha256 of " + r.File, Want: r.Decided.SHA256 + ", as in the plan", Got: sum}
	}
	return err
}

// verifyUploads verifies that the old data is in place, and that all hosts have the same snapshot. With different ones
// the new cluster would serve, but with different data (drill
// three-different-snapshots-bad).
func (r *Restore) verifyUploads(ctx context.Context, e *lab.Env) error {
	targets := r.targets(e)
	sums := make([]string, len(targets))
	err := r.VerifyStage(ctx, e, restoring, func(ctx context.Context, m *lab.Node) (err error) {
		switch i := slices.IndexFunc(targets, func(target *lab.Node) bool { return target.Name == m.Name }); {
		case i < 0:
		case r.Decided.Prepared: // etcdutl refuses it unless all its bytes match the trailer
			sums[i], err = datadir.ReadTrailer(ctx, m, r.uploadPath(m))
		default:
			sums[i], err = datadir.SumOnHost(ctx, e, m, r.uploadPath(m))
		}
		return err
	})
	if err != nil {
		return err
	}
	want := r.Decided.SHA256
	if r.Decided.Prepared { // verifyRestoredData verifies its revision
		want = sums[0]
	}
	for i, sum := range sums {
		if sum != want {
			return &lab.Failure{What: "sha256 of the snapshot on " + targets[i].Name, Want: want, Got: sum}
		}
	}
	return nil
}

// restoreArgs returns the arguments of etcdutl. --bump-revision is useless without
// --mark-compacted (FE15).
func (r *Restore) restoreArgs(e *lab.Env, m *lab.Node) []string {
	j := r.newJoin(e)
	args := []string{"snapshot", "restore", r.uploadPath(m), "--data-dir=" + control.DirsOf(m, r.Decided.Token).Fresh, "--name=" + m.MemberName(),
		"--initial-cluster=" + j.String(), "--initial-cluster-token=" + j.Token, "--initial-advertise-peer-urls=" + r.peerURL(e, m)}
	if r.Decided.Prepared {
		return args
	}
	if r.Decided.Bump > 0 {
		args = append(args, "--bump-revision="+strconv.FormatInt(r.Decided.Revision+r.Decided.Bump-r.Decided.Last, 10), "--mark-compacted")
	}
	if r.Copy {
		args = append(args, "--skip-hash-check")
	}
	return args
}

// restoreData restores the new data beside the old. After a resume it first deletes what the interrupted
// step has left, because etcdutl refuses an existing directory (FE13).
func (r *Restore) restoreData(ctx context.Context, e *lab.Env, m *lab.Node) error {
	d := control.DirsOf(m, r.Decided.Token)
	if !r.isFirstRun {
		if err := control.ClearRestored(ctx, e, m, d); err != nil {
			return err
		}
	}
	restore := etcd.ToolCmd(e.Cluster, m, "etcdutl", r.restoreArgs(e, m)...)
	return control.RunAll(ctx, e, m, [][]string{{"mkdir", "-p", "-m", "0700", d.Data}, restore.Argv, {"chmod", "-R", "go=", d.Fresh}})
}

// verifyRestoredData verifies the new data before the old is moved. It must have the
// planned revision, and be the same on all hosts.
func (r *Restore) verifyRestoredData(ctx context.Context, e *lab.Env, targets []*lab.Node) error {
	all := make([]datadir.Digest, len(targets))
	err := lab.Each(targets, func(i int, m *lab.Node) (err error) {
		all[i], err = datadir.DigestOnHost(ctx, e, m, datadir.DatabasePath(control.DirsOf(m, r.Decided.Token).Fresh))
		return err
	})
	if err != nil {
		return err
	}
	want := r.Decided.Last
	if r.Decided.Bump > 0 {
		want = r.Decided.Revision + r.Decided.Bump
	}
	for i, s := range all {
		if s.Revision != want {
			return &lab.Failure{What: "revision restored on " + targets[i].Name, Want: fmt.Sprint(want), Got: fmt.Sprint(s.Revision)}
		}
		if s != all[0] {
			return &lab.Failure{What: "database restored on " + targets[i].Name, Want: fmt.Sprintf("%+v, as on %s", all[0], targets[0].Name), Got: fmt.Sprintf("%+v", s)}
		}
	}
	return nil
}

// startOldMembers starts the members that ran before the restore.
func (r *Restore) startOldMembers(ctx context.Context, e *lab.Env, ran []*lab.Node) error {
	if err := lab.Each(r.affectedNodes(e), func(_ int, m *lab.Node) error { // delete empty directories that the restore has made
		if r.nodeState(m).Dir {
			return nil
		}
		_, err := e.Run(ctx, m.Host, lab.Cmd{Argv: []string{"sh", "-c", `if [ -d "$1" ] && [ -z "$(ls -A -- "$1")" ]; then rmdir -- "$1"; fi`, "sh", m.Etcd.DataDir}})
		return err
	}); err != nil {
		return err
	}
	if err := r.VerifyStage(ctx, e, undone); err != nil {
		return err
	}
	// One whose files were deleted while it ran could found an empty cluster.
	ran = slices.DeleteFunc(slices.Clone(ran), func(m *lab.Node) bool { return !r.nodeState(m).Old.HasData() })
	if err := control.Start(ctx, e, ran); err != nil {
		return err
	}
	if len(ran) > 0 {
		if err := controlplane.ConnectServers(ctx, e, ran); err != nil {
			return err
		}
	}
	if r.Decided.Served {
		return control.WaitReady(ctx, e, ran)
	}
	return nil
}
