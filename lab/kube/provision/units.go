package provision

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// RuntimeUnit is the [Service] part of the unit of a node's container runtime. Its
// containers survive its end. What Pods write is below dir, since the filesystem of a
// container that plays a host may be one that the kubelet can't use.
func RuntimeUnit(config, dir string) string {
	return `ExecStartPre=/bin/sh -c '` + prepareMounts + `' sh ` + dir + `/kubelet ` + kube.KubeletDir + `
ExecStartPre=/usr/bin/env ip -batch ` + dir + `/` + routesFile + `
ExecStart=/usr/bin/env containerd --config ` + config + `
Delegate=yes
KillMode=process
Restart=always
TasksMax=infinity
LimitNOFILE=1048576
`
}

// prepareMounts makes the mounts of a host as Pods need them. In a container some are
// private or read-only.
const prepareMounts = `mkdir -p "$$1" "$$2" && { mountpoint -q "$$2" || mount --bind "$$1" "$$2"; } || exit; ` +
	`mount --make-rshared /; [ -e /dev/kmsg ] || ln -s /dev/null /dev/kmsg; ` +
	`for d in /sys/fs/cgroup /sys/fs/cgroup/* /proc/sys; do [ -w "$$d" ] || mount -o remount,bind,rw "$$d"; done 2>/dev/null; :`

// KubeletUnit is the [Service] part of the unit of a kubelet. kubeadm writes its
// configuration and starts it again, under the name of KubeletAlias.
func KubeletUnit(command string) string {
	return `EnvironmentFile=-` + kube.KubeletDir + `/kubeadm-flags.env
ExecStart=` + command + ` --bootstrap-kubeconfig=` + kube.KubeadmDir + `/bootstrap-kubelet.conf --kubeconfig=` + kube.KubeadmDir + `/kubelet.conf --config=` + kube.KubeletConfig + ` $KUBELET_KUBEADM_ARGS
Restart=always
KillMode=process
`
}

// KubeletAlias is the unit of the kubelet under the name that kubeadm and operators use:
// a link to the lab's own unit.
const KubeletAlias = "/etc/systemd/system/kubelet.service"

// RemovePods ends the kubelet and the container runtime of a lab on a host, which have
// these units, and removes all that their Pods have there: processes, mounts, network,
// and the files of kubeadm. It may be called again, and where there are none.
func RemovePods(ctx context.Context, h lab.Host, kubelet, runtime string) error {
	_, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", fmt.Sprintf(removal, kube.KubeletDir, kube.RouteProtocol, kube.NetworkFile, KubeletAlias), "sh", kubelet, runtime}})
	return err
}

// removal removes the alias of the kubelet last: it says that there is something to do.
const removal = `
[ "$(readlink "%[4]s")" = "$1" ] || exit 0
systemctl stop --no-block "$@"
systemctl kill -s KILL "$@" 2>/dev/null
systemctl stop "$@"
for p in /proc/[0-9]*; do
	grep -qs kubepods "$p/cgroup" && kill -KILL "${p#/proc/}"
done
pkill -KILL -f '[c]ontainerd-shim.*/run/etcdrill-pods/' # not this script itself
sort -r /proc/self/mounts | while read -r _ dir _; do
	case $dir in %[1]s|%[1]s/*|/run/etcdrill-pods/*|/run/netns/cni-*|/var/lib/etcdrill/*/containerd/*) umount -l "$dir" ;; esac
done 2>/dev/null
rm -f /run/netns/cni-*
ip link delete cni0 2>/dev/null
ip route flush proto %[2]s 2>/dev/null
for t in iptables ip6tables; do
	if "$t-save" 2>/dev/null | grep -qE 'KUBE-|CNI-'; then "$t-save" | grep -vE 'KUBE-|CNI-' | "$t-restore"; fi
done
rm -rf /etc/kubernetes %[1]s /var/lib/cni/networks/etcdrill /run/etcdrill-pods %[3]s /var/log/pods /var/log/containers
rm -f "%[4]s"
`
