// Package tools makes one executable be many: called as etcd, etcdctl or
// etcdutl, it is that tool of the etcd release this module is built with; called as
// etcd-gateway, it is the gateway of an API server;
// called with a hidden word, it is the supervisor of a local lab, the agent of a
// host, or a helper of a driver.
//
// The local driver gives each host of a lab hard links of the running
// executable under those names, so a lab needs no installed etcd. Every
// program that uses the local driver, a test too, begins with
//
//	if handled, code := tools.Main(os.Args); handled {
//		os.Exit(code)
//	}
package tools

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/etcdctl/v3/ctlv3"
	"go.etcd.io/etcd/etcdutl/v3/etcdutl"
	"go.etcd.io/etcd/pkg/v3/cobrautl"
	"go.etcd.io/etcd/server/v3/etcdmain"

	"github.com/etcdrill/etcdrill/drivers/apps"
	"github.com/etcdrill/etcdrill/drivers/internal/dns"
	"github.com/etcdrill/etcdrill/drivers/internal/host"
	"github.com/etcdrill/etcdrill/drivers/internal/strace"
	"github.com/etcdrill/etcdrill/drivers/kind"
	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/powercut"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/kube/gateway"
)

// Main looks at how the executable was called, args being os.Args, and does
// the work when it was called as one of the tools or as a supervisor. The
// tools of etcd mostly end the process themselves, with their own exit codes;
// when Main returns with handled, the caller ends it with code.
//
// When it was called as anything else Main returns false at once.
func Main(args []string) (handled bool, code int) {
	if len(args) == 0 {
		return false, 0
	}
	tool := filepath.Base(args[0])
	if tool == "etcd" || tool == "etcdctl" || tool == "etcdutl" || tool == lab.ProgramGateway {
		dns.Use()
	}
	switch tool {
	case "etcd":
		etcdmain.Main(args)
		return true, 0
	case lab.ProgramGateway:
		return true, runWithConfig(args[1:], func(file string) error { return gateway.Run(context.Background(), file) })
	case "etcdctl":
		ctlv3.MustStart()
		return true, 0
	case "etcdutl":
		if err := newEtcdutl().Execute(); err != nil {
			cobrautl.ExitWithError(cobrautl.ExitError, err)
		}
		return true, 0
	}
	// etcdctl's package makes every command line built with cobra in this
	// process accept unique prefixes of commands. Ours does not want that.
	cobra.EnablePrefixMatching = false
	if len(args) < 2 {
		return false, 0
	}
	switch args[1] {
	case local.SuperviseWord:
		return true, local.Supervise(args[2:])
	case apps.KeepWord:
		return true, apps.Keep(args[2:])
	case datadir.JobWord:
		return true, datadir.DoJob(args[2:])
	case powercut.Word:
		return true, powercut.Main(args[2:])
	case strace.ConsentWord:
		return true, strace.Consent(args[2:])
	case host.Word:
		return true, host.Serve(args[2:])
	case host.IdentifyWord:
		return true, host.Identify(args[2:])
	case linux.AgentWord:
		return true, runWithConfig(args[2:], linux.RunAgent)
	case linux.RequestWord:
		return true, linux.Request(args[2:])
	case linux.SignWord:
		return true, linux.Sign(args[2:])
	case kind.CreateWord:
		return true, kind.Create(args[2:])
	}
	return false, 0
}

// runWithConfig runs a program whose only argument is its configuration file, and returns the exit code.
func runWithConfig(args []string, run func(file string) error) int {
	if len(args) != 1 {
		fmt.Fprintln(os.Stderr, "expected a configuration file")
		return 2
	}
	if err := run(args[0]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// newEtcdutl puts the root of etcdutl together again: its own lives in a
// package main, which cannot be imported.
func newEtcdutl() *cobra.Command {
	root := &cobra.Command{Use: "etcdutl", Short: "An administrative command line tool for etcd3."}
	root.PersistentFlags().DurationVar(&etcdutl.FlockTimeout, "timeout", 10*time.Second, "time to wait to obtain a file lock on db file, 0 to block indefinitely")
	root.PersistentFlags().StringVarP(&etcdutl.OutputFormat, "write-out", "w", "simple", "set the output format (fields, json, protobuf, simple, table)")
	root.AddCommand(
		etcdutl.NewDefragCommand(),
		etcdutl.NewSnapshotCommand(),
		etcdutl.NewHashKVCommand(),
		etcdutl.NewVersionCommand(),
		etcdutl.NewCompletionCommand(),
		etcdutl.NewMigrateCommand(),
	)
	root.SetHelpTemplate(`{{.UsageString}}`) // help shows the usage and nothing else
	return root
}
