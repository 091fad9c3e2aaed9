package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
)

// addEmptyFlags adds the flags of a restore on hosts that have no cluster.
func addEmptyFlags(cmd *cobra.Command, h *restore.OnEmpty) {
	f := cmd.Flags()
	f.StringSliceVar(&h.Members, "on", nil, "restore it on these empty `hosts` of the inventory instead of a lab; each gets a member")
	f.StringSliceVar(&h.ControlPlanes, "control-planes", nil, "make these `hosts` the control planes (default: those of --on)")
	f.StringSliceVar(&h.Workers, "workers", nil, "make these `hosts` workers")
	f.StringVar(&h.Etcd, "etcd", "", "install this etcd `version`, or that of a directory (default: as in the backup)")
	f.BoolVar(&h.EtcdOnly, "etcd-only", false, "restore etcd without Kubernetes, also without --identity")
	f.BoolVar(&h.Yes, "yes", false, "do not ask whether the old hosts are off for good")
	for _, name := range []string{"on", "control-planes", "workers", "etcd", "etcd-only", "yes", "endpoint", "keep-nodes", "beside-old"} {
		cli.GroupFlag(f.Lookup(name), cli.EmptyFlags)
	}
}

// isOnEmpty is also true without --on, so that a forgotten one never restores a lab instead.
func isOnEmpty(cmd *cobra.Command) bool {
	return slices.ContainsFunc([]string{"on", "control-planes", "workers", "etcd", "etcd-only"}, cmd.Flags().Changed)
}

// restoreOnEmpty restores a backup on hosts of the inventory. Their lab exists only until the operation has ended.
func (a commands) restoreOnEmpty(cmd *cobra.Command, k operation.Kind, r *restore.BackupRestore, h *restore.OnEmpty, dry, rehearse bool) error {
	ctx := cmd.Context()
	if err := h.Check(r, cmd.Flags().Changed("lab")); err != nil {
		return err
	}
	source, err := r.OpenSource(ctx, a.Parts.NewEnv(&lab.Cluster{}))
	if err != nil {
		return cli.Judged(k.Name, err)
	}
	lost, err := h.ChooseParts(source)
	if err != nil {
		return err
	}
	if lost != "" {
		a.Say("%s", lost)
	}
	if rehearse {
		return a.rehearseOnEmpty(ctx, r, h)
	}
	if !cmd.Flags().Changed("driver") {
		a.Driver = ssh.Name
	}
	if a.Driver != ssh.Name {
		return exit.Usagef("--on: expected hosts of an inventory, with --driver ssh").Advise("--hosts names nodes of a lab")
	}
	drv, err := a.OpenNew()
	if err != nil {
		return err
	}
	r.Drop = true // the hosts have no data, and there will be no lab to discard the empty directories
	const id = "restore"
	if _, err := drv.Open(ctx, id); err == nil {
		return exit.Usagef("the lab of an earlier restore is still there").Advise("`etcdrill resume --lab %s` continues that one. "+
			"Until its point of no return, `etcdrill rollback --lab %[1]s` undoes it. Then `etcdrill down %[1]s` removes the lab", id)
	}
	var spec lab.Spec
	drill.Defaults(&spec)
	h.FillSpec(&spec, a.Say, id, source, dry)
	c, err := a.MakeLab(ctx, drv, id, spec)
	if err != nil {
		return cli.Judged(k.Name, err)
	}
	if dry {
		return errors.Join(a.printPlan(cmd, id, k.Name, r), drv.Down(context.WithoutCancel(ctx), id))
	}
	change := newChange(k, r)
	decided := func() *restore.RebuildPlan { return change.Decided().(*restore.BackupRestore).Rebuild }
	request := cli.Request{Name: k.Name, Lab: id, Change: change, Needs: k.Needs}
	if !h.Yes {
		request.OnLab = func(gate.Plan) error { return a.confirmGone(decided().Gone) }
	}
	if err = drv.Keep(ctx, id); err == nil {
		err = a.Pass(ctx, request)
	}
	if open, openErr := operation.Unfinished(c); open != nil || openErr != nil {
		a.Say("lab %s stays for `etcdrill resume --lab %[1]s`. Afterwards `etcdrill down %[1]s` removes it, and the cluster stays", id)
		return errors.Join(err, openErr)
	}
	if err := errors.Join(err, drv.Down(context.WithoutCancel(ctx), id)); err != nil {
		return err
	}
	for _, m := range c.Nodes {
		a.Say("etcd serves at %s", m.Etcd.ClientURL)
	}
	if len(h.ControlPlanes) > 0 {
		a.Say("Kubernetes serves at https://%s. Old kubeconfigs work with this address", decided().Endpoint)
	}
	return a.PrintPass(k.Name)
}

// confirmGone asks what only people can know. No answer means no.
func (a commands) confirmGone(nodes []string) error {
	question := "Are the old hosts off for good?"
	if len(nodes) > 0 {
		question = fmt.Sprintf("Kubernetes will remove %s, and start their Pods elsewhere.\n%s", lab.JoinFirst(nodes, 10), question)
	}
	if a.Consent(question, "--yes", false) != nil {
		return lab.Failf("nothing was changed. Make sure that the old hosts are off for good. `yes` says that they are")
	}
	return nil
}

// rehearseOnEmpty restores the data in a lab with as many members. Nothing there acts on the objects of Kubernetes.
func (a commands) rehearseOnEmpty(ctx context.Context, r *restore.BackupRestore, h *restore.OnEmpty) error {
	drv, err := a.OpenNewBesideInventory()
	if err != nil {
		return err
	}
	_, err = drills.RunRehearsal(ctx, a.App, drv, rehearsal.DrillOfBackup(r, len(h.Members), h.Etcd), 0)
	return err
}
