dir="$DROP_IN_DIR"/$1.d
older=${2#"~"} # The name that earlier releases gave the drop-in.
if [ ! -e "$3" ]; then
	systemctl disable -q --now "$1" 2>/dev/null
	if grep -qs "^${INSTALLED_MARK}" "$UNIT_DIR"/"$1"; then
		sed -n "s/^${INSTALLED_MARK}//p" "$UNIT_DIR"/"$1" | while IFS= read -r f; do
			rm -rf -- "$f"
			case $f in *etcd*/*) rmdir -- "${f%/*}" 2>/dev/null ;; esac
		done
		rm -f -- "$UNIT_DIR"/"$1" "$UNIT_DIR"/"$1".d/settings.conf "$UNIT_DIR"/"$1".d/flags.conf ${3:+"$3".*} "$SPARE_CONFIG".*
		rmdir -- "$UNIT_DIR"/"$1".d 2>/dev/null
		[ ! -e "$KEPT_MANIFEST" ] || { mkdir -p -m 700 "$STOPPED_DIR" && mv "$KEPT_MANIFEST" "$STOPPED_DIR"/etcd.yaml; }
		rmdir /etc/etcd "$INSTALLED_DATA" 2>/dev/null
	fi
	rm -f -- "$dir/$2" "$dir/$older"
	rmdir -- "$dir" 2>/dev/null
	systemctl reset-failed "$1" 2>/dev/null
	systemctl daemon-reload
	exit
fi
[ -z "$4" ] || systemctl enable -q "$1"
pid() { systemctl show -p MainPID --value "$1"; }
systemctl kill -s CONT "$1" 2>/dev/null
if [ -e "$dir/$2" ] || [ -e "$dir/$older" ]; then
	rm -f -- "$dir/$2" "$dir/$older"
	rmdir -- "$dir" 2>/dev/null
	systemctl daemon-reload || exit
fi
[ "$(pid "$1")" = 0 ] && [ ! -e "$5" ] || exit 0
[ "$(systemctl show -p LoadState --value "$1")" != not-found ] || exit 0 # it was uninstalled meanwhile
systemctl reset-failed "$1" 2>/dev/null
systemctl start --no-block "$1" || exit
n=0
while [ "$(pid "$1")" = 0 ]; do
	[ "$(systemctl show -p SubState --value "$1")" != auto-restart ] || exit 0 # it ends at once, and systemd starts it again
	n=$((n + 1))
	[ $n -lt 100 ] || { echo "$1 does not start" >&2; exit 1; }
	sleep 0.1
done
