package containers

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/retry"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// changeDir has the record of the cluster from the start of a change until its operation is over, also across commands.
func (s *Site) changeDir() string { return s.openDir(filepath.Base(s.dir)) }

// Change locks the cluster against other commands, and opens it for the gate. Leave ends that.
func (s *Site) Change(ctx context.Context, access gate.Access) (*lab.Cluster, error) {
	if err := s.Tidy(ctx); err != nil {
		return nil, err
	}
	_ = s.readMembers(ctx) // The question may have waited for long.
	if err := s.lockMembers(ctx); err != nil {
		return nil, err
	}
	switch access {
	case gate.Files:
		return s.Bare(), s.refuseOtherOwner(ctx)
	case gate.Keys:
		if err := s.refuseOtherOwner(ctx); err != nil {
			return nil, err
		}
		return s.Read(ctx)
	}

	if err := s.CheckHosts(ctx); err != nil {
		return nil, err
	}
	if c, err := s.findUnfinished(); c != nil || err != nil {
		return c, err
	}
	return s.open(ctx)
}

func (s *Site) open(ctx context.Context) (*lab.Cluster, error) {
	if _, err := s.adopt(ctx, s.changeDir()); err != nil {
		return nil, err
	}
	record, err := linux.ReadRecord(s.changeDir())
	if err != nil {
		return nil, err
	}
	c, err := s.openForChange(record)
	if err != nil {
		return nil, err
	}
	return c, lab.Each(record.Nodes, func(i int, n linux.Node) error { return s.fillWorkDir(ctx, c.Nodes[i], n.Found.Start) })
}

// ownerFile, in a host's directory, names the machine that has the journal.
const ownerFile = "owner"

func (s *Site) owner() string {
	machine, _ := os.Hostname() // The directory alone still tells most machines apart.
	return machine + ":" + s.dir
}

// fillWorkDir writes the files that operations expect. etcd never reads this copy of its settings.
func (s *Site) fillWorkDir(ctx context.Context, node *lab.Node, start settings.Start) error {
	if err := lab.WriteFile(ctx, node.Host, ownerFile, 0o600, []byte(s.owner())); err != nil {
		return err
	}
	if dir := node.Etcd.PKI; dir != "" {
		for _, argv := range append([][]string{{"mkdir", "-p", dir}}, settings.LinkFound(dir, start)...) {
			if _, err := node.Host.Run(ctx, lab.Cmd{Argv: argv}); err != nil {
				return err
			}
		}
	}
	text, err := settings.Found(node).Text()
	if err != nil {
		return err
	}
	return lab.WriteFile(ctx, node.Host, node.Etcd.Config, 0o600, text)
}

func (s *Site) refuseOtherOwner(ctx context.Context) error {
	if _, err := os.Stat(s.changeDir()); err == nil { // This machine may have another name by now.
		return nil
	}
	for _, m := range s.listRead() {
		file := path.Join(m.workDir(), ownerFile)
		owner, err := lab.ReadFile(ctx, m, file)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case string(owner) != s.owner():
			return lab.Failf("another machine has begun to change this cluster, and has the journal in %q. Run `%s` there. "+
				"If that machine is gone, delete %s on each member's volume", owner, lab.Etcdrill("recover"), file)
		}
	}
	return nil
}

func (s *Site) lockMembers(ctx context.Context) error {
	var files []ssh.LockFile
	for _, m := range s.listRead() {
		files = append(files, ssh.LockAt(m, path.Join(supervisor.ToolDir, "locks", "change")).Required())
	}
	return s.locks.TakeHosts(ctx, s.dir, files)
}

// findUnfinished returns nil unless an operation is unfinished.
func (s *Site) findUnfinished() (*lab.Cluster, error) {
	unfinished, err := operation.Unfinished(s.Bare())
	if unfinished == nil || err != nil {
		return nil, err
	}
	record, err := linux.ReadRecord(s.changeDir())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return s.openForChange(record)
}

// Tidy releases what a killed command has held, unless its operation is unfinished. Until Leave, no other command of this
// machine changes the cluster.
func (s *Site) Tidy(ctx context.Context) error {
	if err := s.locks.TakeLocal(ctx, s.dir); err != nil {
		return err
	}
	return s.close(ctx)
}

// close ends a change whose operation is over.
func (s *Site) close(ctx context.Context) error {
	if _, err := os.Stat(s.changeDir()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if unfinished, err := operation.Unfinished(s.Bare()); unfinished != nil || err != nil {
		return err
	}
	ctx = retry.Extend(ctx)
	s.seen = nil
	keepsHolds, err := s.hasFinishedAPart()
	if err != nil {
		return err
	}
	err = lab.Each(s.listRead(), func(_ int, m *member) error {
		if !keepsHolds {
			if err := m.giveBack(ctx); err != nil {
				return m.explainStillHeld(err)
			}
		}
		_, err := m.Run(ctx, lab.Cmd{Argv: []string{"rm", "-rf", "--", m.workDir()}})
		return err
	})
	if err != nil || !keepsHolds && s.reportUnreadHolds(ctx) {
		return err
	}
	return os.RemoveAll(s.changeDir())
}

func (m *member) explainStillHeld(err error) error {
	return fmt.Errorf("%s may still be held: %w. To release it: %s", m.Name(), err, m.known().ReleaseCommand)
}

// reportUnreadHolds tells whether a member may be held that can't be released yet, because its data is unknown.
func (s *Site) reportUnreadHolds(ctx context.Context) (mayBeHeld bool) {
	for _, m := range s.members {
		if slices.Contains(s.listRead(), m) {
			continue
		}
		if state, err := m.container.State(ctx); err != nil || state.Held {
			s.options.Say(fmt.Sprintf("%s can't be read, and may still be held. Once it can be read, `%s` releases it",
				m.Name(), s.Bare().Etcdrill("recover")))
			mayBeHeld = true
		}
	}
	return mayBeHeld
}

// hasFinishedAPart tells that an operation of this change has run to its end or was abandoned. What that has stopped, such as the
// sides of a split brain, only starts again with a new plan.
func (s *Site) hasFinishedAPart() (bool, error) {
	record, err := lifecycle.ReadRecord(s.changeDir())
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	all, err := operation.List(s.Bare())
	isNotUndone := func(op operation.State) bool { return (!op.Back || op.Abandoned) && op.Began.After(record.Created) }
	return slices.ContainsFunc(all, isNotUndone), err
}

// giveBack releases a member that we still hold, as after a rollback.
func (m *member) giveBack(ctx context.Context) error {
	node := m.known().server.Node(m)
	isOurs, err := etcd.Exists(ctx, node, path.Join(m.workDir(), supervisor.HeldFile))
	if err != nil {
		return err
	}
	if !isOurs {
		return m.container.LeaveStopped(ctx)
	}
	node.Host = onVolume{member: m, dir: m.workDir()}
	return m.releaseIfSafe(ctx, node)
}

// releaseIfSafe leaves a member held whose start could do harm. The next diagnosis finds it.
func (m *member) releaseIfSafe(ctx context.Context, node *lab.Node) error {
	err := m.volume().RefuseEmpty(ctx, node.Host)
	if err == nil {
		m.site.options.Say("releasing " + m.Name() + ", which etcdrill still held")
		err = (&service{watcher: watcher{m}, node: node}).release(ctx)
	}
	if lab.VerdictOf(err) == lab.Fail {
		m.site.options.Say(fmt.Sprintf("%s. To start it all the same: %s", err, m.known().ReleaseCommand))
		return nil
	}
	return err
}
