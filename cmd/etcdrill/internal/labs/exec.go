package labs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/loopback"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// The commands that lead into a lab: to its hosts, its logs, and its endpoints.

func (a commands) exec() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "exec [MEMBER] COMMAND [ARG...]",
		Short: "Run a command, such as etcdctl, on a member's host",
		Long: `exec runs a command on a member's host, with the settings etcdctl needs to reach
that member. If you don't name a member, it uses the first one that responds.`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: a.CompleteNodes,
	}
	name := cli.LabFlag(cmd)
	cmd.Flags().SetInterspersed(false) // what follows the command's name is for the command
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 2 && args[1] == "--lab" { // people put it behind the member too
			*name = args[2]
			args = slices.Delete(args, 1, 3)
		}
		c, err := a.Cluster(cmd.Context(), *name)
		if err != nil {
			return err
		}
		if target := c.Spec.Target(); !target.CanWrite {
			return exit.Usagef("exec: %s is adopted read-only, and a command may change it", target.Adopt.Name)
		}
		m, argv, err := a.findExecNode(cmd.Context(), c, args)
		if err != nil {
			return err
		}
		run := lab.Cmd{Argv: argv, Stdin: os.Stdin}
		if path.Base(argv[0]) == "etcdctl" {
			run.Argv = slices.Concat(argv[:1], etcd.ConnectFlags(m, argv), argv[1:])
		} else { // it may be a script that calls etcdctl
			run.Env = ctlEnv(m.Etcd.LocalURL, m.Etcd.PKI)
		}
		out, err := m.Host.Run(cmd.Context(), run)
		_, _ = cli.ForData(a.Out).Write(out.Stdout)
		_, _ = cli.ForData(a.Err).Write(out.Stderr)
		if e, ok := errors.AsType[*lab.ExitError](err); ok {
			return &exit.Error{Code: exit.Fail, Text: fmt.Sprintf("%s ended with %d", lab.Quote(argv), e.Code)}
		}
		return err
	}
	return cmd
}

// findExecNode parts a member that is named first from the command behind it.
// Without one it is the first that answers.
func (a commands) findExecNode(ctx context.Context, c *lab.Cluster, args []string) (*lab.Node, []string, error) {
	m, err := c.Node(args[0])
	if err == nil {
		args = args[1:]
	} else if len(args) > 1 && args[1] == "--" {
		return nil, nil, exit.Usagef("exec: %s", err)
	}
	if len(args) > 0 && args[0] == "--" {
		args = args[1:]
	}
	if len(args) == 0 {
		return nil, nil, exit.Usagef("exec: expected a command, such as etcdctl member list")
	}
	if m != nil && strings.HasPrefix(args[0], "-") {
		return nil, nil, exit.Usagef("exec: expected a command after %s, got %s", m.Name, args[0]).Advise("etcdrill's own flags go before the member: etcdrill exec %s %s", args[0], m.Name)
	}
	if m != nil {
		return m, args, nil
	}
	for i, s := range a.Parts.Look(ctx, c) {
		if s.Up {
			return c.Nodes[i], args, nil
		}
	}
	return nil, nil, exit.Usagef("exec: no member answers").Advise("name the member whose host you want: etcdrill exec %s %s", c.Nodes[0].Name, lab.Quote(args))
}

// ctlEnv is what a stock etcdctl needs to talk to a lab, with the certificates
// in pki; none when that is empty.
func ctlEnv(endpoints, pki string) []string {
	env := []string{"ETCDCTL_ENDPOINTS=" + endpoints}
	if pki != "" {
		env = append(env, "ETCDCTL_CACERT="+path.Join(pki, "ca.crt"), "ETCDCTL_CERT="+path.Join(pki, "client.crt"), "ETCDCTL_KEY="+path.Join(pki, "client.key"))
	}
	return env
}

// clientEnv is what etcdctl, kubectl and etcdrill on this machine need to use a lab.
func (a commands) clientEnv(ctx context.Context, c *lab.Cluster) ([]string, error) {
	addresses, err := a.openLoopback(ctx, c)
	if err != nil {
		return nil, err
	}
	var urls []string
	for i, s := range a.Parts.Look(ctx, c) {
		if !s.Absent {
			urls = append(urls, addresses.URL(c.Nodes[i].Etcd.ClientURL))
		}
	}
	pki := ""
	if c.TLS != nil {
		pki = filepath.Join(c.Dir, "pki")
	}
	env := append(ctlEnv(strings.Join(urls, ","), pki), "ETCDRILL_DRIVER="+c.Driver, "ETCDRILL_LAB="+c.ID)
	programs := []string{"etcdctl"}
	if len(kube.Servers(c)) > 0 {
		config := filepath.Join(c.Dir, kube.ConfigFile)
		if addresses != nil {
			if config, err = addresses.WriteKubeconfig(c); err != nil {
				return nil, err
			}
		}
		env = append(env, "KUBECONFIG="+config)
		programs = append(programs, "kubectl")
	}
	path, err := a.addTools(os.Getenv("PATH"), programs)
	if path != os.Getenv("PATH") {
		env = append(env, "PATH="+path)
	}
	return env, err
}

// serveLoopbackFlag makes `env` the process of package loopback.
const serveLoopbackFlag = "serve-loopback"

// openLoopback returns nil if this machine has a route to the lab.
func (a commands) openLoopback(ctx context.Context, c *lab.Cluster) (loopback.Addresses, error) {
	if !c.NoRoute {
		return nil, nil
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return loopback.Open(ctx, c, []string{self, "env", "--lab", c.ID, "--driver", c.Driver, "--" + serveLoopbackFlag})
}

// namedClientEnv is the environment of a client with endpoints of its own.
func (a commands) namedClientEnv(ctx context.Context, c *lab.Cluster, client stepRequest) (env []string, err error) {
	if !hasServer(c) {
		return nil, exit.Usagef("--client: only a lab of `etcdrill with` has named clients").Advise("`etcdrill with -- bash` starts a shell with such a lab")
	}
	variables, err := askServer(ctx, a.App, c, client)
	if err != nil {
		return nil, cli.Judged("--client", err)
	}
	for _, key := range []string{"ETCDCTL_ENDPOINTS", "ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY", "KUBECONFIG"} {
		if value := variables[key]; value != "" || key != "KUBECONFIG" { // empty ones replace those of the lab
			env = append(env, key+"="+value)
		}
	}
	for _, key := range []string{"ETCDCTL_USER", "ETCDCTL_PASSWORD"} {
		if client.Login {
			env = append(env, key+"="+variables[key])
		}
	}
	return env, nil
}

// shell starts the user's shell for a lab.
func (a commands) shell() *cobra.Command {
	return &cobra.Command{
		Use:   "shell [NAME]",
		Short: "Open a shell with etcdctl and kubectl set up for a lab",
		Long: `shell starts your $SHELL with the environment from ` + "`etcdrill env`" + `. If etcdctl is not installed,
the embedded one is used. kubectl comes from the cache filled by ` + "`etcdrill doctor --fetch`" + `.`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: a.CompleteLabs,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Cluster(cmd.Context(), strings.Join(args, ""))
			if err != nil {
				return err
			}
			env, err := a.clientEnv(cmd.Context(), c)
			if err != nil {
				return err
			}
			sh := exec.CommandContext(cmd.Context(), cmp.Or(os.Getenv("SHELL"), "/bin/sh"))
			sh.Stdin, sh.Stdout, sh.Stderr = os.Stdin, cli.ForChild(a.Out), cli.ForChild(a.Err)
			sh.Env = append(os.Environ(), env...)
			a.Interrupts.Set(cli.Interruption{Passes: true})
			a.Say("etcdctl and kubectl use the lab %s until you leave this shell with `exit`", c.ID)
			var exited *exec.ExitError
			if err := sh.Run(); errors.As(err, &exited) {
				return &exit.Error{Code: exited.ExitCode()} // of the last command, as shells do
			} else if err != nil {
				return err
			}
			return nil
		},
	}
}

func (a commands) env() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "env",
		Short: "Print environment variables for etcdctl and kubectl",
		Long: `env prints the variables that point etcdctl and kubectl at a lab. If etcdctl is not installed,
the embedded one is appended to PATH. kubectl comes from the cache filled by
` + "`etcdrill doctor --fetch`" + `.

If this machine has no route to the lab's containers, as with Docker Desktop, the endpoints are ports on
loopback. A background process serves them until the lab is removed.`,
		Args: cobra.NoArgs,
	}
	name := cli.LabFlag(cmd)
	unset := cmd.Flags().Bool("unset", false, "print the commands that unset the variables")
	client := cmd.Flags().String("client", "", "in etcdrill with: print the endpoints of a client of this `name`, which faults can hit alone")
	plain := cmd.Flags().Bool("plain", false, "with --client: make http endpoints, even if the lab uses TLS")
	login := cmd.Flags().Bool("login", false, "with --client: enable authentication, and print a user and a password for the client")
	serves := cmd.Flags().Bool(serveLoopbackFlag, false, "pass connections from loopback on to the lab, until it is removed")
	_ = cmd.Flags().MarkHidden(serveLoopbackFlag)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *plain && *client == "" {
			return exit.Usagef("--plain: expected --client as well")
		}
		if *login && *client == "" {
			return exit.Usagef("--login: expected --client as well")
		}
		if *unset {
			keys := []string{"ETCDCTL_ENDPOINTS", "ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY", "ETCDRILL_DRIVER", "ETCDRILL_LAB", "KUBECONFIG"}
			path, err := a.removeTools(os.Getenv("PATH"))
			if err != nil {
				return err
			}
			return a.Print(keys, func() {
				fmt.Fprintln(a.Out, "unset", strings.Join(keys, " "))
				if path != os.Getenv("PATH") {
					fmt.Fprint(a.Out, export("PATH", path))
				}
			})
		}
		c, err := a.Cluster(cmd.Context(), *name)
		if err != nil {
			return err
		}
		if *serves {
			return loopback.Serve(cmd.Context(), c)
		}
		var env []string
		if *client != "" {
			env, err = a.namedClientEnv(cmd.Context(), c, stepRequest{Client: *client, Plain: *plain, Login: *login})
		} else {
			env, err = a.clientEnv(cmd.Context(), c)
		}
		if err != nil {
			return err
		}
		settings := map[string]string{}
		var lines []string
		for _, e := range env {
			k, v, _ := strings.Cut(e, "=")
			settings[k] = v
			lines = append(lines, export(k, v))
		}
		return a.Print(settings, func() { fmt.Fprint(a.Out, strings.Join(lines, "")) })
	}
	return cmd
}

// export is a line that sets a variable in the user's shell.
func export(name, value string) string {
	return fmt.Sprintf("export %s=%s\n", name, lab.Quote([]string{value}))
}

func (a commands) logs() *cobra.Command {
	var tail int
	var program string
	cmd := &cobra.Command{
		Use:               "logs MEMBER",
		Short:             "Print the end of a member's log",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.CompleteNodes,
	}
	name := cli.LabFlag(cmd)
	cmd.Flags().StringVar(&program, "process", lab.ProgramEtcd, "show the log of this process on the node, such as kube-apiserver")
	cmd.Flags().IntVar(&tail, "bytes", 64<<10, "print this many bytes")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := a.Cluster(cmd.Context(), *name)
		if err != nil {
			return err
		}
		m, err := c.Node(args[0])
		if err != nil {
			return exit.Usagef("logs: %s", err)
		}
		p, err := m.Process(program)
		if err != nil {
			return exit.Usagef("%s", err)
		}
		log, err := p.Log(cmd.Context(), tail)
		if err != nil {
			return err
		}
		return a.Print(map[string]string{"member": m.Name, "log": string(log)}, func() { _, _ = cli.ForData(a.Out).Write(log) })
	}
	return cmd
}
