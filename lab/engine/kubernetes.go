package engine

import (
	"context"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// deadlineComponents limits each reading of Kubernetes' version and processes. What is not read in time is not reported.
const deadlineComponents = 5 * time.Second

// watchComponents journals the version of Kubernetes. Its result journals the components that have restarted since.
func (r *run) watchComponents(ctx context.Context, c *lab.Cluster) (end func()) {
	if len(kube.Servers(c)) == 0 {
		return func() {}
	}
	_ = within(ctx, c.Spec.Long(deadlineComponents), func(ctx context.Context) error {
		var version struct{ GitVersion string }
		server, err := kube.FindReady(ctx, c)
		if err == nil && kube.GetObject(ctx, server, "/version", &version) == nil {
			r.journal.Add(lab.Event{Kind: lab.EventKubernetes, Text: version.GitVersion})
		}
		return nil
	})

	var components []*lab.Process
	for _, n := range c.AllNodes() {
		components = append(components, n.Others...)
	}
	before := readPIDs(ctx, c, components)
	return func() {
		for i, pid := range readPIDs(ctx, c, components) {
			wereBothRead := before[i] != 0 && pid != 0
			if p := components[i]; wereBothRead && pid != before[i] {
				r.journal.Add(lab.Event{Kind: lab.EventRestarted, Host: p.Node.Name, Process: p.Name})
			}
		}
	}
}

// readPIDs has 0 for a process that doesn't run, or could not be read.
func readPIDs(ctx context.Context, c *lab.Cluster, processes []*lab.Process) []int {
	ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(deadlineComponents))
	defer cancel()
	pids := make([]int, len(processes))
	_ = lab.Each(processes, func(i int, p *lab.Process) error {
		if state, err := p.State(ctx); err == nil && state.Running {
			pids[i] = state.PID
		}
		return nil
	})
	return pids
}
