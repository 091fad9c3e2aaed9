mkdir -p "$1" && cd "$1" && exec 9<. && flock 9 || exit
lab=$2
listening=" "
for hex in $(sed -n 's/^[^:]*: [0-9A-F]*:\([0-9A-F]*\) [0-9A-F:]* 0A .*/\1/p' "$3/tcp" "$3/tcp6" 2>/dev/null); do
	listening="$listening$((0x$hex)) "
done
shift 3
by=-100
while by=$((by + 100)) && [ $by -lt 20000 ]; do
	for port; do
		case $listening in *" $((port + by)) "*) continue 2 ;; esac
	done
	[ -d "$(readlink "$by")" ] && continue
	ln -sfn "$lab" "$by" && echo "$by"
	exit
done
exit 44
