package linux

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/drivers/internal/netfilter"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// dropInDir is where systemd finds what holds until the next boot.
const dropInDir = "/run/systemd/system"

// adoptedFile, in the lab's directory on a host, says what was adopted there.
const adoptedFile = "adopted"

// adoption is the content of adoptedFile.
type adoption struct {
	Unit      string `json:"unit"`                // of etcd; empty: a static Pod, or none
	Config    string `json:"config"`              // its settings. The file doesn't exist while it is no member.
	Enabled   bool   `json:"enabled"`             // the unit starts when the host boots
	Kubelet   bool   `json:"kubelet"`             // it has one
	Container string `json:"container,omitempty"` // see Found
	// Runs has the units of the kubelet and of its container runtime. Older versions did not record them.
	Runs []string `json:"runs,omitempty"`
}

// dropIn keeps systemd from restarting a member that a fault has ended, and
// from giving a start up that waits for a quorum.
const dropIn = "# etcdrill lab %s has adopted this unit. It removes this file again.\n[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=no\nTimeoutStartSec=infinity\n"

func dropInName(id string) string { return "etcdrill-" + id + ".conf" }

func dropInPath(id, unit string) string { return path.Join(dropInDir, unit+".d", dropInName(id)) }

// holdPrograms notes what was adopted, and puts the drop-in of the member's unit in place.
func holdPrograms(ctx context.Context, h lab.Host, n Node, id string) error {
	unit := n.Units[lab.ProgramEtcd]
	_, kubelet := n.Units[lab.ProgramKubelet]
	if n.Found != nil && unit == "" && n.Found.Container == "" { // a kubelet that runs only etcd, and has joined no cluster
		kubelet = true
	}
	var runs []string
	for _, program := range []string{lab.ProgramRuntime, lab.ProgramKubelet} {
		if u := n.Units[program]; u != "" {
			runs = append(runs, u)
		}
	}
	data, err := json.Marshal(adoption{Container: n.containerOf(lab.ProgramEtcd), Unit: unit, Config: n.config(), Enabled: n.Found != nil && n.Found.Enabled, Kubelet: kubelet, Runs: runs})
	if err == nil {
		err = lab.WriteFile(ctx, h, path.Join(n.Dir, adoptedFile), 0o600, data)
	}
	if err == nil && n.Found != nil && n.Found.Stopped {
		err = lab.WriteFile(ctx, h, path.Join(n.Dir, stoppedFile), 0o600, nil)
	}
	if err == nil && n.containerOf(lab.ProgramEtcd) != "" {
		err = n.saveContainer(ctx, h)
	}
	if err != nil || unit == "" {
		return err
	}
	script := `mkdir -p -- "${1%/*}" && printf %s "$2" >"$1" && systemctl daemon-reload`
	_, err = h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", script, "sh", dropInPath(id, unit), fmt.Sprintf(dropIn, id)}})
	return err
}

// refuseHeld refuses a host on which another lab or command holds the same programs. Other clusters there don't count.
func refuseHeld(ctx context.Context, h lab.Host, n Node) error {
	unit := n.Units[lab.ProgramEtcd]
	argv := []string{"find", path.Join(dropInDir, unit+".d"), path.Dir(h.Dir()), "-maxdepth", "2",
		"-name", dropInName("*"), "-o", "-name", adoptedFile}
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: argv})
	if exit := (*lab.ExitError)(nil); err != nil && (!errors.As(err, &exit) || exit.Code != 1) { // no such directory
		return err
	}

	for line := range strings.Lines(string(out.Stdout)) {
		file := strings.TrimSpace(line)
		var other adoption
		data, err := lab.ReadFile(ctx, h, file)
		if err != nil || json.Unmarshal(data, &other) != nil || other.overlaps(n) {
			return fmt.Errorf("%s: already in use by another etcdrill lab or command: %s", h.Name(), file)
		}
	}
	return nil
}

func (a adoption) overlaps(n Node) bool {
	return a.Kubelet || a.Unit == n.Units[lab.ProgramEtcd] || a.Config == n.config()
}

// KeepStopped makes sure that the end of a single command starts no member that the command has found stopped. Either
// a step has started it, or a rollback has stopped it again.
func KeepStopped(ctx context.Context, r Record, h lab.Host) error {
	at := slices.IndexFunc(r.Nodes, func(n Node) bool { return n.Name == h.Name() && n.Found != nil && n.Found.Stopped })
	if at < 0 || !r.Spec.IsDirect() {
		return nil
	}
	return lab.WriteFile(ctx, h, path.Join(r.Nodes[at].Dir, stoppedFile), 0o600, nil)
}

// releasePods puts the manifests of stopped Pods back and resumes what is paused. An etcd
// without settings is no member any more: it would found a cluster of its own.
//
//	$1 settings of etcd  $2 unit of the gateway, which has the port of a stopped etcd
//
//go:embed releasepods.sh
var releasePods string

// startUnits resumes and starts those units that the host has: its container runtime may be another one.
//
//go:embed startunits.sh
var startUnits string

// releaseUnit removes a drop-in and makes sure that the unit's process runs. The unit of a removed
// member stays stopped. That of a spare host goes.
//
//	$1 unit  $2 name of the drop-in  $3 settings of etcd  $4 is empty unless the unit starts when the
//	host boots  $5 see foundEtcd.stopped
//
//go:embed releaseunit.sh
var releaseUnit string

// ReleasePrograms leaves what was adopted on a host to itself: nothing holds its units,
// Pods and links any more, and its programs run. nil where nothing was adopted.
func ReleasePrograms(ctx context.Context, h lab.Host, id string) error {
	data, err := lab.ReadFile(ctx, h, path.Join(h.Dir(), adoptedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var was adoption
	if err := json.Unmarshal(data, &was); err != nil {
		return fmt.Errorf("%s: %s: %w", h.Name(), adoptedFile, err)
	}
	run := func(what string, script ...string) error {
		_, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: append([]string{"sh", "-c", script[0], "sh"}, script[1:]...)})
		if exit := (*lab.ExitError)(nil); errors.As(err, &exit) {
			err = fmt.Errorf("%s: %s can't be left to itself: %s", h.Name(), what, exit.Text())
		}
		return err
	}
	if was.Kubelet {
		runner, err := readRunner(ctx, h, h.Dir())
		if err != nil {
			return err
		}
		pod, config := isRunAsPod(runner, was.Unit), was.Config
		if !pod {
			config = "" // an old manifest must not start a second etcd
		}
		script := hostfs.Define(map[string]string{"STOPPED_DIR": kube.StoppedDir}) + releasePods
		if err := run("its Pods", script, config, programUnit(id, lab.ProgramGateway)); err != nil {
			return err
		}
		if len(was.Runs) == 0 {
			was.Runs = []string{lab.ProgramRuntime, lab.ProgramKubelet}
		}
		if err := run("its kubelet", append([]string{startUnits}, was.Runs...)...); err != nil {
			return err
		}
		if was.Unit == "" && runner != "" {
			was.Unit, was.Enabled = movedUnit, true
		}
		if pod {
			was.Config = "" // its service is not needed any more
		}
	}
	if was.Container != "" {
		err = run("its container", releaseContainer, was.Container, path.Join(h.Dir(), stoppedFile))
	}
	if was.Unit != "" {
		boot := ""
		if was.Enabled {
			boot = "enable"
		}
		script := hostfs.Define(map[string]string{"DROP_IN_DIR": dropInDir, "INSTALLED_MARK": settings.InstalledMark, "UNIT_DIR": unitDir, "SPARE_CONFIG": spareConfig, "KEPT_MANIFEST": keptManifest, "STOPPED_DIR": kube.StoppedDir, "INSTALLED_DATA": settings.InstalledData}) + releaseUnit
		err = run(was.Unit, script, was.Unit, dropInName(id), was.Config, boot, path.Join(h.Dir(), stoppedFile))
	}
	return errors.Join(err, netfilter.Remove(ctx, h, id))
}
