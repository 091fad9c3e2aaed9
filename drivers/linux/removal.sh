dir=$1
shift
systemctl kill -s KILL "$@" 2>/dev/null
systemctl disable --no-reload "$1" 2>/dev/null
systemctl stop "$@" 2>/dev/null
for u; do rm -f "${UNIT_DIR}/$u"; done
systemctl daemon-reload
systemctl reset-failed "$@" 2>/dev/null
umount -l "$dir/data" 2>/dev/null
for p in "$CLAIMS"/*; do
	[ "$(readlink "$p")" = "$dir" ] && rm -f "$p"
done
bin=$(readlink "$dir/bin")
case $bin in */etcdrill-bin.??????) rm -rf "$bin" ;; esac
# The second is what an interrupted claim of the directory leaves.
rm -rf "$dir" "${dir%/*}/.${dir##*/}.new."* || exit
rmdir "${dir%/*}" 2>/dev/null
:
