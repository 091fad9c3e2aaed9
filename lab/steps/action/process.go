package action

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// Start starts members' processes.
type Start struct {
	Member lab.Selector `need:"yes" doc:"members"`
	State  string       `oneof:"new existing" doc:"initial-cluster-state: new or existing (default: as configured)"`
	Empty  bool         `doc:"with state new: also start members that have no data, which bootstrap a new, empty cluster"`
	Ready  bool         `doc:"wait until it is ready (/readyz)"`
}

func (*Start) Doc() string { return "Start members" }

func (*Start) Impact() lab.Impact { return lab.Reversible }

func (a *Start) Do(ctx context.Context, e *lab.Env) error {
	nodes, err := etcd.SelectNodes(e.Cluster, a.Member)
	if err != nil {
		return err
	}
	if a.State == settings.StateNew && a.Empty {
		if err := strangers(ctx, e, nodes); err != nil {
			return err
		}
	}
	return lab.Each(nodes, func(_ int, m *lab.Node) error {
		if a.State == settings.StateNew && !a.Empty {
			if err := founded(ctx, m); err != nil {
				return err
			}
		}
		if a.State != "" {
			err := settings.Reconfigure(ctx, m, func(s *settings.Settings) { s.Set("initial-cluster-state", a.State) })
			if err != nil {
				return err
			}
			e.Note(m.Name, "configuration: initial-cluster-state: %s", a.State)
		}
		// If it ends at once, for example because of damaged files, a check finds that.
		e.Note(m.Name, "start etcd")
		if err := m.Etcd.Start(ctx); err != nil {
			return etcd.WithLog(ctx, m.Etcd, fmt.Errorf("start of %s: %w", m.Name, err))
		}
		if a.Ready {
			return etcd.Ready(ctx, e, m)
		}
		return nil
	})
}

// strangers configures nodes that never had a configuration, for a cluster of their own.
func strangers(ctx context.Context, e *lab.Env, nodes []*lab.Node) error {
	join := settings.Join{Cluster: map[string]string{}, State: settings.StateNew, Token: settings.NewToken()}
	var bare []*lab.Node
	for _, m := range nodes {
		ok, err := settings.Configured(ctx, m)
		if err != nil {
			return err
		}
		if !ok {
			bare = append(bare, m)
			join.Cluster[m.MemberName()] = m.Etcd.PeerURL
		}
	}
	for _, m := range bare {
		if err := settings.Write(ctx, m, settings.New(e.Spec, m, join)); err != nil {
			return err
		}
		e.Note(m.Name, "write the configuration (%s)", join.Describe())
	}
	return nil
}

// founded refuses to start a member with state new that has no data. Members that lost
// their data would found an empty cluster, which looks healthy (FE4).
func founded(ctx context.Context, m *lab.Node) error {
	wal, err := datadir.FindWAL(ctx, m)
	if err != nil {
		return err
	}
	there, err := etcd.Exists(ctx, m, wal)
	if err == nil && !there {
		err = lab.Failf("%s has no data, so with state new it would begin with nothing, as a member of an empty cluster. `empty: true` allows it", m.Name)
	}
	return err
}

// Stop stops members' processes politely.
type Stop struct {
	Member lab.Selector `need:"yes" doc:"members"`
}

func (*Stop) Doc() string { return "Stop members" }

func (*Stop) Impact() lab.Impact { return lab.Reversible }

func (a *Stop) Do(ctx context.Context, e *lab.Env) error {
	nodes, err := etcd.SelectNodes(e.Cluster, a.Member)
	if err != nil {
		return err
	}
	return lab.Each(nodes, func(_ int, m *lab.Node) error { return etcd.Stop(ctx, e, m) })
}

// Restart stops and starts processes.
type Restart struct {
	Member  lab.Selector `need:"yes" doc:"members, or other nodes"`
	Process string       `oneof:"PROGRAMS" doc:"process to restart (default: the node's first process, usually etcd)"`
	Rolling bool         `doc:"one at a time, waiting for each to be ready"`
	Ready   bool         `doc:"wait until all are ready (/readyz)"`
}

func (*Restart) Doc() string { return "Restart members, all at once or one by one" }

func (*Restart) Impact() lab.Impact { return lab.Reversible }

func (a *Restart) Needs() []lab.Capability { return lab.NeedsOf(a.Process) }

func (a *Restart) Do(ctx context.Context, e *lab.Env) error {
	ps, err := etcd.SelectProcesses(e.Cluster, a.Member, a.Process)
	if err != nil {
		return err
	}
	return restart(ctx, e, ps, a.Rolling, a.Ready)
}

func restart(ctx context.Context, e *lab.Env, ps []*lab.Process, rolling, wait bool) error {
	if rolling {
		for _, p := range ps {
			if err := restart(ctx, e, []*lab.Process{p}, false, true); err != nil {
				return err
			}
		}
		return nil
	}
	if err := lab.Each(ps, func(_ int, p *lab.Process) error { return etcd.StopProcess(ctx, e, p) }); err != nil {
		return err
	}
	if err := lab.Each(ps, func(_ int, p *lab.Process) error { return etcd.StartProcess(ctx, e, p) }); err != nil {
		return err
	}
	if !wait {
		return nil
	}
	return lab.Each(ps, func(_ int, p *lab.Process) error {
		if p.Name == lab.ProgramEtcd {
			return etcd.Ready(ctx, e, p.Node)
		}
		return kube.WaitServing(ctx, p)
	})
}

// Reconfigure changes the configuration of members, or the flags of another program.
type Reconfigure struct {
	Member  lab.Selector      `need:"yes" doc:"members"`
	Process string            `oneof:"kube-apiserver kube-controller-manager kube-scheduler" doc:"process whose flags to change: kube-apiserver, kube-controller-manager or kube-scheduler (default: etcd)"`
	Set     map[string]string `need:"yes" settings:"yes" doc:"etcd settings, such as log-level: debug, or flags of the process; an empty value removes a setting"`
	Copy    bool              `doc:"keep a copy of the old file next to it as NAME.bak"`
	Restart bool              `default:"true" doc:"restart them so that the change takes effect"`
	Rolling bool              `doc:"restart one at a time, waiting for each to be ready"`
}

func (a *Reconfigure) Valid() error {
	if a.Rolling && !a.Restart {
		return lab.KeyErrorf("{rolling}: expected with {restart} only")
	}
	if a.Process == "" {
		if _, err := settings.Respell(a.Set); err != nil {
			return lab.KeyErrorf("{set}: %w", err)
		}
		return nil
	}
	for _, k := range slices.Sorted(maps.Keys(a.Set)) {
		if k == "" || strings.HasPrefix(k, "-") || strings.ContainsAny(k, " :\n") {
			return lab.KeyErrorf("{set}: %q: expected the name of a flag without dashes, such as profiling", k)
		}
	}
	return nil
}

// EtcdSettings returns Set, or nil if that is for another process.
func (a *Reconfigure) EtcdSettings() map[string]string {
	if a.Process != "" {
		return nil
	}
	return a.Set
}

func (*Reconfigure) Doc() string { return "Change member settings" }

func (a *Reconfigure) Needs() []lab.Capability { return lab.NeedsOf(a.Process) }

func (a *Reconfigure) Impact() lab.Impact {
	if a.Process != "" {
		return lab.OnKubernetes
	}
	return lab.Permanent
}

func (a *Reconfigure) Do(ctx context.Context, e *lab.Env) error {
	ps, err := etcd.SelectProcesses(e.Cluster, a.Member, cmp.Or(a.Process, lab.ProgramEtcd))
	if err != nil {
		return err
	}
	set, err := verifySettings(ctx, e, ps, a.EtcdSettings())
	if err != nil {
		return err
	}
	for _, p := range ps {
		m := p.Node
		if a.Copy {
			if _, err := e.Run(ctx, m.Host, lab.Cmd{Dir: "/", Argv: []string{"cp", "-p", "--", p.Config, p.Config + ".bak"}}); err != nil {
				return err
			}
		}
		if a.Process != "" {
			if err := controlplane.ChangeFlags(ctx, p, a.Set); err != nil {
				return err
			}
			e.Note(m.Name, "%s: flags changed", p.Config)
			continue
		}
		change := func(s *settings.Settings) { s.Change(set) }
		want, err := settings.Read(ctx, m)
		if err != nil {
			return err
		}
		change(&want)
		want, changes, err := want.ForHost(ctx, m)
		if err != nil {
			return err
		}
		for _, c := range changes {
			if c.Now == "" && !c.Idle && set[c.Key] != "" {
				return lab.Failf("etcd on %s has no setting %s, or it is already set under another name", m.Name, c.Key)
			}
		}
		if err := settings.Reconfigure(ctx, m, change); err != nil {
			return err
		}
		after, err := settings.Read(ctx, m)
		if err != nil {
			return err
		}
		for _, k := range slices.Sorted(maps.Keys(set)) {
			if want, got := fmt.Sprint(want.Get(k)), fmt.Sprint(after.Get(k)); want != got {
				return &lab.Failure{What: "setting " + k + " of " + m.Name + " after it was written", Want: want, Got: got}
			}
			e.Note(m.Name, "configuration: %s: %s", k, set[k])
		}
	}
	if !a.Restart {
		return nil
	}
	ps = slices.DeleteFunc(ps, func(p *lab.Process) bool { return p.Config == kube.ManifestPath(p.Name) }) // the kubelet does it
	if err := restart(ctx, e, ps, a.Rolling, false); err != nil || a.Rolling || a.Process != "" {
		return err
	}
	return lab.Each(ps, func(_ int, p *lab.Process) error { return waitForAnswer(ctx, e, p.Node) })
}

// verifySettings respells a user's settings. It refuses unknown ones, and warns of those that the members will ignore.
func verifySettings(ctx context.Context, e *lab.Env, ps []*lab.Process, given map[string]string) (map[string]string, error) {
	set, err := settings.Respell(given)
	if err != nil {
		return nil, err
	}
	var nodes []*lab.Node
	for _, p := range ps {
		nodes = append(nodes, p.Node)
	}
	warnings, err := settings.Verify(ctx, e.Spec, nodes, set)
	for _, text := range warnings {
		e.Journal.Add(lab.Event{Kind: lab.EventWarning, Text: text})
	}
	return set, err
}
