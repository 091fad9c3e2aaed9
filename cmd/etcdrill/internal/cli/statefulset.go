package cli

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/drivers/containers"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

const (
	statefulSetFlags = "Flags for etcd in a StatefulSet"
	statefulSetFlag  = "statefulset"
	toolImageFlag    = "tool-image"
)

// AllowContainers declares that a command needs no machines, so that it works on a StatefulSet and on the containers of one
// Docker engine. It comes after the command's own flags.
func AllowContainers(cmd *cobra.Command) *cobra.Command {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.String(statefulSetFlag, "", "the StatefulSet that runs etcd, as `NAMESPACE/NAME`; needs no ssh")
	f.String("context", "", "kubeconfig `context` (default: the current one)")
	f.String("kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG, then ~/.kube/config)")
	f.String(toolImageFlag, "", "`image` with a shell, to reach the volumes (default: etcd's own, or else "+supervisor.DefaultToolImage+")")
	f.VisitAll(func(flag *pflag.Flag) { GroupFlag(flag, statefulSetFlags) })
	cmd.Flags().AddFlagSet(f)
	return cmd
}

// refuseStatefulSet explains why a command lacks --statefulset.
func refuseStatefulSet(cmd *cobra.Command) *exit.Error {
	name := CommandName(cmd)
	why := "it works on labs or files"
	switch {
	case strings.HasPrefix(name, "backup"), strings.HasPrefix(name, "snapshot"):
		why = "a set has its settings in its chart, so `etcdrill snapshot save` has all that is worth saving"
	case cmd.Annotations[worksDirectly] != "":
		why = "it needs hosts of its own, or changes what belongs to the chart, and etcdrill never edits a set"
	}
	return exit.Usagef("%s doesn't work on a StatefulSet: %s", name, why).Advise("`etcdrill help containers` lists the commands that do")
}

// NamesStatefulSet tells whether the running command is about one.
func (a *App) NamesStatefulSet() bool { return a.hasTyped(statefulSetFlag) }

// ListPodNames has the names that the members of --statefulset may have. It asks nobody.
func (a *App) ListPodNames() (names []string) {
	if !a.NamesStatefulSet() {
		return nil
	}
	set := strings.ToLower(path.Base(strings.TrimSpace(a.flag(statefulSetFlag))))
	for ordinal := range 10 {
		names = append(names, fmt.Sprint(set, "-", ordinal))
	}
	return names
}

// CheckStatefulSetFlags refuses flags that name two clusters, or only a part of one.
func (a *App) CheckStatefulSetFlags() error {
	if a.Command.Flags().Lookup(statefulSetFlag) == nil {
		return nil
	}
	for _, name := range []string{"context", "kubeconfig"} {
		if a.hasTyped(name) && !a.NamesStatefulSet() {
			return exit.Usagef("--%s: expected with --statefulset NAMESPACE/NAME", name)
		}
	}
	for _, name := range []string{"lab", "cluster", "inventory", "endpoints", "driver", "unit", "fetch", "on",
		"adopt", "adopt-hosts", "adopt-unit"} {
		if a.hasTyped(name) && a.NamesStatefulSet() {
			return exit.Usagef("--statefulset can't be combined with --%s: give one of them", name)
		}
	}
	worksAsClient := a.Command.Flags().Lookup("endpoints") != nil
	if a.NamesStatefulSet() && a.hasTyped("rehearse") && !worksAsClient {
		return exit.Usagef("--statefulset can't be combined with --rehearse: give one of them")
	}
	if a.NamesStatefulSet() && a.Opened != nil {
		return exit.Usagef("--statefulset can't be combined with a lab")
	}
	return nil
}

// AdoptStatefulSet returns the driver for drills that Adoption has prepared, and the commands that release held members. It
// changes nothing.
func (a *App) AdoptStatefulSet(ctx context.Context, ds []*lab.Drill) (*containers.Driver, []string, error) {
	for _, name := range []string{"parallel", "etcd"} {
		if flag := a.Command.Flag(name); flag.Value.String() != flag.DefValue {
			return nil, nil, exit.Usagef("--%s is for labs, and can't be combined with --statefulset", name)
		}
	}
	typed := ds[0].Cluster.Adopt
	site, err := a.openSite(ctx, lab.Adopt{CA: typed.CA, Cert: typed.Cert, Key: typed.Key,
		User: typed.User, Password: typed.Password, PasswordFile: typed.PasswordFile})
	if err != nil {
		return nil, nil, err
	}
	driver := &containers.Driver{Site: site.(*containers.Site)}
	releaseCommands, err := driver.CheckDrills(ctx, ds)
	return driver, releaseCommands, err
}
