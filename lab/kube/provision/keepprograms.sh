[ ! -d "$1" ] || exit 0
old=$1 bin=$2
shift 2
rm -rf -- "$old.part" && mkdir -p -m 0700 -- "$old.part/manifests" || exit
for f in "$MANIFEST_DIR"/*.yaml; do [ ! -e "$f" ] || cp -p -- "$f" "$old.part/manifests/" || exit; done
cp -p -- "$KUBELET_CONFIG" "$KUBELET_DIR"/kubeadm-flags.env "$old.part/" || exit
for c; do cp -Pp -- "$bin/$c" "$old.part/" || exit; done
flush "$old.part" "$old.part"/* "$old.part"/manifests/* && move "$old.part" "$old"
