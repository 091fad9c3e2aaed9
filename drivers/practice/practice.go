// Package practice makes the lab of a game day: containers that are laid out as people's own hosts are, with an sshd and
// last night's snapshot. Everything else treats them as an existing cluster, so a practice runs the same code as the real thing.
package practice

import (
	"context"
	"crypto/ed25519"
	_ "embed"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/etcdrill/etcdrill/drivers/docker"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/fixtures/stock"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube/provision"
)

//go:embed host.sh
var hostScript string

// Snapshot is last night's, on every host.
const Snapshot = "/var/backups/etcd/snapshot.db"

// Lab is a practice lab. Its directory has the state of its cluster too, so nothing outlives it.
type Lab struct {
	*lab.Cluster
	driver  *docker.Driver
	restore restoreTool
}

// CheckPossible says why this machine can't run a practice lab.
func CheckPossible(ctx context.Context, o docker.Options, spec lab.Spec) error {
	o.Bare = true
	if lacks := docker.New(o).Capabilities(ctx).Lacks(spec.Needs()); len(lacks) > 0 {
		return fmt.Errorf("no practice lab is possible here: %s", strings.Join(lacks, "; "))
	}
	return nil
}

// Up makes the members of a spec, or one node with kubeadm. The caller calls Down, unless there is an error.
func Up(ctx context.Context, o docker.Options, id string, spec lab.Spec) (*Lab, error) {
	o.Bare = true
	driver := docker.New(o)
	c, err := driver.Up(ctx, id, spec)
	if err != nil {
		return nil, err
	}
	l := &Lab{Cluster: c, driver: driver}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	if err := l.setUp(ctx, o.KubeDir); err != nil {
		return nil, errors.Join(fmt.Errorf("can't set up the practice lab: %w", err), l.Down(ctx))
	}
	return l, nil
}

// Down removes the lab, also after an interrupt.
func (l *Lab) Down(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lifecycle.CleanUp)
	defer cancel()
	return l.driver.Down(ctx, l.ID)
}

// SSHConfig is a file for ssh -F, and the inventory.
func (l *Lab) SSHConfig() string { return filepath.Join(l.Dir, "ssh_config") }

func (l *Lab) setUp(ctx context.Context, kubeDir string) error {
	files, err := l.makeKey()
	if err != nil {
		return err
	}
	err = lab.Each(l.Nodes, func(_ int, m *lab.Node) error {
		if err := errors.Join(writeFiles(ctx, m, "/root/.ssh", files), l.uploadRelease(ctx, m)); err != nil {
			return err
		}
		if err := writeFiles(ctx, m, consoleDir, map[string][]byte{"ask.sh": askScript, "done.bash": doneScript}); err != nil {
			return err
		}
		return run(ctx, m, "prepare")
	})
	if err != nil {
		return err
	}

	l.restore, err = findRestoreTool(ctx, l.Nodes[0])
	if err != nil {
		return err
	}

	if l.Spec.Kube.Kubeadm {
		err = l.startKubernetes(ctx, kubeDir)
	} else {
		err = l.startEtcd(ctx)
	}
	if err != nil {
		return err
	}

	snapshot, err := lab.ReadFile(ctx, l.Nodes[0].Host, Snapshot)
	if err != nil {
		return err
	}
	return lab.Each(l.Nodes, func(_ int, m *lab.Node) error {
		if err := lab.WriteFile(ctx, m.Host, Snapshot, 0o600, snapshot); err != nil {
			return err
		}
		return run(ctx, m, "touch", "-d", "9 hours ago", Snapshot)
	})
}

// makeKey makes one key for the hosts and their root user, and returns the files of /root/.ssh.
func (l *Lab) makeKey() (map[string][]byte, error) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	block, err := ssh.MarshalPrivateKey(private, "")
	if err != nil {
		return nil, err
	}
	key, err := ssh.NewPublicKey(public)
	if err != nil {
		return nil, err
	}
	line := ssh.MarshalAuthorizedKey(key)
	files := map[string][]byte{"id_ed25519": pem.EncodeToMemory(block), "authorized_keys": line, "known_hosts": append([]byte("* "), line...)}

	config := ""
	for _, m := range l.Nodes {
		config += fmt.Sprintf("Host %s\n  HostName %s\n", m.Name, m.Host.Addr())
		if proxy := m.Host.(*docker.Host).ProxyCommand(); proxy != "" {
			config += "  ProxyCommand " + proxy + "\n"
		}
	}
	config += fmt.Sprintf("Host *\n  User root\n  IdentitiesOnly yes\n  IdentityFile %q\n  UserKnownHostsFile %q\n",
		filepath.Join(l.Dir, "id_ed25519"), filepath.Join(l.Dir, "known_hosts"))

	err = os.WriteFile(l.SSHConfig(), []byte(config), 0o600)
	for name, data := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(l.Dir, name), data, 0o600))
	}
	return files, err
}

func (l *Lab) uploadRelease(ctx context.Context, m *lab.Node) error {
	if l.Spec.Etcd == "" {
		return nil
	}
	for _, tool := range []string{"etcd", "etcdctl", "etcdutl"} {
		err := lab.UploadFile(ctx, m.Host, "/usr/local/bin/"+tool, 0o755, filepath.Join(l.Spec.Etcd, tool))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // etcd 3.4 has no etcdutl
			return err
		}
	}
	return nil
}

func (l *Lab) startEtcd(ctx context.Context) error {
	ca, err := ask(ctx, l.Nodes[0], "pack_ca")
	if err != nil {
		return err
	}
	var members []string
	for _, m := range l.Nodes {
		members = append(members, fmt.Sprintf("%s=https://%s:2380", m.Name, m.Host.Addr()))
	}
	err = lab.Each(l.Nodes, func(_ int, m *lab.Node) error {
		return run(ctx, m, "start_etcd", m.Name, m.Host.Addr(), strings.Join(members, ","), ca)
	})
	if err != nil {
		return err
	}
	return run(ctx, l.Nodes[0], "fill_etcd")
}

func (l *Lab) startKubernetes(ctx context.Context, kubeDir string) error {
	commands, err := provision.FindLinuxCommands(kubeDir, provision.PodCommands...)
	if err != nil {
		return err
	}
	if err := provision.DeployStacked(ctx, l.Cluster, commands); err != nil {
		return err
	}
	return run(ctx, l.Nodes[0], "fill_kubernetes")
}

func writeFiles(ctx context.Context, m *lab.Node, dir string, files map[string][]byte) (err error) {
	for name, data := range files {
		err = errors.Join(err, lab.WriteFile(ctx, m.Host, path.Join(dir, name), 0o600, data))
	}
	return err
}

func run(ctx context.Context, m *lab.Node, argv ...string) error {
	_, err := ask(ctx, m, argv...)
	return err
}

// ask returns what a command or a function of host.sh prints.
func ask(ctx context.Context, m *lab.Node, argv ...string) (string, error) {
	out, err := m.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"bash"}, Stdin: stock.Script(hostScript + lab.Quote(argv))})
	if failed, ok := errors.AsType[*lab.ExitError](err); ok {
		return "", fmt.Errorf("%s: %s: %s", m.Name, argv[0], failed.Text())
	}
	return string(out.Stdout), err
}
