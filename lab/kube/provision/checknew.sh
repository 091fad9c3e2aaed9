for f in "$KUBEADM_DIR"/*.conf "$MANIFEST_DIR"/* "$STOPPED_DIR"/* "$KUBEADM_PKI"/*.* "$KUBELET_CONFIG" "$KUBELET_PAIR"; do
	[ ! -e "$f" ] || { echo "it has $f of another cluster. Take another host, or run kubeadm reset there"; exit 41; }
done
systemctl cat kubelet.service >/dev/null 2>&1 && command -v kubelet >/dev/null || { echo "it has no kubelet. Install kubelet and kubeadm"; exit 41; }
[ -S "$1" ] || { echo "no container runtime listens at $1, as on the old hosts. Install it, and start it"; exit 41; }
kubelet --version
