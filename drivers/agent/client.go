package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/drivers/internal/proxy"
	"github.com/etcdrill/etcdrill/drivers/internal/rpc"
	"github.com/etcdrill/etcdrill/lab"
)

// Clients ask the agents of a lab, by host. Hosts may share one.
type Clients map[string]*rpc.Client

// ask asks the agent of a host about that host.
func (c Clients) ask(ctx context.Context, host, method string, q rpc.Params, out any) error {
	a := c[host]
	if a == nil {
		return fmt.Errorf("no host %q in this lab", host)
	}
	q.Host = host
	return a.Do(ctx, method, q, out)
}

// askAll asks every agent once, and returns the answers.
func askAll[T any](ctx context.Context, c Clients, method string, q rpc.Params) ([]T, error) {
	var agents []*rpc.Client
	for _, a := range c {
		if !slices.Contains(agents, a) {
			agents = append(agents, a)
		}
	}
	out := make([]T, len(agents))
	return out, lab.Each(agents, func(i int, a *rpc.Client) error { return a.Do(ctx, method, q, &out[i]) })
}

// clear ends what owner has done, on all hosts.
func (c Clients) clear(ctx context.Context, method, owner string) error {
	_, err := askAll[any](ctx, c, method, rpc.Params{Owner: owner})
	return err
}

// Service is a program of a host. It has no log: that is a file of the host.
type Service struct {
	Agent *rpc.Client
	Host  string
	Name  string // of the program
}

func (s Service) Start(ctx context.Context) error {
	return s.Agent.Do(ctx, rpc.MethodStart, rpc.Params{Host: s.Host, Name: s.Name}, nil)
}

func (s Service) Stop(ctx context.Context) error {
	return s.Agent.Do(ctx, rpc.MethodStop, rpc.Params{Host: s.Host, Name: s.Name}, nil)
}

func (s Service) Signal(ctx context.Context, name string) error {
	return s.Agent.Do(ctx, rpc.MethodSignal, rpc.Params{Host: s.Host, Name: s.Name, Signal: name}, nil)
}

func (s Service) State(ctx context.Context) (out lab.ServiceState, err error) {
	err = s.Agent.Do(ctx, rpc.MethodState, rpc.Params{Host: s.Host, Name: s.Name}, &out)
	return out, err
}

// LimitCPU limits the etcd of the host to a number of cores. 0 lifts the owner's limit.
func (s Service) LimitCPU(ctx context.Context, owner string, cores float64) error {
	return s.Agent.Do(ctx, rpc.MethodLimitCPU, rpc.Params{Host: s.Host, Owner: owner, Cores: cores}, nil)
}

// CountPeriods tells in how many periods the owner's limit has held, and in how many it was reached.
func (s Service) CountPeriods(ctx context.Context, owner string) (all, throttled int, err error) {
	var count periodCount
	err = s.Agent.Do(ctx, rpc.MethodPeriods, rpc.Params{Host: s.Host, Owner: owner}, &count)
	return count.All, count.Throttled, err
}

// LimitMemory has the etcd of the host killed whenever it uses more than a number of bytes. 0 lifts the owner's limit.
func (s Service) LimitMemory(ctx context.Context, owner string, bytes int64) error {
	return s.Agent.Do(ctx, rpc.MethodLimitMemory, rpc.Params{Host: s.Host, Owner: owner, Bytes: bytes}, nil)
}

// ReadMemoryLimit tells what the owner's limit has seen and done, also after it was lifted.
func (s Service) ReadMemoryLimit(ctx context.Context, owner string) (usage memoryUsage, err error) {
	err = s.Agent.Do(ctx, rpc.MethodMemory, rpc.Params{Host: s.Host, Owner: owner}, &usage)
	return usage, err
}

// Links are lab.Links. Both ends of a link keep a rule: the one that opened a
// connection carries it, in both directions.
type Links struct{ Clients }

// at lists the agents at the ends of a link.
func (l Links) at(ends ...string) ([]*rpc.Client, error) {
	var out []*rpc.Client
	for _, end := range ends {
		switch a := l.Clients[end]; {
		case a != nil && !slices.Contains(out, a):
			out = append(out, a)
		case a == nil && end != proxy.Client:
			return nil, fmt.Errorf("no host %q in this lab", end)
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("there is no link from %s to itself", proxy.Client)
	}
	return out, nil
}

func (l Links) Set(ctx context.Context, owner, from, to string, r lab.Rule) error {
	agents, err := l.at(from, to)
	if err != nil {
		return err
	}
	return lab.Each(agents, func(_ int, a *rpc.Client) error {
		return a.Do(ctx, rpc.MethodSet, rpc.Params{Owner: owner, From: from, To: to, Rule: r}, nil)
	})
}

func (l Links) Clear(ctx context.Context, owner string) error {
	wereLost, err := askAll[bool](ctx, l.Clients, rpc.MethodClear, rpc.Params{Owner: owner})
	if err == nil && slices.Contains(wereLost, true) {
		return lab.ErrRulesLost
	}
	return err
}

// Rules lists them in order of their ends and owner.
func (l Links) Rules(ctx context.Context) ([]lab.LinkRule, error) {
	all, err := askAll[[]lab.LinkRule](ctx, l.Clients, rpc.MethodRules, rpc.Params{})
	if err != nil {
		return nil, err
	}
	var out []lab.LinkRule
	for _, r := range slices.Concat(all...) {
		at := slices.IndexFunc(out, func(o lab.LinkRule) bool { return o.Owner == r.Owner && o.From == r.From && o.To == r.To })
		if at < 0 {
			out = append(out, r)
		} else {
			out[at].Held += r.Held
		}
	}
	slices.SortFunc(out, func(a, b lab.LinkRule) int {
		return strings.Compare(a.From+"\x00"+a.To+"\x00"+a.Owner, b.From+"\x00"+b.To+"\x00"+b.Owner)
	})
	return out, nil
}

// HasRules tells whether one host still has rules of owner. Rules lists a rule as long as either end has it.
func (l Links) HasRules(ctx context.Context, owner, host string) (bool, error) {
	var rules []lab.LinkRule
	err := l.ask(ctx, host, rpc.MethodRules, rpc.Params{}, &rules)
	return slices.ContainsFunc(rules, func(r lab.LinkRule) bool { return r.Owner == owner }), err
}

// Probe is done by the end that is a host, over the network between the hosts.
func (l Links) Probe(ctx context.Context, from, to string) (rtt time.Duration, err error) {
	agents, err := l.at(from, to)
	if err != nil {
		return 0, err
	}
	err = agents[0].Do(ctx, rpc.MethodProbe, rpc.Params{From: from, To: to}, &rtt)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%s to %s: no answer: %w", from, to, ctx.Err())
	}
	return rtt, err
}

// Tracer is a lab.Tracer.
type Tracer struct{ Clients }

func (t Tracer) Inject(ctx context.Context, owner, host string, in lab.Injection) error {
	return t.ask(ctx, host, rpc.MethodInject, rpc.Params{Owner: owner, Inject: in}, nil)
}

func (t Tracer) Clear(ctx context.Context, owner string) error {
	return t.clear(ctx, rpc.MethodUninject, owner)
}

func (t Tracer) Hits(ctx context.Context, owner string) (sum int, err error) {
	all, err := askAll[int](ctx, t.Clients, rpc.MethodHits, rpc.Params{Owner: owner})
	for _, n := range all {
		sum += n
	}
	return sum, err
}

// ReadDelays tells what the owner's injection has done on a host.
func (t Tracer) ReadDelays(ctx context.Context, owner, host string) (delays lab.Delays, err error) {
	err = t.ask(ctx, host, rpc.MethodDelays, rpc.Params{Owner: owner}, &delays)
	return delays, err
}

// DNS is a lab.DNS: each host's server serves what all serve.
type DNS struct{ Clients }

func (d DNS) Set(ctx context.Context, owner string, c lab.ZoneChange) error {
	_, err := askAll[any](ctx, d.Clients, rpc.MethodZoneSet, rpc.Params{Owner: owner, Zone: c})
	return err
}

func (d DNS) Clear(ctx context.Context, owner string) error {
	return d.clear(ctx, rpc.MethodZoneClear, owner)
}

func (d DNS) Zone(ctx context.Context, host string) (z lab.Zone, err error) {
	err = d.ask(ctx, host, rpc.MethodZone, rpc.Params{}, &z)
	return z, err
}

func (d DNS) Lookup(ctx context.Context, host, kind, name string) (found []string, err error) {
	err = d.ask(ctx, host, rpc.MethodLookup, rpc.Params{Kind: kind, Name: name}, &found)
	return found, err
}

// DeadMan is a lab.DeadMan.
type DeadMan struct{ Clients }

func (d DeadMan) Arm(ctx context.Context, owner, host string, undo ...[]string) error {
	return d.ask(ctx, host, rpc.MethodArm, rpc.Params{Owner: owner, Undo: undo}, nil)
}

func (d DeadMan) Disarm(ctx context.Context, owner, host string) error {
	return d.ask(ctx, host, rpc.MethodDisarm, rpc.Params{Owner: owner}, nil)
}
