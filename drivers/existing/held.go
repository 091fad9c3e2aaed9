package existing

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/drivers/existing/statedir"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// A cluster stays open after its command has ended if an operation is unfinished, or if members are stopped that were
// suspended or left by an abandoned operation. Its hosts then have its record and its journals, so that any machine can go on.

// refreshOpen finds out under which ID the cluster is open, if it is, and brings this machine's copy up to date. onHosts are
// the records that the hosts have now.
func (s *Site) refreshOpen(ctx context.Context, onHosts []lifecycle.Record) error {
	s.changeID = statedir.HashName(filepath.Base(s.direct.Dir), found.UnitName(s.unit))

	pattern, _ := s.driver.Dir("cluster-")
	dirs, err := filepath.Glob(pattern + "*")
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		record, err := lifecycle.ReadRecord(dir)
		if err != nil || !s.isSameCluster(record) {
			continue
		}
		stillOpen, err := s.refreshCopy(ctx, record)
		if stillOpen || err != nil {
			s.changeID = record.ID
			return err
		}
	}

	for _, record := range onHosts {
		if !IsOwn(record.ID) || !s.isSameCluster(record) {
			continue
		}
		s.changeID = record.ID
		if _, err := s.driver.Open(ctx, record.ID); !errors.Is(err, fs.ErrNotExist) { // it fetches a copy
			return withoutLab(err)
		}
	}
	return nil
}

func (s *Site) isSameCluster(open lifecycle.Record) bool {
	return open.Spec.IsDirect() && open.Spec.Adopt.FullUnit() == found.UnitName(s.unit)
}

// refreshCopy drops the copy of a cluster that another machine has closed.
func (s *Site) refreshCopy(ctx context.Context, open lifecycle.Record) (stillOpen bool, err error) {
	stillOpen, err = s.driver.Refresh(ctx, open.ID)
	if errors.Is(err, fs.ErrNotExist) { // another command of this machine has just closed it
		return false, nil
	}
	if stillOpen || err != nil {
		return stillOpen, err
	}
	if err := operation.MarkEndedElsewhere(s.Bare()); err != nil {
		return false, err
	}
	return false, os.RemoveAll(open.Dir)
}

func (s *Site) hasOpenDir() bool {
	dir, _ := s.driver.Dir(s.changeID)
	_, err := os.Stat(dir)
	return !errors.Is(err, fs.ErrNotExist)
}

// findHeld opens the cluster if its hosts must keep their agents: without those, stopped members start again.
// Otherwise it returns nil.
func (s *Site) findHeld(ctx context.Context) (*lab.Cluster, error) {
	if !s.hasOpenDir() {
		return nil, nil
	}
	c, err := s.driver.Open(ctx, s.changeID)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, withoutLab(err)
	}
	c.Spec.Adopt.Direct.Inventory = s.direct.Inventory
	c.Spec.Adopt.CAKeys = s.options.Access.CAKeys

	all, err := operation.List(c)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(all, func(op operation.State) bool { return !op.Over }) {
		return c, nil
	}

	record, err := lifecycle.ReadRecord(c.Dir)
	if err != nil {
		return nil, err
	}
	kept := listSuspended(all, record.Created)
	if operation.IsLeftAbandoned(all, record.Created) {
		kept = c.Names()
	}
	for _, name := range kept {
		if m, err := c.Node(name); err == nil && isStoppedMember(ctx, m) {
			return c, nil
		}
	}
	return nil, nil
}

// listSuspended names the members that were suspended since the cluster was opened, and not unsuspended.
func listSuspended(all []operation.State, opened time.Time) (names []string) {
	for _, op := range all {
		var plan struct{ Decided struct{ Order []string } }
		if op.Back || op.Began.Before(opened) || json.Unmarshal(op.Plan, &plan) != nil {
			continue
		}
		switch op.Name {
		case "suspend":
			names = append(names, plan.Decided.Order...)
		case "unsuspend":
			names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(plan.Decided.Order, name) })
		}
	}
	return names
}

// isStoppedMember is false if a later operation has started or removed it. A host that doesn't answer is in maintenance.
func isStoppedMember(ctx context.Context, m *lab.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	process, err := m.Etcd.State(ctx)
	if err != nil {
		return true
	}
	configured, err := settings.Configured(ctx, m)
	return !process.Running && (configured || err != nil)
}
