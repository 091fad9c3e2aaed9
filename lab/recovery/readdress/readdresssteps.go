package readdress

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

func (r *Readdress) Steps(e *lab.Env) ([]operation.Step, error) {
	d := r.Decided
	if len(d.Changes) == 0 {
		return nil, nil
	}
	var details []string
	for _, c := range d.Changes {
		details = append(details, fmt.Sprintf("%s: %s became %s", address.Whose(c), c.Old, c.New))
	}
	var nodes []*lab.Node
	for _, h := range d.Hosts {
		m, err := e.Node(h.Node)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, m)
	}
	forget := operation.ForEach(nodes, func(ctx context.Context, e *lab.Env, m *lab.Node) error {
		return address.ForgetOld(ctx, e, m.Host, d.Changes)
	})
	steps := []operation.Step{{
		Name:    "lead the old addresses to the new ones",
		Details: details,
		Do: operation.ForEach(nodes, func(ctx context.Context, e *lab.Env, m *lab.Node) error {
			return address.KeepOld(ctx, e, m.Host, d.Changes, state.ListPorts(m), r.of(m).Settled)
		}),
		Undo: forget,
	}}
	if d.Majority == nil { // The members that have moved come back by themselves.
		steps[0].Acts = []lab.Act{lab.NewAct(lab.VerbStart, d.Members...)}
	}
	renewed := []string{}
	for _, h := range d.Hosts {
		for _, c := range h.Certificates {
			renewed = append(renewed, fmt.Sprintf("%s: %s, also for %s", h.Node, c.File, c.Address))
		}
	}
	if len(renewed) > 0 {
		steps = append(steps, operation.Step{
			Name: "sign certificates for both addresses", Details: renewed,
			Do: operation.ForEach(nodes, func(ctx context.Context, e *lab.Env, m *lab.Node) error {
				return r.reissue(ctx, e, m, r.of(m).Certificates)
			}),
			Undo: operation.ForEach(nodes, func(ctx context.Context, e *lab.Env, m *lab.Node) error {
				var files []string
				for _, c := range r.of(m).Certificates {
					files = append(files, c.File)
				}
				return r.restoreFiles(ctx, e, m, files)
			}),
		})
	}
	if d.Majority != nil {
		more, err := r.startSteps(e)
		if err != nil {
			return nil, err
		}
		steps = append(steps, more...)
	}
	if r.Serve {
		return steps, nil
	}
	order := slices.Clone(d.Members) // the quorum depends on it
	for _, m := range nodes {
		if !slices.Contains(order, m.Name) {
			order = append(order, m.Name)
		}
	}
	for _, name := range order {
		m, err := e.Node(name)
		if err != nil {
			return nil, err
		}
		moved := slices.ContainsFunc(d.Changes, func(c address.Change) bool { return c.Node == m.Name })
		if moved || len(r.of(m).Files) > 0 {
			steps = append(steps, r.moveStep(m))
		}
	}
	if e.Spec.Kube.ControlPlanes > 0 {
		steps = append(steps, operation.Step{Name: "tell Kubernetes the new addresses", Limit: kube.RestartLimit,
			Do: r.tellKubernetes,
			Undo: func(ctx context.Context, e *lab.Env) error {
				bound, cancel := context.WithTimeout(ctx, e.Spec.Long(control.BootLimit))
				defer cancel()
				if err := state.TellAddresses(bound, e, address.Reverse(d.Changes)); err != nil && ctx.Err() == nil { // etcd does not need them
					e.Note("", "the kubeadm-config, cluster-info and kube-proxy objects may refer to the new addresses: %s", err)
				}
				return ctx.Err()
			}})
	}
	steps = append(steps, operation.Step{
		Name: "use the new addresses alone", Limit: kube.RestartLimit + state.ReportLimit,
		Do: func(ctx context.Context, e *lab.Env) error {
			if err := relocate(e.Cluster, d.Changes); err != nil {
				return err
			}
			return forget(ctx, e)
		},
		Verify: func(ctx context.Context, e *lab.Env) error {
			var list state.MemberList
			for _, name := range d.Members {
				list = append(list, state.Member{Name: name})
			}
			if err := state.WaitForMembers(ctx, e, list); err != nil {
				return err
			}
			if err := state.VerifyEqualData(ctx, e, list); err != nil {
				return err
			}
			return state.ReportOldAddresses(ctx, e, d.Changes)
		},
		Undo: func(ctx context.Context, e *lab.Env) error {
			err := operation.ForEach(nodes, func(ctx context.Context, e *lab.Env, m *lab.Node) error {
				return address.KeepOld(ctx, e, m.Host, d.Changes, state.ListPorts(m), true)
			})(ctx, e)
			return errors.Join(err, relocate(e.Cluster, address.Reverse(d.Changes)))
		},
	})
	if !e.Spec.Kube.HasPods() {
		return steps, nil
	}
	last := &steps[len(steps)-1]
	if len(kube.Servers(e.Cluster)) == 0 {
		last.Details = []string{"Kubernetes is not verified, because none of these hosts is a control plane"}
		return steps, nil
	}
	// A balancer that is not ready must not undo a cluster that serves.
	last.NoReturn = "the cluster is serving at its new addresses"
	return append(steps, operation.Step{Name: "verify that Kubernetes works on all nodes", Limit: control.LargeDataLimit, Verify: r.verifyKubernetes}), nil
}

// startSteps start the members again, which still wait for answers from the old addresses.
func (r *Readdress) startSteps(e *lab.Env) ([]operation.Step, error) {
	s := &quorum.StartMajority{Decided: *r.Decided.Majority}
	s.Decided.Nodes = slices.Clone(s.Decided.Nodes)
	var all, running []*lab.Node
	for i, p := range s.Decided.Nodes {
		m, err := e.Node(p.Name)
		if err != nil {
			return nil, err
		}
		all = append(all, m)
		if p.Ran {
			running = append(running, m)
		}
		s.Decided.Nodes[i].Ran = false
	}
	steps, err := s.Steps(e)
	if err != nil {
		return nil, err
	}
	return append([]operation.Step{{
		Name:       "stop the members, which have no quorum",
		Stops:      running,
		Acts:       []lab.Act{lab.ActOn(lab.VerbStop, all...)},
		Interrupts: true,
		Limit:      kube.RestartLimit,
		Do:         func(ctx context.Context, e *lab.Env) error { return control.Stop(ctx, e, all) },
		Verify:     func(ctx context.Context, _ *lab.Env) error { return control.VerifyStopped(ctx, all) },
		Undo:       func(ctx context.Context, e *lab.Env) error { return control.Start(ctx, e, running) },
	}}, steps...), nil
}

// of is what changes on a host.
func (r *Readdress) of(m *lab.Node) HostChange {
	i := slices.IndexFunc(r.Decided.Hosts, func(h HostChange) bool { return h.Node == m.Name })
	if i < 0 {
		return HostChange{}
	}
	return r.Decided.Hosts[i]
}

// files are those with settings. The manifest of a Pod that is stopped is at another place.
func (r *Readdress) files(m *lab.Node) []string {
	var out []string
	for _, file := range r.of(m).Files {
		out = append(out, file)
		if path.Dir(file) == path.Dir(kube.ManifestPath(lab.ProgramEtcd)) {
			out = append(out, path.Join(kube.StoppedDir, path.Base(file)))
		}
	}
	return out
}

// moveStep gives a host the new addresses in its settings, and tells the cluster where its member is.
func (r *Readdress) moveStep(m *lab.Node) operation.Step {
	member := slices.Contains(r.Decided.Members, m.Name)
	peer := slices.IndexFunc(r.Decided.Peers, func(p PeerChange) bool { return p.Node == m.Name })
	list := func(ctx context.Context, e *lab.Env, url func(PeerChange) string) error {
		if peer < 0 {
			return nil
		}
		return etcd.UpdateMember(ctx, e, m, url(r.Decided.Peers[peer]))
	}
	var restarts []*lab.Node
	if member {
		restarts = append(restarts, m)
	}
	return operation.Step{
		Name: "give " + m.Name + " the new addresses", Details: r.of(m).Files, Limit: control.LargeDataLimit,
		Acts:       []lab.Act{lab.ActOn(lab.VerbRestart, restarts...), lab.NewAct(lab.VerbAwait)},
		Interrupts: true, // if a member is missing
		Restarts:   restarts,
		Do: func(ctx context.Context, e *lab.Env) error {
			err := r.restartWith(ctx, e, m, true, func() error { return r.replaceAddresses(ctx, e, m) })
			if err == nil && member {
				err = verifyMoved(ctx, m, r.Decided.Changes)
			}
			if err != nil {
				return err
			}
			return list(ctx, e, func(p PeerChange) string { return p.New })
		},
		Undo: func(ctx context.Context, e *lab.Env) error {
			if err := r.restartWith(ctx, e, m, r.of(m).Settled, func() error { return r.restoreFiles(ctx, e, m, r.files(m)) }); err != nil {
				return err
			}
			return list(ctx, e, func(p PeerChange) string { return p.Old })
		},
	}
}

// restartWith changes the files of a host while its member is stopped.
func (r *Readdress) restartWith(ctx context.Context, e *lab.Env, m *lab.Node, settled bool, change func() error) error {
	member := slices.Contains(r.Decided.Members, m.Name)
	if member {
		if err := etcd.Stop(ctx, e, m); err != nil {
			return err
		}
	}
	if err := change(); err != nil {
		return err
	}
	if err := address.KeepOld(ctx, e, m.Host, r.Decided.Changes, state.ListPorts(m), settled); err != nil {
		return err
	}
	if err := errors.Join(restartBalancers(ctx, e, m, r.of(m).Files), restartNode(ctx, e, m, r.of(m).Files)); err != nil {
		return err
	}
	if !member {
		return nil
	}
	if err := m.Etcd.Start(ctx); err != nil {
		return err
	}
	return etcd.Ready(ctx, e, m)
}

func (r *Readdress) replaceAddresses(ctx context.Context, e *lab.Env, m *lab.Node) error {
	replace := func(old []byte) ([]byte, error) { return []byte(address.Replace(string(old), r.Decided.Changes)), nil }
	for _, file := range r.files(m) {
		if err := r.changeFile(ctx, e, m, file, replace); err != nil {
			return fmt.Errorf("%s on %s: %w", file, m.Name, err)
		}
	}
	return nil
}

// relocate makes the lab look for its members at other addresses.
func relocate(c *lab.Cluster, changes []address.Change) error {
	change := func(text string) string { return address.Replace(text, changes) }
	for _, m := range c.Nodes {
		if now := change(m.Etcd.PeerURL); now != m.Etcd.PeerURL {
			m.Etcd.PeerURL = now
		}
		m.Etcd.Address = change(m.Etcd.Address)
		if m.Leased == "" { // else clients have always used the host's own address
			m.Etcd.ClientURL, m.Etcd.LocalURL, m.Etcd.HealthURL = change(m.Etcd.ClientURL), change(m.Etcd.LocalURL), change(m.Etcd.HealthURL)
		}
	}
	if c.Relocate == nil {
		return nil
	}
	return c.Relocate(change)
}
