package gameday

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/gate"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/salvage"
)

// Undo is the gate.Change that goes back to the state before a game day. Its cluster needs only hosts, so it works
// whatever a repair has left there.
type Undo struct {
	Record *Record
	// Read opens the cluster as it is now, which may not be possible. Reopen opens it for the restore.
	Read, Reopen func(context.Context) (*lab.Cluster, error)

	dir     string // temporary
	file    string // the snapshot
	origin  string
	content *datadir.Database
	resets  []*reset
}

// Close removes the temporary files.
func (u *Undo) Close() error { return os.RemoveAll(u.dir) }

// Plan verifies the snapshot before anything is stopped.
func (u *Undo) Plan(ctx context.Context, e *lab.Env) (gate.Plan, error) {
	if err := operation.RefuseUnfinished(e.Cluster); err != nil {
		return gate.Plan{}, err
	}
	if err := u.readHosts(ctx, e); err != nil {
		return gate.Plan{}, err
	}
	if u.file == "" {
		if err := u.makeSnapshot(ctx, e); err != nil {
			return gate.Plan{}, err
		}
	}

	steps := []string{"stop etcd on " + lab.JoinAll(u.listHosts()), "set the present data aside in " + keptRoot}
	for _, r := range u.resets {
		steps = append(steps, r.listSteps()...)
	}
	revision := u.content.Revision
	steps = append(steps, fmt.Sprintf("restore %s (revision %d) as a new cluster, and bump the revision", u.origin, revision))

	plan := gate.Plan{Name: "undo", Source: []string{u.Record.ID}, Steps: steps, Access: gate.Files}
	plan.Loss.Writes = []string{fmt.Sprintf("all writes since revision %d, including those until the members stop", revision)}
	plan.Text = fmt.Sprintf("Go back to before the game day of %s:\n", u.Record.Began.Local().Format(time.DateTime)) +
		formatSteps(steps) + wrap("It gives up "+plan.Loss.String()+".") + u.listChanges(ctx, e)
	return plan, nil
}

func (u *Undo) listHosts() (names []string) {
	for _, m := range u.Record.Members {
		names = append(names, m.Host)
	}
	return names
}

func (u *Undo) readHosts(ctx context.Context, e *lab.Env) error {
	u.resets = make([]*reset, len(u.Record.Members))
	return lab.Each(u.Record.Members, func(i int, m Member) error {
		node, err := e.Node(m.Host)
		if err != nil {
			return exit.Usagef("%s was a member, and is not in the inventory. Use that of the game day", m.Host)
		}
		seen := found.Read(ctx, node.Host, found.UnitName(m.Unit))
		if seen.Problem != "" {
			return refuse("%s can't be read: %s", m.Host, seen.Problem).
				Advise("to go back without it: etcdrill restore %s --hosts HOST,HOST %s", u.Record.Backup, e.TargetFlag())
		}
		r := &reset{Member: m, host: node.Host}
		for _, s := range seen.Servers {
			hasURL := s.Settings.All["initial-advertise-peer-urls"] == m.PeerURL
			if hasURL || s.DataDir == m.DataDir || m.Unit != "" && s.Unit == m.Unit {
				r.servers = append(r.servers, s)
			}
		}
		u.resets[i] = r
		return r.compareFiles(ctx)
	})
}

// makeSnapshot prefers the data that the disaster has set aside, which has the writes after the backup too.
func (u *Undo) makeSnapshot(ctx context.Context, e *lab.Env) (err error) {
	if u.dir, err = backup.TempDir(recordDir(e.Cluster)); err != nil {
		return err
	}
	ctx, stop := e.ShowProgress(ctx, "", "read the data from before the game day")
	defer stop()

	u.origin = "the data as it was at the disaster"
	u.file, err = u.salvageKept(ctx)
	if err != nil {
		e.Note("", "the data that was set aside can't be used, so writes between the backup and the disaster are lost: %s", err)
	}
	if u.file == "" {
		u.origin = "backup " + u.Record.Backup
		_, saved, err := backup.FindOfHosts(ctx, e, "", u.Record.Backup)
		if err == nil {
			err = saved.Verify(ctx, "")
		}
		if err != nil {
			return err
		}
		u.file = saved.File
	}
	u.content, err = datadir.ReadDatabase(u.file)
	return err
}

// salvageKept returns no file if nothing was set aside.
func (u *Undo) salvageKept(ctx context.Context) (string, error) {
	kept := path.Join(keptRoot, u.Record.ID)
	place := datadir.Place{Member: path.Join(kept, "member"), WAL: datadir.UsualWAL(kept)}
	copies := filepath.Join(u.dir, "hosts")
	err := lab.Each(u.resets, func(i int, r *reset) error {
		return place.CopyFiles(ctx, &lab.Node{Name: r.Host, Host: r.host}, false, filepath.Join(copies, strconv.Itoa(i)))
	})
	if _, missing := os.Stat(copies); missing != nil || err != nil {
		return "", err
	}

	files, err := salvage.Open(ctx, []string{copies}, salvage.Options{Copies: u.dir})
	if err != nil {
		return "", err
	}
	account, err := files.Save(ctx, filepath.Join(u.dir, "before.db"), 0)
	if err = errors.Join(err, files.Close(), os.RemoveAll(copies)); err != nil {
		return "", err
	}
	if !isWhole(account) || account.Revision < u.Record.Revision {
		return "", errors.New(account.Summary())
	}
	return account.File, nil
}

// isWhole accepts large values without a second copy, as a single member has them: the backup is from the same file.
func isWhole(a *salvage.Account) bool {
	onlyLacksCopy := len(a.Unverified) > 0 && len(a.Doubts) == 1 && len(a.Damage) == 0
	return a.Exact || onlyLacksCopy
}

// listChanges names the keys that change.
func (u *Undo) listChanges(ctx context.Context, e *lab.Env) string {
	const unknown = "The cluster doesn't serve, so these writes can't be listed.\n"
	c, err := u.Read(ctx)
	if err != nil || etcd.ServesNow(ctx, c) != nil {
		return unknown
	}
	now, _, err := backup.ReadKeys(ctx, &lab.Env{Cluster: c, Observe: e.Observe}, backup.Verify{Snapshot: backup.Live})
	if err != nil {
		return unknown
	}
	changes := slices.DeleteFunc(backup.DiffKeys(now, u.content.Keys), func(c backup.Change) bool {
		return strings.HasPrefix(c.Key, lab.GameDayPrefix)
	})
	if len(changes) == 0 {
		return "So far, no key differs.\n"
	}
	return "  " + strings.Join(restore.DescribeChanges(changes), "\n  ") + "\n"
}

// Apply can be repeated until the restore has begun. From then on, that is resumed like any other.
func (u *Undo) Apply(ctx context.Context, permit gate.Permit) error {
	e := *permit.Env()
	salvaged := filepath.Join(recordDir(e.Cluster), u.Record.ID+".db") // an interrupted restore still needs it
	if filepath.Dir(u.file) == u.dir {
		if err := hostfs.Rename(u.file, salvaged); err != nil {
			return err
		}
		u.file = salvaged
	}
	if err := u.resetHosts(ctx, &e); err != nil {
		return fmt.Errorf("%w. No data was deleted. Run the command again", err)
	}

	var err error
	if e.Cluster, err = u.Reopen(ctx); err != nil {
		return err
	}
	op := &restore.Restore{File: u.file, Hosts: u.listHosts(), Force: true, Foreign: true}
	if err := operation.RunPart(ctx, gate.Reopened(permit, &e), "restore", op, operation.Options{}); err != nil {
		return err
	}

	ofGameDay := *e.Cluster
	ofGameDay.Spec.Adopt = new(*e.Spec.Adopt)
	ofGameDay.Spec.Adopt.GameDay = true
	ctx, cancel := e.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	return errors.Join(etcd.RemoveOwn(ctx, &ofGameDay), os.RemoveAll(salvaged))
}

func (u *Undo) resetHosts(ctx context.Context, e *lab.Env) error {
	e.Note("", "stop etcd on %s", lab.JoinAll(u.listHosts()))
	if err := lab.Each(u.resets, func(_ int, r *reset) error { return r.stop(ctx) }); err != nil {
		return err
	}

	highest := int64(0)
	for _, r := range u.resets {
		node := &lab.Node{Name: r.Host, Host: r.host}
		dirs := []string{r.DataDir}
		for _, s := range r.servers {
			dirs = append(dirs, s.DataDir)
		}
		for _, dir := range slices.Compact(dirs) {
			revision, _ := datadir.StoredRevision(ctx, node, dir) // it may have no data
			highest = max(highest, revision)
		}
	}
	if _, err := backup.Record(e.Cluster, nil, highest); err != nil { // the restore goes on above it
		return err
	}

	kept := path.Join(keptRoot, fmt.Sprintf("%s-undone-%d", u.Record.ID, time.Now().Unix()))
	e.Note("", "set the present data aside in %s, until `etcdrill operations --discard`", kept)
	return lab.Each(u.resets, func(_ int, r *reset) error { return r.apply(ctx, kept) })
}
