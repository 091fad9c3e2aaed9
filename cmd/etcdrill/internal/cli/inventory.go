package cli

import (
	"context"
	"os"
	"slices"

	"github.com/etcdrill/etcdrill/drivers/existing"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

// --inventory can name an existing cluster, the hosts of a lab, or the host of a store. This file decides which is meant.

// HasTypedInventory is false for $ETCDRILL_INVENTORY, which never selects an existing cluster.
func (a *App) HasTypedInventory() bool {
	return a.Root != nil && a.Root.PersistentFlags().Changed("inventory") && a.Inventory != ""
}

// meansExisting is true if --inventory names the cluster that the command is about. A lab that merely exists doesn't count,
// or its state would pass for that of the hosts. If a lab could be meant as well, it refuses.
func (a *App) meansExisting(ctx context.Context) (bool, error) {
	takesExisting := a.Command != nil && a.Command.Annotations[worksDirectly] != ""
	if a.Opened != nil || !takesExisting || !a.HasTypedInventory() {
		return false, nil
	}
	kept, err := lifecycle.FindKept(a.Options().Root)
	if err != nil {
		return false, err
	}
	hosts := ssh.New(ssh.Options{Root: a.Options().Root, Inventory: a.Inventory})
	isOnHosts := func(r lifecycle.Record) bool { return r.Driver == ssh.Name && hosts.IsOnHosts(r.ID) }

	if name := os.Getenv("ETCDRILL_LAB"); name != "" {
		i := slices.IndexFunc(kept, func(r lifecycle.Record) bool { return r.ID == name })
		if i >= 0 && !isOnHosts(kept[i]) {
			return false, a.refuseTwoReadings(name+", which $ETCDRILL_LAB names", "unset ETCDRILL_LAB")
		}
		if i >= 0 || a.Driver == ssh.Name {
			a.Say("using lab %s, because $ETCDRILL_LAB is set", name)
			return false, nil
		}
	}

	switch {
	case a.Driver == ssh.Name:
		return a.meansExistingWithSSHDriver(ctx, kept)
	case a.Root.PersistentFlags().Changed("driver") && !a.isRehearsing():
		i := slices.IndexFunc(kept, func(r lifecycle.Record) bool { return r.Driver == a.Driver })
		if i >= 0 {
			return false, a.refuseTwoReadings(kept[i].ID+" of --driver "+a.Driver, "leave out --driver")
		}
	}
	return !slices.ContainsFunc(kept, isOnHosts), nil
}

// meansExistingWithSSHDriver also asks the hosts for labs.
func (a *App) meansExistingWithSSHDriver(ctx context.Context, kept []lifecycle.Record) (bool, error) {
	drv, err := a.Open()
	if err != nil || a.Command.Name() == "status" { // which lists the labs of the driver
		return false, err
	}
	labs, _ := drv.ListLabs(ctx) // a host that is down may be why the command was typed
	if slices.ContainsFunc(labs, func(l lab.FoundLab) bool { return !existing.IsOwn(l.ID) }) {
		return false, nil
	}
	if len(kept) > 0 && a.isRehearsing() { // The hosts may be meant for the copy.
		return false, a.refuseTwoReadings(kept[0].ID, "remove the lab, or choose another driver")
	}
	return true, nil
}

func (a *App) isRehearsing() bool { return a.flag("rehearse") == "true" }

func (a *App) refuseTwoReadings(labName, forCluster string) error {
	return exit.Usagef("this could mean the cluster of %s, or the lab %s", a.Inventory, labName).
		Advise("for the cluster, %s. For the lab, name it with --lab", forCluster)
}

// RefuseLabElsewhere is the error of a command that would make a lab without using the hosts of --inventory.
func (a *App) RefuseLabElsewhere() error {
	return exit.Usagef("this would start a %s lab, and the hosts of %s would not be tested", a.Driver, a.Inventory).
		Advise("add --driver ssh for a lab on those hosts. To break the cluster that runs on them, adopt it: `etcdrill help drivers`")
}

// RefuseRemovalElsewhere keeps a command from removing labs that aren't on the hosts of --inventory, and that nobody has named.
func (a *App) RefuseRemovalElsewhere() error {
	if !a.HasTypedInventory() || a.Driver == ssh.Name {
		return nil
	}
	return exit.Usagef("this would remove %s labs, not those on the hosts of %s", a.Driver, a.Inventory).
		Advise("add --driver ssh for the labs on those hosts, or leave out --inventory")
}

// SayClusterIsUnused is for a command that needs only files. store is the value of its --store.
func (a *App) SayClusterIsUnused(store string) {
	for _, name := range []string{"lab", "endpoints", "inventory"} {
		findsStore := name == "inventory" && backup.IsOnHost(store)
		if a.hasTyped(name) && !findsStore {
			a.Say("--%s has no effect here: %s works on the files alone, whichever cluster they are from", name, CommandName(a.Command))
		}
	}
}

// SayInventoryIsUnused is for a command that only asks the driver what it can do.
func (a *App) SayInventoryIsUnused() {
	if a.HasTypedInventory() && a.Driver != ssh.Name {
		a.Say("--inventory has no effect here without --driver ssh")
	}
}

// refuseUnusedInventory keeps a command from reporting on a lab when the user believes that it has looked at the hosts.
func (a *App) refuseUnusedInventory(c *lab.Cluster) error {
	mayNameCopyHosts := a.isRehearsing() || a.hasTyped("like") || a.hasTyped("on")
	hasUse := c.Driver == ssh.Name || backup.IsOnHost(a.flag("store")) || mayNameCopyHosts
	if !a.HasTypedInventory() || hasUse {
		return nil
	}
	return exit.Usagef("this would work on the %s lab %s, not on the hosts of %s", c.Driver, c.ID, a.Inventory).
		Advise("for the lab, leave out --inventory. For the cluster on those hosts, adopt it first: `etcdrill help drivers`")
}

// refuseUnusedAccess keeps a lab from standing in for a cluster whose --endpoints or --inventory was forgotten.
func (a *App) refuseUnusedAccess(c *lab.Cluster) error {
	for _, name := range []string{"unit", "cacert", "cert", "key", "user", "password-file", "confirm", caKeyFlag} {
		if a.hasTyped(name) && a.isAccessFlag(a.Command, name) && !a.HasTypedInventory() {
			return exit.Usagef("--%s is for an existing cluster, but this would work on the lab %s", name, c.ID).
				Advise("for the lab, leave out --%s. Otherwise name the cluster, for example with --inventory", name)
		}
	}
	return nil
}
