package fault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// PowerOff turns hosts off. Connections are not closed, so peers and clients wait for
// their timeouts. Data that was not synced to disk is lost, other than after a [Crash]
// (FF12). A container loses nothing, because its data is in the page cache of the
// machine.
//
// Healing turns the hosts on and starts what ran there. A boot alone does not start it.
type PowerOff struct {
	Member lab.Selector `default:"leader" doc:"member or other node whose host to power off"`
}

func (*PowerOff) Doc() string { return "Power off the host of a member or another node" }

func (*PowerOff) Impact() lab.Impact { return lab.Reversible }

func (*PowerOff) Needs() []lab.Capability { return []lab.Capability{lab.CapPower} }

// Inject switches off. The first process of each node must run: etcd, or the kubelet of a
// worker.
func (f *PowerOff) Inject(ctx context.Context, e *lab.Env) error {
	ps, err := selectRunning(ctx, e, f.Member, "")
	if err != nil {
		return err
	}
	return lab.Each(ps, func(_ int, p *lab.Process) error {
		m := p.Node
		if err := m.Power.PowerOff(ctx); err != nil {
			return fmt.Errorf("power of %s: %w", m.Host.Name(), err)
		}
		e.Note(m.Name, "power off")
		return nil
	})
}

func (f *PowerOff) Verify(ctx context.Context, e *lab.Env) (lab.Effect, error) {
	ps, err := etcd.SelectProcesses(e.Cluster, f.Member, "")
	if err != nil {
		return lab.Effect{}, err
	}
	return verifyEach(ps, func(p *lab.Process) (lab.Effect, error) {
		host := p.Node.Name + "'s host"
		short, cancel := context.WithTimeout(ctx, 4*patience)
		defer cancel()
		_, err := p.Node.Host.Run(short, lab.Cmd{Dir: "/", Argv: []string{"true"}})
		var exit *lab.ExitError
		switch {
		case err == nil || errors.As(err, &exit):
			return verifyBack(ctx, e, p, host+" runs commands")
		case slices.ContainsFunc(p.URLs, func(url string) bool { return checkListening(ctx, p.Node.Host, url) == nil }):
			return report(lab.Unclear, "%s runs no commands, but its port accepts connections", host)
		}
		return report(lab.Active, "%s runs no commands and accepts no connections", host)
	})
}

func (f *PowerOff) Heal(ctx context.Context, e *lab.Env) error {
	ps, err := etcd.SelectProcesses(e.Cluster, f.Member, "")
	if err != nil {
		return err
	}
	err = lab.Each(ps, func(_ int, p *lab.Process) error {
		m := p.Node
		if err := m.Power.PowerOn(ctx); err != nil {
			return fmt.Errorf("power of %s: %w", m.Host.Name(), err)
		}
		e.Note(m.Name, "power on")
		// After a boot it may take a moment until members can be started.
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		return lab.Until(ctx, m.Name+"'s host to say what runs on it", func(ctx context.Context) error {
			_, err := p.State(ctx)
			return err
		})
	})
	return errors.Join(err, healEach(e, f.Member, func(m *lab.Node) (err error) {
		err = kube.ResumeGateway(ctx, m)
		for _, p := range m.Processes() {
			err = errors.Join(err, startProcess(ctx, e, p))
		}
		return err
	}))
}
