package systemd

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/supervisor"
)

// NewResetter is for a member with a unit of its own. That has no other programs, so there is nothing to park or to keep going.
func NewResetter(unit string) supervisor.Resetter { return resetter(unit) }

type resetter string

func (r resetter) Unit() string                              { return string(r) }
func (resetter) Parked() []string                            { return nil }
func (resetter) ParkedAt() []string                          { return nil }
func (resetter) Park(context.Context, lab.Host) error        { return nil }
func (resetter) Unpark(context.Context, lab.Host) error      { return nil }
func (resetter) StartOthers(context.Context, lab.Host) error { return nil }
func (resetter) StopOthers(context.Context, lab.Host) error  { return nil }
