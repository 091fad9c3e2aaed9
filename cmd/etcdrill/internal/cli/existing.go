package cli

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/drivers/existing"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

// ExistingFlags is the heading of the flags for a cluster that a command works on directly.
const ExistingFlags = "Flags for an existing cluster, with --inventory FILE"

// worksDirectly is the annotation of commands that can.
const worksDirectly = "direct"

// AllowExisting lets a command work on the cluster of --inventory. connects says that it talks to etcd, and changes
// that it needs a confirmation. It comes after the command's own flags, because those may have the same names.
func AllowExisting(cmd *cobra.Command, connects, changes bool) *cobra.Command {
	cmd.Annotations = map[string]string{worksDirectly: "yes"}
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.String("unit", "", "systemd `unit`, container or Compose project, if the hosts run several clusters (default: that of Kubernetes)")
	if connects {
		AllowLogin(cmd)
		f.String("cacert", "", "CA `file` on the hosts (default: etcd's trusted-ca-file)")
		f.String("cert", "", "client certificate `file` on the hosts (default: one that works)")
		f.String("key", "", "its key `file` on the hosts")
	}
	if changes {
		f.String("confirm", "", "the `code` that the plan prints, instead of typing it")
		f.Bool("lose-writes", false, "allow a plan that gives up writes")
	}
	f.VisitAll(func(flag *pflag.Flag) { GroupFlag(flag, ExistingFlags) })
	cmd.Flags().AddFlagSet(f)
	return cmd
}

// AllowLogin adds the flags with which a command logs in to the cluster of --inventory.
func AllowLogin(cmd *cobra.Command) *cobra.Command {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.String("user", "", "etcd `user`, if authentication is enabled")
	f.String("password-file", "", "`file` on this machine with the user's password (default: ask)")
	f.VisitAll(func(flag *pflag.Flag) { GroupFlag(flag, ExistingFlags) })
	cmd.Flags().AddFlagSet(f)
	return cmd
}

// flag is the value of a flag of the running command; empty if it has no such flag.
func (a *App) flag(name string) string {
	if a.Command == nil || a.Command.Flags().Lookup(name) == nil {
		return ""
	}
	return a.Command.Flags().Lookup(name).Value.String()
}

// Existing is what the running command has said and opened of an existing cluster.
type Existing struct {
	Hosts    []string // given as arguments, instead of an inventory
	Named    []string // see existing.Request
	AnySpare bool
	NoLab    bool // the inventory is meant, whatever labs there are

	decided   bool
	site      existing.Opened
	target    Target
	confirmed bool // a change was, by its code
}

// Site returns the site that the command means. It is nil if it means a lab.
func (a *App) Site(ctx context.Context, labName string) (existing.Opened, error) {
	x := a.Existing
	if a.NamesStatefulSet() && (labName != "" || len(x.Hosts) > 0) {
		return nil, exit.Usagef("--statefulset can't be combined with hosts or a lab: give one of them")
	}
	if x == nil || labName != "" {
		return nil, nil
	}
	if x.decided {
		return x.site, nil
	}
	if !a.NamesStatefulSet() && len(x.Hosts) == 0 && !x.NoLab {
		if direct, err := a.meansExisting(ctx); !direct || err != nil {
			x.decided = err == nil
			return nil, err
		}
	}
	access, err := a.readSiteAccess()
	if err != nil {
		return nil, err
	}
	site, err := a.openSite(ctx, access)
	if err != nil {
		return nil, err
	}
	x.site = site
	x.decided = true
	return site, nil
}

func (a *App) readSiteAccess() (access lab.Adopt, err error) {
	access = lab.Adopt{Name: "the cluster", Unit: a.flag("unit"), User: a.flag("user"), PasswordFile: a.flag("password-file"),
		CA: a.flag("cacert"), Cert: a.flag("cert"), Key: a.flag("key")}
	if access.User == "" && a.flag("reset-password") == "true" {
		access.PasswordFile = "" // it has the future password, not a login
	}
	if access.CAKeys, err = a.readCAKeys(); err != nil {
		return access, err
	}
	if err := askPassword(&access, "--"); err != nil {
		return access, err
	}
	if access.User != "" && access.PasswordFile != "" {
		if access.Password, err = lab.ReadPassword(access.PasswordFile); err != nil {
			return access, fmt.Errorf("password of %s: %w", access.User, err)
		}
	}
	return access, nil
}

func (a *App) openSite(ctx context.Context, access lab.Adopt) (existing.Opened, error) {
	x := a.Existing
	o := a.Options()
	way := ssh.Options{Root: o.Root, Binary: o.Binary, Inventory: o.Inventory, AcceptNew: o.AcceptNew, Say: o.Say}
	r := existing.Request{
		SSH: way, Hosts: x.Hosts, Access: access, Named: x.Named, AnySpare: x.AnySpare,
		ToolImage:      a.flag(toolImageFlag),
		NeedsMachines:  a.findNeedForHosts(),
		MayBeLockedOut: a.flag("reset-password") == "true" || a.flag("survivor") == "true",
		Say:            func(text string) { a.Say("%s", text) },
	}
	if a.NamesStatefulSet() {
		a.Interrupts.Set(Temporary)
		r.StatefulSet = &existing.StatefulSet{Name: a.flag(statefulSetFlag), Kubeconfig: a.flag("kubeconfig"), Context: a.flag("context")}
	}
	if IsTerminal(os.Stdin) {
		r.AskSudo = func(host string) (string, error) { return readHidden("Password for sudo on " + host) }
	}
	site, err := existing.Open(ctx, r)
	if err == nil && site.Bare().Spec.Target().IsConfined { // Its tool containers are removed after an interrupt.
		a.Interrupts.Set(Temporary)
	}
	return site, err
}

// findNeedForHosts names the part of the command line that doesn't work through a platform. It is empty if there is none.
func (a *App) findNeedForHosts() string {
	switch {
	case a.Command.Flags().Lookup(statefulSetFlag) == nil, a.Command.Annotations[onlyRehearses] != "":
		return CommandName(a.Command)
	case a.hasTyped("rehearse"):
		return "--rehearse"
	case backup.IsOnHost(a.flag("store")):
		return "a store on a host"
	case strings.Trim(a.flag("member"), "[]") == ssh.Localhost, slices.Contains(a.Existing.Named, ssh.Localhost):
		return "the member name " + ssh.Localhost
	}
	return ""
}

// Leave closes the existing cluster that the command has opened, if it has.
func (a *App) Leave() error {
	if !a.isOnHosts() {
		return nil
	}
	return a.Existing.site.Close(context.Background())
}

// isOnHosts tells whether the command works on the hosts of an existing cluster.
func (a *App) isOnHosts() bool { return a.Existing != nil && a.Existing.site != nil }
