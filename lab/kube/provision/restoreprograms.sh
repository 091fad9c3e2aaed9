[ -d "$1" ] || exit 0
old=$1 bin=$2
shift 2
for c; do copy "$old/$c" "$bin/$c" || exit; done
for f in config.yaml kubeadm-flags.env; do copy "$old/$f" "$KUBELET_DIR"/"$f" || exit; done
for f in "$old"/manifests/*.yaml; do
	[ ! -e "$f" ] || cmp -s -- "$f" "${MANIFEST_DIR}/${f##*/}" && continue
	copy "$f" "${MANIFEST_DIR}/${f##*/}" || exit
done
