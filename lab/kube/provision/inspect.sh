for c in containerd ctr runc catatonit conntrack ethtool iptables ip mount; do
	command -v "$c" >/dev/null || missing="$missing $c"
done
for d in /opt/cni/bin /usr/lib/cni; do
	[ -x "$d/bridge" ] && cni=$d
done
[ -n "$cni" ] || missing="$missing CNI-plugins"
if [ -n "$missing" ]; then echo "it has no$missing" >&2; exit 41; fi
for d in /etc/kubernetes/manifests /var/lib/kubelet; do
	if [ -n "$(ls -A "$d" 2>/dev/null)" ]; then echo "$d is in use" >&2; exit 42; fi
done
echo "$cni"
dirname "$(readlink -f "$1")"
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then echo 2; else echo 1; fi
