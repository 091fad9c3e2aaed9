package systemd

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// Adopt implements supervisor.Keeper.
func (Supervisor) Adopt(s *found.Server, m *supervisor.Member) (string, error) {
	if m.Binary == "" && !m.Restriction.NoRestart {
		return "", fmt.Errorf("unit %s doesn't show where its etcd binary is: start it, or leave this host out of the host list", s.Unit)
	}
	m.Enabled = s.Enabled
	if s.OnDisk != nil {
		m.Command = s.OnDisk.Binary
	}
	m.EditsFiles = !m.Restriction.NoReconfigure
	if m.EditsFiles && s.OnDisk != nil && s.OnDisk.Settings.Config == "" { // Its next start won't read the file that the process has read.
		m.Config = ""
	}
	return s.Unit, nil
}

// Title implements supervisor.Keeper.
func (Supervisor) Title(p supervisor.Program) string {
	return "unit " + p.Unit
}

// State implements supervisor.Keeper.
func (Supervisor) State(ctx context.Context, h lab.Host, p supervisor.Program) (lab.ServiceState, error) {
	argv := []string{"systemctl", "show", p.Unit, "-p", "Restart," + processProperties}
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Env: []string{inUTC}, Argv: argv})
	if err != nil {
		return lab.ServiceState{}, err
	}
	shown := properties(string(out.Stdout))
	state, err := parseState(shown)
	if err != nil {
		return state, err
	}
	if restart := shown["Restart"]; restart != "" && restart != "no" {
		state.Restarts = "systemd"
	}
	return supervisor.ReadProcess(ctx, h, state)
}

// Log implements supervisor.Keeper.
func (Supervisor) Log(ctx context.Context, h lab.Host, p supervisor.Program, n int) ([]byte, error) {
	if p.LogFile == "" {
		return etcd.ReadJournal(ctx, h, p.Unit, n)
	}
	out, err := h.Run(ctx, hostfs.Read(`! exists "$1" || must tail -c "$2" "$1"`, p.LogFile, strconv.Itoa(n))) // it may never have started
	return out.Stdout, err
}

// Hold puts DropIn in place. It also makes the member's binary that of the lab, because the unit runs it when it joins again,
// and keeps the supervisor.ConfigTemplate.
func (Supervisor) Hold(ctx context.Context, h lab.Host, p supervisor.Program) error {
	const script = `[ -z "$3" ] || { rm -f -- "$4" && ln -s -- "$3" "$4"; } || exit
[ ! -e "$5" ] || copy "$5" "$6" || exit
mkdir -p -- "${1%/*}" && printf %s "$2" >"$1" && systemctl daemon-reload`
	return supervisor.RunScript(ctx, h, script, supervisor.DropInPath(p.Lab, p.Unit), fmt.Sprintf(DropIn, p.Lab),
		p.Member.Binary, path.Join(p.Dir, "bin", "etcd"), p.Member.Config, path.Join(p.Dir, supervisor.ConfigTemplate))
}

// Control implements supervisor.Keeper.
func (Supervisor) Control(p supervisor.Program) supervisor.Process {
	if p.Member == nil {
		return &unit{name: p.Unit}
	}
	return newFoundEtcd(p)
}

func newFoundEtcd(p supervisor.Program) *foundEtcd {
	return &foundEtcd{unit: unit{name: p.Unit, dropIn: supervisor.DropInPath(p.Lab, p.Unit)}, config: p.Config, found: p.Member,
		source: newSource(ownHost{}, p), grace: stopGrace, stopped: path.Join(p.Dir, supervisor.StoppedFile)}
}

// Release implements supervisor.Keeper.
func (Supervisor) Release(ctx context.Context, h lab.Host, held supervisor.Held) error {
	unsettled := ownerFiles{host: h, dir: h.Dir()}.settle(ctx)
	boot := ""
	if held.Enabled {
		boot = "enable"
	}
	script := hostfs.Define(map[string]string{"DROP_IN_DIR": supervisor.DropInDir, "INSTALLED_MARK": settings.InstalledMark,
		"UNIT_DIR":     supervisor.UnitDir,
		"SPARE_CONFIG": supervisor.InstalledConfig, "KEPT_MANIFEST": supervisor.KeptManifest, "STOPPED_DIR": kube.StoppedDir,
		"INSTALLED_DATA": settings.InstalledData})
	return errors.Join(unsettled, supervisor.RunRelease(ctx, h, held.Unit, script+releaseUnit,
		held.Unit, supervisor.DropInName(held.Lab), held.Config, boot, path.Join(h.Dir(), supervisor.StoppedFile)))
}

// DropIn, with the ID of a lab, keeps systemd from restarting a member that a fault has ended, and
// from giving a start up that waits for a quorum.
const DropIn = "# etcdrill lab %s has adopted this unit. It removes this file again.\n" +
	"[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=no\nTimeoutStartSec=infinity\n"

// releaseUnit removes a drop-in and makes sure that the unit's process runs. The unit of a removed
// member stays stopped. That of a spare host goes.
//
//	$1 unit  $2 name of the drop-in  $3 settings of etcd  $4 is empty unless the unit starts when the
//	host boots  $5 see foundEtcd.stopped
//
//go:embed releaseunit.sh
var releaseUnit string

// ControlFormerPod is Control for an etcd that was found as a static Pod, and runs in supervisor.InstalledUnit.
func ControlFormerPod(p supervisor.Program) supervisor.Process {
	member := *p.Member
	member.Binary = supervisor.InstalledBinary
	member.Enabled = true
	member.Spare = false
	member.EditsFiles = false
	member.Config = ""
	p.Member = &member

	service := newFoundEtcd(p)
	service.wasPod = true
	return service
}
