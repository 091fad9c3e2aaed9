package cli

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/drivers/existing"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/endpoint"
)

const (
	endpointFlags  = "Flags for an existing cluster, with --endpoints"
	skipVerifyFlag = "insecure-skip-tls-verify"
	timeoutFlag    = "command-timeout"
)

// AllowEndpoints lets a command work on the cluster of --endpoints. It comes after AllowExisting, whose flags it shares.
func AllowEndpoints(cmd *cobra.Command) *cobra.Command {
	f := cmd.Flags()
	f.StringSlice("endpoints", nil, "client `URLs` of the cluster, as for etcdctl; needs no ssh")
	GroupFlag(f.Lookup("endpoints"), endpointFlags)
	f.Bool(skipVerifyFlag, false, "accept any server certificate, as etcdctl does with this flag")
	f.Duration(timeoutFlag, 0, "how long a request may take, if the cluster needs more than 25s")
	GroupFlag(f.Lookup(skipVerifyFlag), endpointFlags)
	GroupFlag(f.Lookup(timeoutFlag), endpointFlags)

	for name, usage := range listAccessFlags() {
		if shared := f.Lookup(name); shared != nil {
			shared.Usage += ". With --endpoints: " + strings.ReplaceAll(usage, "`", "")
		} else {
			f.String(name, "", usage)
			GroupFlag(f.Lookup(name), endpointFlags)
		}
	}
	return cmd
}

func listAccessFlags() map[string]string {
	return map[string]string{
		"user":          "`name` or name:password; $ETCDCTL_USER",
		"password-file": "`file` to use instead of $ETCDCTL_PASSWORD",
		"cacert":        "CA `file` on this machine; $ETCDCTL_CACERT",
		"cert":          "certificate `file` on this machine; $ETCDCTL_CERT",
		"key":           "key `file` on this machine; $ETCDCTL_KEY",
	}
}

// Endpoints asks the cluster of --endpoints. It returns nil without that flag: $ETCDCTL_ENDPOINTS never selects a cluster,
// because `etcdrill env` sets it for a lab.
func (a *App) Endpoints(ctx context.Context) (*endpoint.Cluster, error) {
	if a.Command == nil || a.Command.Annotations[worksDirectly] == "" || a.Command.Flags().Lookup("endpoints") == nil {
		return nil, nil
	}
	f := a.Command.Flags()
	if !f.Changed("endpoints") {
		for _, name := range append(slices.Collect(maps.Keys(listAccessFlags())), skipVerifyFlag, timeoutFlag) {
			if f.Changed(name) && f.Lookup(name).Annotations[flagGroup][0] == endpointFlags {
				return nil, exit.Usagef("--%s: expected with --endpoints", name).Advise("leave it out")
			}
		}
		return nil, nil
	}
	for _, other := range []string{"lab", "cluster", "inventory", "driver", "unit", "fetch"} {
		if f.Changed(other) {
			return nil, exit.Usagef("--endpoints can't be combined with --%s: give one of them", other)
		}
	}
	takesOtherArguments := f.Lookup("store") != nil || f.Lookup("member") != nil
	namesLab := f.NArg() > 0 && !takesOtherArguments
	if namesLab || a.Opened != nil {
		return nil, exit.Usagef("--endpoints can't be combined with a lab. Several endpoints are separated by commas")
	}
	urls, err := f.GetStringSlice("endpoints")
	if err != nil || len(urls) == 0 {
		return nil, exit.Usagef("--endpoints: expected client URLs, such as https://10.0.0.1:2379")
	}
	access, err := a.readAccess()
	if err != nil {
		return nil, err
	}
	a.Interrupts.Set(Temporary)
	options, err := a.readEndpointOptions()
	if err != nil {
		return nil, err
	}
	c, err := endpoint.Open(ctx, urls, access, options)
	if err != nil {
		return nil, exit.Usagef("%s", err)
	}
	return c, ctx.Err()
}

func (a *App) readEndpointOptions() (o endpoint.Options, err error) {
	f := a.Command.Flags()
	for name, variable := range map[string]string{skipVerifyFlag: "ETCDCTL_INSECURE_SKIP_TLS_VERIFY", timeoutFlag: "ETCDCTL_COMMAND_TIMEOUT"} {
		value := os.Getenv(variable)
		if value == "" || f.Changed(name) {
			continue
		}
		if err := f.Lookup(name).Value.Set(value); err != nil {
			return o, exit.Usagef("%s: %s", variable, err)
		}
	}

	o.SkipVerify, _ = f.GetBool(skipVerifyFlag)
	o.Timeout, _ = f.GetDuration(timeoutFlag)
	return o, nil
}

// readAccess reads the certificates and the login as etcdctl takes them. A flag overrides its variable.
func (a *App) readAccess() (lab.Adopt, error) {
	value := func(name string) string { return cmp.Or(a.flag(name), os.Getenv("ETCDCTL_"+strings.ToUpper(name))) }
	user, password, _ := strings.Cut(value("user"), ":")
	access := lab.Adopt{Name: "the cluster", CA: value("cacert"), Cert: value("cert"), Key: value("key"), User: user, Password: cmp.Or(password, os.Getenv("ETCDCTL_PASSWORD"))}
	if file := a.flag("password-file"); file != "" {
		var err error
		if access.Password, err = lab.ReadPassword(file); err != nil {
			return access, exit.Usagef("--password-file: %s", err)
		}
		if user == "" {
			return access, exit.Usagef("--password-file: expected with --user")
		}
	}
	err := askPassword(&access, "--")
	return access, err
}

// openEndpoints makes a target of the cluster of --endpoints.
func (a *App) openEndpoints(ctx context.Context, c *endpoint.Cluster) (Target, error) {
	if err := a.identifyEndpoints(ctx, c); err != nil {
		return nil, err
	}
	for _, problem := range c.ListProblems() {
		a.Say("%s", problem)
	}
	return openCluster{c.Cluster}, nil
}

// identifyEndpoints finds the directory of a cluster whose keys can be read.
func (a *App) identifyEndpoints(ctx context.Context, c *endpoint.Cluster) error {
	if err := c.CheckAccess(ctx); err != nil {
		return Judged(CommandName(a.Command), err)
	}
	if err := existing.IdentifyEndpoints(ctx, a.Options().Root, c); err != nil {
		return (&exit.Error{Code: exit.Trouble, Text: err.Error(), Err: err}).Advise("export ETCDRILL_HOME=DIRECTORY")
	}
	return nil
}

// refuseWayIn explains why a command lacks a flag by which others reach an existing cluster. It returns nil for other errors.
func refuseWayIn(c *cobra.Command, err error) *exit.Error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if ok && unknown.GetSpecifiedName() == statefulSetFlag {
		return refuseStatefulSet(c)
	}
	if !ok || c.Flags().Lookup("lab") == nil {
		return nil
	}

	name := unknown.GetSpecifiedName()
	switch {
	case name != "endpoints" && listAccessFlags()[name] == "":
		return nil
	case c.Annotations[worksDirectly] == "":
		return exit.Usagef("%s works only on labs, so it has no --%s", CommandName(c), name).
			Advise("`etcdrill help hosts` is about your own cluster")
	case name == "endpoints":
		ways := "--inventory FILE"
		if c.Flags().Lookup(statefulSetFlag) != nil {
			ways += ", or --statefulset NAMESPACE/NAME"
		}
		return exit.Usagef("%s needs the hosts, which --endpoints doesn't reach", CommandName(c)).Advise("name them with %s", ways)
	}
	return exit.Usagef("%s doesn't log in to etcd, so it has no --%s", CommandName(c), name).Advise("leave it out")
}
