package move

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// A switch by snapshot first freezes the members: it restarts them on a socket that no
// client knows. Once no revision changes any more, it saves a snapshot. The rest is a
// Restore, which fences the old members and continues at the same revision.

// freeze has what the steps of a switch by snapshot share.
type freeze struct {
	was     state.Cluster
	sources []*lab.Node
	source  *lab.Node        // the one that the snapshot is saved from
	restore *restore.Restore // its Content is read after the snapshot is saved
}

// newRestore makes the restore that is part of a switch by snapshot. It returns nil for
// other switches.
func (s *Switch) newRestore() *restore.Restore {
	if s.Method != bySnapshot || s.Decided.Source == "" {
		return nil
	}
	return restore.AfterFreeze(s.To, s.Decided.Source, s.Decided.Restore)
}

// decideFreeze plans what only a switch by snapshot has.
func (s *Switch) decideFreeze(ctx context.Context, e *lab.Env, reader *survey.Reader, plan *SwitchPlan) error {
	if len(plan.Join) < len(s.To) {
		return lab.Failf("one of %s is currently a member. A switch by snapshot needs other hosts, or it could not be rolled back", strings.Join(s.To, ", "))
	}
	if err := state.CheckClientTrust(ctx, e, plan.Join); err != nil {
		return err
	}
	if err := state.VerifyEqualData(ctx, e, plan.Was.Members); err != nil {
		return err
	}
	sources, err := control.FindNodes(e.Cluster, plan.Was.Members.Names())
	if err != nil {
		return err
	}
	for _, s := range e.Look(ctx) {
		if release, err := versions.Parse(s.Version); err == nil && slices.Compare(release[:], []int{3, 5, 13}) < 0 {
			return lab.Failf("%s has etcd %s, which can't listen on only a Unix socket. Use method stretch, or upgrade to 3.5.13 or later first", s.Name, s.Version)
		}
	}
	for _, m := range sources {
		if e.Spec.IsAdopted() && !path.IsAbs(frozenSocket(m)) {
			return lab.Failf("the path of a socket in %s on %s would be longer than %d bytes. Use method stretch", m.Host.Dir(), m.Name, maxSocketPath)
		}
	}
	if v2 := survey.FindV2Servers(ctx, sources); len(v2) > 0 {
		return lab.Failf("enable-v2 is set on %s, and a snapshot has no v2 keys. Use method stretch", control.JoinNames(v2))
	}
	plan.Source = cmp.Or(plan.Was.FindHeir(plan.Was.Leader), plan.Was.Leader) // the leader has more to do
	source, err := e.Node(plan.Source)
	if err != nil {
		return err
	}
	if err := checkLogin(ctx, e, source); err != nil {
		return err
	}

	r := &restore.Restore{Hosts: s.To}
	if err := r.ChooseTargets(ctx, e, reader); err != nil {
		return err
	}
	look := e.Look(ctx)
	known, err := restore.FindKnownClusters(ctx, e, reader.Records, r.Decided.Nodes, look)
	if err != nil {
		return err
	}
	if err := r.ChooseIdentities(e, known); err != nil {
		return err
	}
	if r.Decided.Highest = known.Highest; s.Bump {
		r.Decided.Bump, r.Decided.Prepared = restore.RevisionLeap, true
	}
	for _, st := range look {
		r.Decided.Size = max(r.Decided.Size, st.DBSize)
	}
	if err := r.CheckNeeds(ctx, e, reader, "", source.Name); err != nil {
		return err
	}
	plan.Restore = r.Decided
	return nil
}

// checkLogin refuses a cluster with authentication, unless etcdrill has a password for it.
// Connections to the socket have no certificate, and so no user with the right to save a
// snapshot.
func checkLogin(ctx context.Context, e *lab.Env, m *lab.Node) error {
	if login, err := etcd.ReadLogin(e.Cluster); err != nil || login != nil {
		return err
	}
	cli, err := etcd.Local(e.Cluster, m)
	if err != nil {
		return err
	}
	defer cli.Close()
	r, err := cli.AuthStatus(ctx)
	if err == nil && r.Enabled {
		err = lab.Failf("authentication is enabled, and a switch by snapshot can't log in with a certificate. Run `etcdctl auth disable` first, or use method stretch")
	}
	return err
}

// openConfig is the path of a member's normal configuration while it is frozen.
func (f *freeze) openConfig(m *lab.Node) string {
	return m.Etcd.Config + ".open-" + f.restore.Decided.Token
}

// snapshotPath and contentPath are the paths of the snapshot, and of its Content, on the
// host of the source.
func (f *freeze) snapshotPath() string { return path.Join(f.source.Host.Dir(), f.restore.File) }

func (f *freeze) contentPath() string { return f.snapshotPath() + ".json" }

// freezeSteps are the steps of a switch by snapshot.
func (s *Switch) freezeSteps(e *lab.Env) ([]operation.Step, error) {
	d := s.Decided
	r := s.newRestore()
	if r == nil {
		return nil, nil
	}
	f := &freeze{was: d.Was, restore: r}
	var err error
	if f.sources, err = control.FindNodes(e.Cluster, d.Was.Members.Names()); err != nil {
		return nil, err
	}
	if f.source, err = e.Node(d.Source); err != nil {
		return nil, err
	}
	rest, err := r.Steps(e)
	if err != nil {
		return nil, err
	}
	here := control.JoinNames(f.sources)
	e.ExpectData(d.Restore.Size)
	limit := time.Minute + s.Still
	steps := []operation.Step{{
		Name:       "close " + here + " to clients",
		Acts:       []lab.Act{lab.ActOn(lab.VerbRestart, f.sources...)},
		Interrupts: true,
		Restarts:   f.sources,
		Limit:      limit,
		Before:     func(ctx context.Context, e *lab.Env) error { return r.VerifyStage(ctx, e, restore.Untouched) },
		Edits:      f.checkFreezable,
		Do:         f.freezeMembers,
		Verify: func(ctx context.Context, e *lab.Env) error {
			c, err := f.waitForStandstill(ctx, e, s.Still)
			if err == nil {
				e.Note("", "no client can connect. All members have been at revision %d for %s (hash %08x)", c.Revision, s.Still, c.Hash)
			}
			return err
		},
		Undo: f.unfreezeMembers,
	}, {
		Name:  "save a snapshot of " + f.source.Name,
		Limit: limit,
		Before: func(ctx context.Context, e *lab.Env) error {
			_, err := f.waitForStandstill(ctx, e, 0)
			return err
		},
		Do: f.saveSnapshot,
		Verify: func(ctx context.Context, e *lab.Env) error {
			if err := f.readContent(ctx); err != nil {
				return err
			}
			return f.verifyUnmoved(ctx, e)
		},
		Undo: func(ctx context.Context, e *lab.Env) error {
			_, err := e.Run(ctx, f.source.Host, lab.Cmd{Argv: []string{"rm", "-f", "--", f.snapshotPath(), f.contentPath()}})
			return err
		},
	}}
	err = errors.Join(
		operation.Extend(rest, r.StopStep(e), operation.Step{Before: f.verifyUnmoved, Verify: f.verifyUnmoved}),
		operation.Extend(rest, control.CleanUp, operation.Step{Do: f.clearFrozen, Verify: f.reportOutage}))
	for _, step := range rest {
		if step.Name != control.CleanUp { // it deletes the file
			step.Before, step.Do, step.Verify = operation.Chain(f.loadContent, step.Before), operation.Chain(f.loadContent, step.Do), operation.Chain(f.loadContent, step.Verify)
			if step.Undo != nil { // another process may undo the step
				step.Undo = operation.Chain(f.loadContent, step.Undo)
			}
		}
		steps = append(steps, step)
	}
	return steps, err
}

// loadContent reads the Content of the snapshot, unless that was done before.
func (f *freeze) loadContent(ctx context.Context, _ *lab.Env) error {
	if f.restore.Decided.SHA256 != "" {
		return nil
	}
	return f.readContent(ctx)
}

// readContent reads the file that saveSnapshot has written beside the snapshot.
func (f *freeze) readContent(ctx context.Context) error {
	data, err := lab.ReadFile(ctx, f.source.Host, f.contentPath())
	if err != nil {
		return err
	}
	var c restore.Content
	if err := json.Unmarshal(data, &c); err != nil || c.SHA256 == "" || c.Revision == 0 {
		return fmt.Errorf("%s: %s: expected the snapshot status as JSON: %.200q", f.source.Name, f.contentPath(), data)
	}
	f.restore.Decided.Content = c
	f.restore.Decided.Highest = max(f.restore.Decided.Highest, c.Revision)
	return nil
}

// freezeMembers restarts the members on a socket that no client knows. Their normal
// configuration is kept in a file beside it.
func (f *freeze) freezeMembers(ctx context.Context, e *lab.Env) error {
	err := lab.Each(f.sources, func(_ int, m *lab.Node) error {
		if err := control.KeepConfig(ctx, e, m, f.openConfig(m)); err != nil {
			return err
		}
		e.Note(m.Name, "set listen-client-urls to unix://%s", frozenSocket(m))
		return settings.Reconfigure(ctx, m, func(s *settings.Settings) { closeToClients(m, s) })
	})
	if err != nil {
		return err
	}
	if err := control.Stop(ctx, e, f.sources); err != nil {
		return err
	}
	return control.Start(ctx, e, f.sources)
}

func closeToClients(m *lab.Node, s *settings.Settings) {
	s.Set("listen-client-urls", "unix://"+frozenSocket(m))
	s.Delete("listen-client-http-urls")
	s.Delete("client-transport-security") // of no use on a socket
}

// checkFreezable refuses members whose owner's files can't be changed. The changes end with the operation, so the plan lists none.
func (f *freeze) checkFreezable(ctx context.Context, _ *lab.Env) ([]string, error) {
	return nil, lab.Each(f.sources, func(_ int, m *lab.Node) error {
		s := settings.Found(m)
		closeToClients(m, &s)
		_, err := settings.Preview(ctx, m, s, false)
		return err
	})
}

// unfreezeMembers is the undo of freezeMembers.
func (f *freeze) unfreezeMembers(ctx context.Context, e *lab.Env) error {
	closed := make([]bool, len(f.sources))
	err := lab.Each(f.sources, func(i int, m *lab.Node) (err error) {
		closed[i], err = etcd.Exists(ctx, m, f.openConfig(m))
		return err
	})
	if err != nil {
		return err
	}
	for i, m := range f.sources {
		if !closed[i] {
			continue
		}
		if err := control.Stop(ctx, e, []*lab.Node{m}); err != nil {
			return err
		}
		if err := control.RunAll(ctx, e, m, [][]string{control.MoveIfThere(f.openConfig(m), m.Etcd.Config).Argv, {"rm", "-f", "--", frozenSocket(m)}}); err != nil {
			return err
		}
	}
	if err := control.Start(ctx, e, f.sources); err != nil {
		return err
	}
	if err := control.WaitReady(ctx, e, f.sources); err != nil {
		return err
	}
	return f.was.CheckMembers(ctx, e, f.was.Members)
}

// saveSnapshot saves the snapshot and its Content. It starts again if a revision changed
// meanwhile, for example because a lease expired.
func (f *freeze) saveSnapshot(ctx context.Context, e *lab.Env) error {
	m := f.source
	return lab.Until(ctx, "a snapshot at the last revision", func(ctx context.Context) error {
		if err := control.RunAll(ctx, e, m, [][]string{{"rm", "-f", "--", f.snapshotPath(), f.snapshotPath() + ".part", f.contentPath()}}); err != nil {
			return err
		}
		if _, err := etcd.RunTool(ctx, e, m, frozenCtl(e, m, "snapshot", "save", f.snapshotPath(), etcd.TimeLeft(ctx))); err != nil {
			return err
		}
		c, err := restore.ReadRemoteContent(ctx, e, m, f.snapshotPath())
		if err != nil {
			return err
		}
		now, err := f.waitForStandstill(ctx, e, 0)
		if err != nil {
			return err
		}
		if now.Revision != c.Revision {
			return &lab.Failure{What: "revision of the snapshot", Want: fmt.Sprintf("%d, as the members have", now.Revision), Got: fmt.Sprint(c.Revision)}
		}
		c.Hash, c.Compacted = now.Hash, now.Compacted
		note, err := json.Marshal(c)
		if err != nil {
			return err
		}
		e.Note(m.Name, "snapshot: %s, revision %d, hash %08x, as on all members", lab.Counted(int(c.Keys), "key"), c.Revision, c.Hash)
		return lab.WriteFile(ctx, m.Host, f.contentPath(), 0o600, note)
	})
}

// clearFrozen deletes the temporary files of the switch, and moves the configuration of
// the old members to their old data.
func (f *freeze) clearFrozen(ctx context.Context, e *lab.Env) error {
	err := lab.Each(f.sources, func(_ int, m *lab.Node) error {
		to := path.Join(control.DirsOf(m, f.restore.Decided.Token).Before, "etcd.yaml")
		return control.RunAll(ctx, e, m, [][]string{control.MoveIfThere(f.openConfig(m), to).Argv, {"rm", "-f", "--", frozenSocket(m)}})
	})
	_, serr := e.Run(ctx, f.source.Host, lab.Cmd{Argv: []string{"rm", "-f", "--", f.snapshotPath(), f.contentPath()}})
	return errors.Join(err, serr)
}

// reportOutage notes the length of the outage, and of each step in it. It reads the
// journal, because another process may have done a part.
func (f *freeze) reportOutage(_ context.Context, e *lab.Env) error {
	s, err := operation.Unfinished(e.Cluster)
	if err != nil || s == nil {
		return err
	}
	total := 0.0
	for _, took := range s.Times() {
		total += took.Seconds
	}
	e.Note("", "the cluster accepted no writes for %.1f s:", total)
	for _, took := range s.Times() {
		e.Note("", "%6.1f s  %s", took.Seconds, took.Step)
	}
	return nil
}
