package docker

import (
	"context"
	"errors"
	"io"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

// missingMember stands for the container of a service that has none. Only Compose can create it.
type missingMember struct {
	service string
	create  string // the command for that
}

var errMissing = errors.New("its container doesn't exist")

func (m missingMember) Inspect(context.Context) (supervisor.Inspection, error) {
	create := lab.Here(m.create).Does(lab.VerbUnblock, "")
	note := found.Note{Blocks: true, What: errMissing.Error(), Fix: []lab.Advice{create, lab.Etcdrill("recover")}}
	return supervisor.Unreachable(note), nil
}

func (missingMember) State(context.Context) (supervisor.ContainerState, error) {
	return supervisor.ContainerState{}, errMissing
}

func (missingMember) Exec(context.Context, []string, io.Reader, io.Writer, io.Writer) error {
	return errMissing
}

func (missingMember) Log(context.Context, int) ([]byte, error) { return nil, errMissing }
func (missingMember) Hold(context.Context) error               { return errMissing }
func (missingMember) Release(context.Context) error            { return errMissing }
func (missingMember) CheckHold(context.Context) error          { return errMissing }
func (missingMember) LeaveStopped(context.Context) error       { return errMissing }
func (missingMember) HasBackgroundEtcd(context.Context) bool   { return false }
