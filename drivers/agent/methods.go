package agent

import (
	"context"
	"errors"
	"fmt"

	"github.com/etcdrill/etcdrill/drivers/internal/dns"
	"github.com/etcdrill/etcdrill/drivers/internal/rpc"
	"github.com/etcdrill/etcdrill/lab"
)

// Methods is the table of what the lab can ask every agent.
func (a *Agent) Methods() rpc.Methods {
	return rpc.Methods{
		rpc.MethodStart:  a.on(func(ctx context.Context, p Program, _ rpc.Params) (any, error) { return nil, p.Start(ctx) }),
		rpc.MethodStop:   a.on(func(ctx context.Context, p Program, _ rpc.Params) (any, error) { return nil, p.Stop(ctx) }),
		rpc.MethodSignal: a.on(func(ctx context.Context, p Program, q rpc.Params) (any, error) { return nil, p.Signal(ctx, q.Signal) }),
		rpc.MethodState:  a.on(func(ctx context.Context, p Program, _ rpc.Params) (any, error) { return p.State(ctx) }),

		rpc.MethodLimitCPU:    a.limitCPU,
		rpc.MethodPeriods:     a.countPeriods,
		rpc.MethodLimitMemory: a.limitMemory,
		rpc.MethodMemory:      a.readMemoryLimit,

		rpc.MethodSet: func(ctx context.Context, q rpc.Params) (any, error) {
			return nil, a.links.Set(ctx, q.Owner, q.From, q.To, q.Rule)
		},
		rpc.MethodClear: func(ctx context.Context, q rpc.Params) (any, error) { return a.clearRules(ctx, q.Owner) },
		rpc.MethodRules: func(ctx context.Context, _ rpc.Params) (any, error) { return a.links.Rules(ctx) },
		rpc.MethodProbe: func(ctx context.Context, q rpc.Params) (any, error) { return a.links.Probe(ctx, q.From, q.To) },

		rpc.MethodInject: func(ctx context.Context, q rpc.Params) (any, error) {
			return nil, a.traces.Inject(ctx, q.Owner, q.Host, q.Inject)
		},
		rpc.MethodUninject: func(ctx context.Context, q rpc.Params) (any, error) { return nil, a.traces.Clear(ctx, q.Owner) },
		rpc.MethodHits:     func(ctx context.Context, q rpc.Params) (any, error) { return a.traces.Hits(ctx, q.Owner) },
		rpc.MethodDelays:   func(_ context.Context, q rpc.Params) (any, error) { return a.traces.ReadDelays(q.Owner, q.Host), nil },

		rpc.MethodZoneSet:   func(_ context.Context, q rpc.Params) (any, error) { return nil, a.dns.Set(q.Owner, q.Zone) },
		rpc.MethodZoneClear: func(_ context.Context, q rpc.Params) (any, error) { return nil, a.dns.Clear(q.Owner) },
		rpc.MethodZone:      func(context.Context, rpc.Params) (any, error) { return a.dns.Zone(), nil },
		rpc.MethodLookup:    a.lookup,
	}
}

func (a *Agent) clearRules(ctx context.Context, owner string) (wereLost bool, err error) {
	err = a.links.Clear(ctx, owner)
	if errors.Is(err, lab.ErrRulesLost) {
		return true, nil
	}
	return false, err
}

func (a *Agent) limitCPU(ctx context.Context, q rpc.Params) (any, error) {
	limiter := a.limiters[q.Host]
	if limiter == nil {
		return nil, fmt.Errorf("no etcd on a host %q in this lab", q.Host)
	}
	return nil, limiter.set(ctx, q.Owner, q.Cores)
}

func (a *Agent) countPeriods(_ context.Context, q rpc.Params) (any, error) {
	if limiter := a.limiters[q.Host]; limiter != nil {
		return limiter.count(q.Owner), nil
	}
	return periodCount{}, nil
}

func (a *Agent) limitMemory(ctx context.Context, q rpc.Params) (any, error) {
	limiter := a.memoryLimiters[q.Host]
	if limiter == nil {
		return nil, fmt.Errorf("no etcd on a host %q in this lab", q.Host)
	}
	return nil, limiter.set(ctx, q.Owner, q.Bytes)
}

func (a *Agent) readMemoryLimit(_ context.Context, q rpc.Params) (any, error) {
	if limiter := a.memoryLimiters[q.Host]; limiter != nil {
		return limiter.read(q.Owner), nil
	}
	return memoryUsage{}, nil
}

// on finds the program that is asked about.
func (a *Agent) on(do func(context.Context, Program, rpc.Params) (any, error)) func(context.Context, rpc.Params) (any, error) {
	return func(ctx context.Context, q rpc.Params) (any, error) {
		for _, h := range a.hosts {
			if p := h.Programs[q.Name]; p != nil && h.Name == q.Host {
				return do(ctx, p, q)
			}
		}
		return nil, fmt.Errorf("no %s on a host %q in this lab", q.Name, q.Host)
	}
}

// lookup asks the DNS server of a host, as the host does.
func (a *Agent) lookup(ctx context.Context, q rpc.Params) (any, error) {
	for _, h := range a.hosts {
		if h.Names != nil && h.Name == q.Host {
			return dns.Lookup(ctx, h.Names, q.Kind, q.Name)
		}
	}
	return nil, fmt.Errorf("no host %q with a DNS server in this lab", q.Host)
}
