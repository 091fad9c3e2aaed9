package practice

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// Shell gives the terminal to root's shell on a host, the first one by default.
func (l *Lab) Shell(ctx context.Context, host string) error {
	m, err := l.Node(cmp.Or(host, l.Nodes[0].Name))
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "\nYou are root on %s. Type exit when you are done, or want a hint.\n%s\n", m.Name, l.describe())

	cmd := exec.CommandContext(ctx, "ssh", "-q", "-F", l.SSHConfig(), "-t", m.Name, "bash", "-l")
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stderr // the standard output is for the result
	cmd.Stderr = os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it resets the terminal
	if err := cmd.Run(); cmd.ProcessState == nil {
		return err
	}
	return nil // the exit code is that of the last command that was typed
}

func (l *Lab) describe() string {
	text := "  Last night's snapshot  " + Snapshot + "\n"
	if l.Spec.Kube.Kubeadm {
		return text +
			"  etcd's manifest        " + kube.ManifestPath(lab.ProgramEtcd) + "\n" +
			"    if its data is lost  " + kube.ParkedManifest + "\n" +
			"  Certificates           " + kube.KubeadmPKI + "/etcd\n"
	}
	return text +
		"  etcd's settings        etcd.service, /etc/etcd/etcd.env\n" +
		"  Certificates           /etc/etcd/pki\n" +
		"  Hosts, for ssh         " + strings.Join(l.Names(), ", ") + "\n"
}
