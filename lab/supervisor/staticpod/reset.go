package staticpod

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/supervisor"
)

// NewResetter is for kubeadm's etcd.
func NewResetter() supervisor.Resetter { return resetter{} }

type resetter struct{}

func (resetter) Unit() string       { return "kubelet" }
func (resetter) Parked() []string   { return []string{kube.ManifestPath(lab.ProgramEtcd)} }
func (resetter) ParkedAt() []string { return []string{kube.ParkedManifest} }

func (resetter) Park(ctx context.Context, h lab.Host) error {
	return moveManifest(ctx, h, kube.ManifestPath(lab.ProgramEtcd), kube.ParkedManifest)
}

func (resetter) Unpark(ctx context.Context, h lab.Host) error {
	return moveManifest(ctx, h, kube.ParkedManifest, kube.ManifestPath(lab.ProgramEtcd))
}

func moveManifest(ctx context.Context, h lab.Host, from, to string) error {
	return supervisor.RunScript(ctx, h, `[ -e "$1" ] || exit 0; mkdir -p -m 700 -- "${2%/*}" && move "$1" "$2"`, from, to)
}

func (resetter) StartOthers(ctx context.Context, h lab.Host) error {
	return supervisor.RunScript(ctx, h, "systemctl start kubelet")
}

func (resetter) StopOthers(ctx context.Context, h lab.Host) error {
	return supervisor.RunScript(ctx, h, "systemctl stop kubelet")
}
