package practice

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

var (
	//go:embed ask.sh
	askScript []byte
	//go:embed done.bash
	doneScript []byte
)

// consoleDir has ask.sh, its requests and their replies on each host.
const consoleDir = "/usr/local/lib/gameday"

// Shell gives the terminal to root's shell on a host, the first one by default. Meanwhile answer serves the commands hint,
// noticed and done of all hosts.
func (l *Lab) Shell(ctx context.Context, host string, answer func(word string) (reply string, isDone bool)) error {
	m, err := l.Node(cmp.Or(host, l.Nodes[0].Name))
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "\nYou are root on %s. Type hint if you are stuck, and done when you have finished.\n%s\n", m.Name, l.describe())

	var serving sync.WaitGroup
	defer serving.Wait()
	ctx, end := context.WithCancel(ctx)
	defer end()
	for _, node := range l.Nodes {
		serving.Go(func() {
			if serveConsole(ctx, node.Host, answer) {
				end()
			}
		})
	}

	cmd := exec.CommandContext(ctx, "ssh", "-q", "-F", l.SSHConfig(), "-t", m.Name, "bash", "-l", "-i")
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stderr // the standard output is for the result
	cmd.Stderr = os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it resets the terminal
	if err := cmd.Run(); cmd.ProcessState == nil {
		return err
	}
	return nil // the exit code is that of the last command that was typed
}

// serveConsole answers the requests of ask.sh on a host, and tells whether the person is done. If the host fails, ask.sh
// times out and says so.
func serveConsole(ctx context.Context, h lab.Host, answer func(string) (string, bool)) bool {
	for {
		out, err := h.Run(ctx, lab.Cmd{Argv: []string{"cat", consoleDir + "/requests"}})
		if err != nil {
			return false
		}
		var word string
		var pid int
		if _, err := fmt.Sscan(string(out.Stdout), &word, &pid); err != nil {
			continue
		}
		reply, isDone := answer(word)
		if isDone {
			return true
		}
		_ = lab.WriteFile(ctx, h, fmt.Sprintf("%s/reply.%d", consoleDir, pid), 0o600, []byte(reply))
	}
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
