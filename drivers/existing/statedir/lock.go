package statedir

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
)

// Locks keep others from changing the cluster of a directory. All methods may be repeated.
type Locks struct {
	local       *os.File
	unlockHosts func()
}

// TakeLocal keeps out the other commands of this machine.
func (l *Locks) TakeLocal(ctx context.Context, dir string) error {
	if l.local != nil {
		return nil
	}
	file, err := os.Open(dir)
	if err != nil {
		return err
	}
	moment, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if lab.Lock(moment, file, "another etcdrill") != nil {
		return errors.Join(lab.Failf("another etcdrill process on this machine is changing the cluster"), file.Close())
	}
	l.local = file
	return nil
}

// TakeHosts also keeps out other machines.
func (l *Locks) TakeHosts(ctx context.Context, dir string, files []ssh.LockFile) error {
	err := l.TakeLocal(ctx, dir)
	if err == nil && !l.HasHosts() {
		l.unlockHosts, err = ssh.Lock(ctx, files, dir, func(error) {})
	}
	return err
}

// HasHosts tells whether the hosts are locked.
func (l *Locks) HasHosts() bool { return l.unlockHosts != nil }

// ReleaseHosts keeps the local lock.
func (l *Locks) ReleaseHosts() {
	if l.HasHosts() {
		l.unlockHosts()
		l.unlockHosts = nil
	}
}

// Release releases both.
func (l *Locks) Release() {
	l.ReleaseHosts()
	if l.local != nil {
		_ = l.local.Close() // Nothing was written.
		l.local = nil
	}
}
