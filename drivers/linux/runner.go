package linux

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/drivers/internal/rpc"
	"github.com/etcdrill/etcdrill/lab"
)

// What a runner is asked.
const (
	runnerAsk     = ""
	runnerInstall = "install"
	runnerPod     = "pod"
	runnerService = "service"
)

// answerRunner does what a runner is asked, and says whether the etcd is a static Pod.
func (a *hostAgent) answerRunner(ctx context.Context, q rpc.Params) (any, error) {
	e, ok := a.programs[lab.ProgramEtcd].(lab.Runner)
	if !ok {
		return nil, fmt.Errorf("%s has no etcd that could be a static Pod", a.config.Host)
	}
	err := error(nil)
	switch q.Kind {
	case runnerInstall:
		err = e.InstallService(ctx)
	case runnerPod, runnerService:
		err = e.RunAsPod(ctx, q.Kind == runnerPod)
	}
	if err != nil {
		return nil, err
	}
	return e.IsPod(ctx)
}

// runner is the lab.Runner of a node.
type runner struct {
	agent *rpc.Client
	node  string
}

func (r runner) ask(ctx context.Context, kind string) (pod bool, err error) {
	err = r.agent.Do(ctx, rpc.MethodRunner, rpc.Params{Host: r.node, Kind: kind}, &pod)
	return pod, err
}

func (r runner) IsPod(ctx context.Context) (bool, error) { return r.ask(ctx, runnerAsk) }

func (r runner) InstallService(ctx context.Context) error {
	_, err := r.ask(ctx, runnerInstall)
	return err
}

func (r runner) RunAsPod(ctx context.Context, pod bool) error {
	kind := runnerService
	if pod {
		kind = runnerPod
	}
	_, err := r.ask(ctx, kind)
	return err
}
