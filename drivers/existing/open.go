package existing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/operation"
)

// Read opens the cluster without changing anything on its hosts. In the middle of an operation it is the cluster that
// the operation works on, because the hosts may make no sense then.
func (s *Site) Read(ctx context.Context) (*lab.Cluster, error) {
	if c, err := s.findHeld(ctx); c != nil || err != nil {
		return c, err
	}
	id := fmt.Sprint(readPrefix, os.Getpid())
	if c := s.opened[id]; c != nil {
		return c, nil
	}
	if err := s.removeStaleReads(); err != nil {
		return nil, err
	}
	return s.adopt(ctx, id, false)
}

const readPrefix = "read-"

// removeStaleReads removes what killed commands have left on this machine. It has the key of a client.
func (s *Site) removeStaleReads() error {
	pattern, _ := s.driver.Dir(readPrefix)
	dirs, err := filepath.Glob(pattern + "*")
	for _, dir := range dirs {
		if r, unreadable := lifecycle.ReadRecord(dir); unreadable != nil || !r.Owner.Alive() {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}
	return err
}

// changeID is the name under which the hosts know etcdrill. It is always the same, so that any machine finds an
// operation that was interrupted.
func (s *Site) changeID() string { return filepath.Base(s.direct.Dir) }

// findHeld opens the cluster that an earlier command has left open on purpose; nil if there is none.
func (s *Site) findHeld(ctx context.Context) (*lab.Cluster, error) {
	c := s.opened[s.changeID()]
	if c == nil {
		var err error
		if c, err = s.driver.Open(ctx, s.changeID()); errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		} else if err != nil {
			return nil, withoutLab(err)
		}
	}
	if held, err := isHeld(c); !held || err != nil {
		return nil, err
	}
	return c, nil
}

// isHeld tells whether the hosts must keep their agents: during an operation, and while members are suspended.
// Without an agent, stopped members start again.
func isHeld(c *lab.Cluster) (bool, error) {
	all, err := operation.List(c)
	suspended := false
	for _, op := range all {
		switch {
		case !op.Over:
			return true, err
		case op.Name == "suspend" && !op.Back:
			suspended = true
		case op.Name == "unsuspend" && !op.Back:
			suspended = false
		}
	}
	return suspended, err
}

// Change opens the cluster for an operation that was confirmed. Leave ends that.
func (s *Site) Change(ctx context.Context) (*lab.Cluster, error) {
	if err := s.Tidy(ctx); err != nil {
		return nil, err
	}
	c, err := s.findHeld(ctx)
	if c != nil || err != nil {
		s.opened[s.changeID()] = c
		return c, err
	}
	if c, err = s.adopt(ctx, s.changeID(), true); err != nil {
		return nil, err
	}
	return c, withoutLab(s.driver.Keep(ctx, c.ID))
}

// Tidy removes what a killed command has left on the hosts, unless its operation is unfinished. Until Leave, no other
// command of this machine changes the cluster.
func (s *Site) Tidy(ctx context.Context) (err error) {
	if s.lock == nil {
		if s.lock, err = os.Open(s.direct.Dir); err != nil {
			return err
		}
		moment, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if lab.Lock(moment, s.lock, "another etcdrill") != nil {
			err, s.lock = errors.Join(lab.Failf("another etcdrill process on this machine is changing the cluster"), s.lock.Close()), nil
			return err
		}
	}
	if _, err := s.findHeld(ctx); err != nil { // it fetches what another machine has left
		return err
	}
	return s.removeAgents(ctx)
}

func (s *Site) removeAgents(ctx context.Context) error {
	dir, _ := s.driver.Dir(s.changeID())
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if held, err := isHeld(s.Bare()); held || err != nil {
		return err
	}
	delete(s.opened, s.changeID())
	s.seen = nil
	return withoutLab(s.driver.Down(ctx, s.changeID()))
}

// Leave closes what Read and Change have opened, also after an interrupt. The site can be opened again.
func (s *Site) Leave(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*lifecycle.CleanUp)
	defer cancel()
	if s.lock != nil {
		if err = s.removeAgents(ctx); err != nil {
			err = &exit.Error{Code: exit.Left, Err: err, Text: "etcdrill's agent could not be removed from all hosts: " + err.Error(),
				Hint: fmt.Sprintf("`etcdrill recover %s` tries again", s.Bare().TargetFlag())}
		}
		err, s.lock = errors.Join(err, s.lock.Close()), nil
	}
	for id := range s.opened {
		if delete(s.opened, id); id != s.changeID() {
			err = errors.Join(err, s.driver.Down(ctx, id))
		}
	}
	return err
}

// adopt makes a lab of the hosts that matter. It leaves out those whose member was removed.
func (s *Site) adopt(ctx context.Context, id string, change bool) (*lab.Cluster, error) {
	spec, err := s.newSpec(ctx)
	if err != nil {
		return nil, err
	}
	if change {
		spec.Adopt.Confirmed = spec.Adopt.Name
	}
	for {
		c, err := s.driver.Up(ctx, id, spec)
		var former *linux.NoMemberError
		if err == nil {
			s.opened[id] = c
		}
		if !errors.As(err, &former) || former.Running {
			return c, withoutLab(err)
		}
		s.sayOnce(former.Node + " is left out, because its etcd is stopped and no longer a member")
		spec.Adopt.Hosts = slices.DeleteFunc(spec.Adopt.Hosts, func(name string) bool { return name == former.Node })
	}
}

// withoutLab takes the name of the lab off an error of the driver, because the user knows of no lab.
func withoutLab(err error) error { return cmp.Or(errors.Unwrap(err), err) }

// IsOwn tells whether the lab of an ID on some hosts is an existing cluster that a command has opened.
func IsOwn(id string) bool { return regexp.MustCompile(`^cluster-[0-9a-f]{10}$`).MatchString(id) }

// Unfinished finds the operation that was interrupted, on this machine or another one. It is nil if there is none.
func (s *Site) Unfinished(ctx context.Context) (*operation.State, error) {
	if _, err := s.findHeld(ctx); err != nil { // it fetches the journals of another machine
		return nil, err
	}
	return operation.Unfinished(s.Bare())
}
