package linux

import (
	"context"
	"errors"

	"github.com/etcdrill/etcdrill/lab"
)

// unheldProgram is one that others will repair. It can be stopped, as an operator would do that, but never started.
type unheldProgram struct{ program }

func (n Node) newUnheldProgram(name string) program {
	if n.Units[name] == "" {
		return unheldProgram{&staticPod{name: name, parks: name == lab.ProgramEtcd}}
	}
	return unheldProgram{&unit{name: n.Units[name]}}
}

func (unheldProgram) Start(context.Context) error {
	return errors.New("etcdrill starts nothing during a game day")
}

func (p unheldProgram) revive(ctx context.Context) error { return resume(ctx, p) }
