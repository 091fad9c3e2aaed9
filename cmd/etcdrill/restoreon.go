package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	embedded "go.etcd.io/etcd/api/v3/version"

	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/action"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/rebuild"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// emptyHosts is what the command line says about a restore on hosts that have no cluster.
type emptyHosts struct {
	rebuild.Roles
	etcd          string
	etcdOnly, yes bool
}

func (h *emptyHosts) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&h.Members, "on", nil, "restore it on these empty `hosts` of the inventory instead of a lab; each gets a member")
	f.StringSliceVar(&h.ControlPlanes, "control-planes", nil, "make these `hosts` the control planes (default: those of --on)")
	f.StringSliceVar(&h.Workers, "workers", nil, "make these `hosts` workers")
	f.StringVar(&h.etcd, "etcd", "", "install this `release` of etcd, or that of a directory (default: as in the backup)")
	f.BoolVar(&h.etcdOnly, "etcd-only", false, "restore etcd without Kubernetes, also without --identity")
	f.BoolVar(&h.yes, "yes", false, "do not ask whether the old hosts are off for good")
	for _, name := range []string{"on", "control-planes", "workers", "etcd", "etcd-only", "yes", "endpoint", "keep-nodes", "beside-old"} {
		groupFlag(f.Lookup(name), emptyFlags)
	}
}

// isGiven is also true without --on, so that a forgotten one never restores a lab instead.
func (h *emptyHosts) isGiven(cmd *cobra.Command) bool {
	return slices.ContainsFunc([]string{"on", "control-planes", "workers", "etcd", "etcd-only"}, cmd.Flags().Changed)
}

// check refuses flags that don't go together.
func (h *emptyHosts) check(cmd *cobra.Command, r *restore.BackupRestore) error {
	for _, list := range []*[]string{&h.Members, &h.ControlPlanes, &h.Workers} {
		*list = strings.Fields(strings.Join(*list, " "))
	}
	switch {
	case len(h.Members) == 0:
		return usage("--on is missing: the hosts that get the members")
	case len(r.On) > 0 || cmd.Flags().Changed("lab"):
		return usage("--on names hosts of the inventory, and makes a lab of its own: leave out --hosts and --lab")
	case r.Store == "":
		return usage("--store is missing: where the backup is").advise("`etcdrill backup import FILE --store DIRECTORY` makes a store of an archive")
	case h.etcdOnly && len(h.ControlPlanes)+len(h.Workers) > 0:
		return usage("--etcd-only: expected without --control-planes and --workers")
	}
	for _, list := range [][]string{slices.Concat(h.Members, h.Workers), slices.Concat(h.ControlPlanes, h.Workers)} {
		for i, name := range list {
			if slices.Index(list, name) != i {
				return usage("host %s is named twice", name)
			}
		}
	}
	return nil
}

// chooseParts decides whether Kubernetes is restored, and which etcd is installed. It returns what is lost.
func (h *emptyHosts) chooseParts(s *rebuild.Source) (lost string, err error) {
	switch {
	case s.Sealed && !h.etcdOnly:
		return "", usage("the keys in the backup are encrypted").advise("--identity FILE opens them. If that file is lost, --etcd-only restores the data with a new CA")
	case h.etcdOnly:
	case len(s.ControlPlanes) > 0:
		if len(h.ControlPlanes) == 0 {
			h.ControlPlanes = h.Members
		}
	case len(h.ControlPlanes)+len(h.Workers) > 0:
		return "", usage("no node can be made of the backup, because it lacks %s", cmp.Or(s.Lack, "Kubernetes")).advise("without --control-planes and --workers, etcd is restored alone")
	case s.Lack != "":
		lost = "lost: the control plane, because the backup lacks " + s.Lack + ". Only etcd is restored, with all objects. Without the old keys, a new control plane accepts no old kubeconfig, kubelet or token, and reads no encrypted Secret"
	}
	switch {
	case s.UsesPods(h.Roles) && h.etcd != "":
		return "", usage("--etcd: the members become static Pods, with the image that they had")
	case s.UsesPods(h.Roles), h.etcd != "", s.Release() == embedded.Version:
	case s.Release() == "":
		return "", usage("the backup does not say which release of etcd it is of, because no member answered").advise("name it, such as --etcd 3.5.21")
	default:
		h.etcd = release.Core(s.Release())
	}
	return lost, nil
}

// restoreOnEmpty restores a backup on hosts of the inventory. Their lab exists only until the operation has ended.
func (a *app) restoreOnEmpty(cmd *cobra.Command, k operation.Kind, r *restore.BackupRestore, h *emptyHosts, dry, rehearse bool) error {
	ctx := cmd.Context()
	if err := h.check(cmd, r); err != nil {
		return err
	}
	source, err := r.OpenSource(ctx, a.parts.NewEnv(&lab.Cluster{}))
	if err != nil {
		return judged(k.Name, err)
	}
	lost, err := h.chooseParts(source)
	if err != nil {
		return err
	}
	if lost != "" {
		a.say("%s", lost)
	}
	if rehearse {
		return a.rehearseOnEmpty(ctx, r, h)
	}
	if !cmd.Flags().Changed("driver") {
		a.driver = ssh.Name
	}
	if a.driver != ssh.Name {
		return usage("--on: expected hosts of an inventory, with --driver ssh").advise("--hosts names nodes of a lab")
	}
	drv, err := a.openNew()
	if err != nil {
		return err
	}
	r.Drop = true // the hosts have no data, and there will be no lab to discard the empty directories
	const id = "restore"
	if _, err := drv.Open(ctx, id); err == nil {
		return usage("the lab of an earlier restore is still there").advise("`etcdrill resume --lab %s` continues that one, `etcdrill rollback --lab %[1]s` undoes it. Then `etcdrill down %[1]s` removes the lab", id)
	}
	c, err := a.makeLab(ctx, drv, id, h.newSpec(a, id, source, dry))
	if err != nil {
		return judged(k.Name, err)
	}
	if dry {
		return errors.Join(a.printPlan(cmd, id, k.Name, r), drv.Down(context.WithoutCancel(ctx), id))
	}
	if err = drv.Keep(ctx, id); err == nil {
		err = a.onLab(ctx, id, k.Name, func(ctx context.Context, e *lab.Env) error {
			return k.Perform(ctx, e, r, operation.Options{Confirm: func(name string, steps []operation.Step) error {
				return a.confirmGone(cmd, name, steps, r.Rebuild.Gone, h.yes)
			}})
		})
	}
	if open, openErr := operation.Unfinished(c); open != nil || openErr != nil {
		a.say("lab %s stays for `etcdrill resume --lab %[1]s`. Afterwards `etcdrill down %[1]s` removes it, and the cluster stays", id)
		return errors.Join(err, openErr)
	}
	if err := errors.Join(err, drv.Down(context.WithoutCancel(ctx), id)); err != nil {
		return err
	}
	for _, m := range c.Nodes {
		a.say("etcd serves at %s", m.Etcd.ClientURL)
	}
	if len(h.ControlPlanes) > 0 {
		a.say("Kubernetes serves at https://%s. Old kubeconfigs work with this address", r.Rebuild.Endpoint)
	}
	return a.printPass(k.Name)
}

// newSpec describes the lab on the empty hosts. That of a dry run puts nothing on them.
func (h *emptyHosts) newSpec(a *app, id string, source *rebuild.Source, dry bool) (spec lab.Spec) {
	drill.Defaults(&spec)
	spec.Adopt = &lab.Adopt{Name: id, Hosts: h.Hosts(), Unit: "etcd", Empty: true}
	spec.Adopt.Plan = func(ctx context.Context, hosts []lab.Host, dir string) ([]lab.NewHost, error) {
		planned, remarks, err := source.PlanHosts(ctx, h.Roles, hosts, dir)
		for i, p := range planned {
			a.say("%s is %s at %s", hosts[i].Name(), p.Name, hosts[i].Addr())
		}
		for _, remark := range remarks {
			a.say("%s", remark)
		}
		return planned, err
	}
	if !dry {
		spec.Etcd, spec.Adopt.Confirmed = h.etcd, id
	}
	return spec
}

// confirmGone shows the plan, and asks what only people can know. No answer means no.
func (a *app) confirmGone(cmd *cobra.Command, name string, steps []operation.Step, nodes []string, yes bool) error {
	if !a.quiet {
		var plan strings.Builder
		operation.Plan(&plan, name, steps)
		fmt.Fprint(a.err, typeable(cmd, plan.String()))
	}
	question := "Are the old hosts off for good?"
	if len(nodes) > 0 {
		question = fmt.Sprintf("Kubernetes will remove %s, and start their Pods elsewhere.\n%s", lab.JoinFirst(nodes, 10), question)
	}
	if !yes && !isTerminal(os.Stdin) || a.confirm(question, yes) != nil {
		return lab.Failf("nothing was changed. Make sure that the old hosts are off for good. `yes` says that they are")
	}
	return nil
}

// rehearseOnEmpty restores the data in a lab with as many members. Nothing there acts on the objects of Kubernetes.
func (a *app) rehearseOnEmpty(ctx context.Context, r *restore.BackupRestore, h *emptyHosts) error {
	drv, err := a.openNew()
	if err != nil {
		return err
	}
	var spec lab.Spec
	drill.Defaults(&spec)
	spec.Members, spec.Etcd, spec.Quota = len(h.Members), h.etcd, 8<<30
	k := operation.Kind{Name: "restore", Doc: "Restore the data of a backup"}
	act := action.NewOperation(k)
	act.Operation = &restore.Restore{File: r.Backup, Store: r.Store, Identity: r.Identity, User: r.Login, PasswordFile: r.LoginFile, Force: true, Foreign: true, Discard: true}
	d := newRehearsal(k, act, spec)
	d.Load = nil
	_, err = a.runRehearsal(ctx, drv, d, 0)
	return err
}
