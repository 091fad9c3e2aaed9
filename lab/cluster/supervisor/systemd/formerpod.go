package systemd

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// flagsDropIn has the flags of a former Pod that have no key in a configuration file.
const flagsDropIn = "flags.conf"

// writeFormerPod gives the unit that has replaced a static Pod its configuration file. From then on, that is the owner's file.
// root is that of the file system, and empty outside of tests.
func (u *foundEtcd) writeFormerPod(ctx context.Context, root string) error {
	data, err := os.ReadFile(u.config)
	if err != nil {
		return err
	}
	wanted, err := settings.Parse(&lab.Node{Name: u.name, Etcd: lab.Etcd{Config: u.config}}, data)
	if err != nil {
		return err
	}
	file, flags := settings.FileSettings(wanted)
	if data, err = file.Text(); err != nil {
		return err
	}
	if err := replaceFile(root+supervisor.InstalledConfig, 0o600, data); err != nil || len(flags) == 0 {
		return err
	}

	command := append([]string{supervisor.InstalledBinary, "--config-file", supervisor.InstalledConfig}, flags...)
	dropIn := "[Service]\nExecStart=\nExecStart=" + strings.Join(command, " ") + "\n"
	if err := replaceFile(filepath.Join(root, supervisor.UnitDir, u.name+".d", flagsDropIn), 0o644, []byte(dropIn)); err != nil {
		return err
	}
	_, err = Systemctl(ctx, "daemon-reload")
	return err
}

func replaceFile(file string, mode os.FileMode, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return lab.ReplaceFile(file, mode, bytes.NewReader(data), true)
}
