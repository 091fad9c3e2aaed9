[ "$(readlink "$KUBELET_ALIAS")" = "$1" ] || exit 0
systemctl stop --no-block "$@"
systemctl kill -s KILL "$@" 2>/dev/null
systemctl stop "$@"
for p in /proc/[0-9]*; do
	grep -qs kubepods "$p/cgroup" && kill -KILL "${p#/proc/}"
done
pkill -KILL -f '[c]ontainerd-shim.*/run/etcdrill-pods/' # not this script itself
sort -r /proc/self/mounts | while read -r _ dir _; do
	case $dir in "$KUBELET_DIR"|"$KUBELET_DIR"/*|/run/etcdrill-pods/*|/run/netns/cni-*|/var/lib/etcdrill/*/containerd/*) umount -l "$dir" ;; esac
done 2>/dev/null
rm -f /run/netns/cni-*
ip link delete cni0 2>/dev/null
ip route flush proto "$ROUTE_PROTOCOL" 2>/dev/null
for t in iptables ip6tables; do
	if "$t-save" 2>/dev/null | grep -qE 'KUBE-|CNI-'; then "$t-save" | grep -vE 'KUBE-|CNI-' | "$t-restore"; fi
done
rm -rf /etc/kubernetes "$KUBELET_DIR" /var/lib/cni/networks/etcdrill /run/etcdrill-pods "$NETWORK_FILE" /var/log/pods /var/log/containers
rm -f "${KUBELET_ALIAS}"
