PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
roots() {
	tc qdisc show 2>/dev/null | while read -r _ _ handle _ device place _; do
		[ "$handle" = "$1" ] && [ "$place" = root ] && echo "$device"
	done
}
for device in $(roots "$3"); do tc qdisc del dev "$device" root; done
left=$(roots "$3")
for way in "INPUT $2-in" "OUTPUT $2-out"; do
	hook=${way% *} chain=${way#* }
	iptables -w -S "$chain" >/dev/null 2>&1 || continue
	iptables -w -D "$hook" -m comment --comment "$1" -j "$chain"
	iptables -w -F "$chain" && iptables -w -X "$chain" || left="$left $chain"
done
if nft list tables inet 2>/dev/null | grep -qxF "table inet $1"; then
	nft delete table inet "$1" || left="$left $1"
fi
[ -z "$left" ] || { echo "left in the kernel: $left" >&2; exit 1; }
