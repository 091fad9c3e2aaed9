package local

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/powercut"
)

// power is the switch of a local host. While it is off, its processes are dead and it runs no commands. Other than on a
// machine, their connections are closed at once.
type power struct{ node *lab.Node }

func offMark(h lab.Host) string { return filepath.Join(h.Dir(), "off") }

func (p power) PowerOff(ctx context.Context) error {
	err := lab.Each(p.node.Processes(), func(_ int, process *lab.Process) error {
		if err := process.Signal(ctx, "KILL"); err != nil && !errors.Is(err, lab.ErrNotRunning) {
			return err
		}
		return process.Stop(ctx) // so that it is not revived
	})
	return errors.Join(err, os.WriteFile(offMark(p.node.Host), nil, 0o600))
}

func (p power) PowerOn(context.Context) error { return os.RemoveAll(offMark(p.node.Host)) }

// wrap returns the command that records the syncs of a member, if the lab wants that.
func (r record) wrap(d dir, n node, program string) []string {
	if !r.Spec.PowerCuts || program != lab.ProgramEtcd {
		return nil
	}
	home := d.host(n.Name)
	return powercut.OfMember(home, dataDir(home), r.Spec.Flags["wal-dir"]).StartCommand(d.binary())
}
