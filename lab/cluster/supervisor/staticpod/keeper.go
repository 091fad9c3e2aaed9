package staticpod

import (
	"cmp"
	"context"
	_ "embed"
	"path"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// Adopt implements supervisor.Keeper.
func (Supervisor) Adopt(s *found.Server, m *supervisor.Member) (string, error) {
	m.Parked = s.Manifest == kube.ParkedManifest
	return "", nil
}

// Title implements supervisor.Keeper.
func (Supervisor) Title(supervisor.Program) string {
	return "a static Pod"
}

// State implements supervisor.Keeper.
func (Supervisor) State(ctx context.Context, h lab.Host, p supervisor.Program) (lab.ServiceState, error) {
	pods, err := found.FindPods(ctx, h)
	if err != nil {
		return lab.ServiceState{}, err
	}
	return supervisor.ReadProcess(ctx, h, lab.ServiceState{PID: pods[p.Name], Restarts: "the kubelet"})
}

// Log implements supervisor.Keeper.
func (Supervisor) Log(ctx context.Context, h lab.Host, p supervisor.Program, n int) ([]byte, error) {
	return kube.ReadPodLog(ctx, h, p.Name, n)
}

// Hold copies the binary of a running member into the lab, because it goes with the Pod.
func (Supervisor) Hold(ctx context.Context, h lab.Host, p supervisor.Program) error {
	if p.Member.Binary == "" {
		return nil
	}
	const script = `rm -f -- "$2" && cp -- "/proc/$1/exe" "$2"`
	return supervisor.RunScript(ctx, h, script, strconv.Itoa(p.Member.PID), path.Join(p.Dir, "bin", "etcd"))
}

// Control implements supervisor.Keeper.
func (Supervisor) Control(p supervisor.Program) supervisor.Process {
	pod := &staticPod{name: p.Name, parks: p.Parks}
	if p.Member != nil {
		pod.config = p.Config
		pod.started = p.Member.All
		if !p.Member.Spare { // The manifest of a new member must have its member list.
			pod.walDir = cmp.Or(p.Member.WALDir, datadir.UsualWAL(p.Member.DataDir))
		}
	}
	return pod
}

// Release is for all Pods of the host, and for its kubelet. Without held.Config, a stopped etcd stays so.
func (Supervisor) Release(ctx context.Context, h lab.Host, held supervisor.Held) error {
	if !held.Kubelet {
		return nil
	}
	script := hostfs.Define(map[string]string{"STOPPED_DIR": kube.StoppedDir}) + releasePods
	if err := supervisor.RunRelease(ctx, h, "its Pods", script, held.Config, supervisor.LabUnit(held.Lab, lab.ProgramGateway)); err != nil {
		return err
	}
	if len(held.Runs) == 0 {
		held.Runs = []string{lab.ProgramRuntime, lab.ProgramKubelet}
	}
	return supervisor.RunRelease(ctx, h, "its kubelet", startUnits, held.Runs...)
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
