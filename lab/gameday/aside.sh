# Sets the data of a stopped member aside. Nothing leaves its place before a copy is on disk, and it can be repeated after a crash.
#   $1 move; corrupt: the files stay, and the database loses its first pages; or back, which undoes a move
#   $2 data directory   $3 WAL directory, if it is separate   $4 where the data goes
set -e
umask 077
mode=$1 member=$2/member wal=$3 kept=$4

# The cp of uutils copies DIRECTORY/. only into a directory that exists.
make_way() {
	rm -rf -- "$2"
	case $1 in */.) mkdir -- "$2" ;; esac
}

duplicate() {
	make_way "$@"
	[ "$mode" != corrupt ] && cp -al -- "$1" "$2" 2>/dev/null && return
	make_way "$@"
	cp -a -- "$1" "$2"
}

keep() {
	mkdir -p -- "$kept.part"
	[ ! -e "$member" ] || duplicate "$member/." "$kept.part/member"
	[ $# -eq 0 ] || [ ! -e "$kept.part/member/wal" ] || mv -- "$kept.part/member/wal" "$kept.part/member/wal.unused"
	for file; do
		mkdir -p -- "$kept.part/member/wal"
		duplicate "$file" "$kept.part/member/wal/${file##*/}"
	done
	sync -f "$kept.part" 2>/dev/null || sync
	move "$kept.part" "$kept" || exit
}

# is_kept tells the rest of an interrupted move from new data.
is_kept() {
	[ -n "$wal" ] || set -- "$member"/wal/*.wal
	[ ! -e "$member/snap/db" ] || cmp -s -- "$member/snap/db" "$kept/member/snap/db" || return
	for file; do [ ! -e "$file" ] || cmp -s -- "$file" "$kept/member/wal/${file##*/}" || return; done
}

put_back() {
	duplicate "$kept/member" "$member.part"
	if [ -n "$wal" ] && [ -e "$member.part/wal" ]; then
		for file in "$member.part"/wal/*.wal; do copy "$file" "$wal/${file##*/}" || exit; done
		rm -r -- "$member.part/wal"
	fi
	sync -f "$member.part" 2>/dev/null || sync
	move "$member.part" "$member" && move "$kept" "$kept.part" || exit
	rm -rf -- "$kept.part"
}

set --
[ -z "$wal" ] || set -- "$wal"/*.wal
[ -e "${1-}" ] || set --
rm -rf -- "$kept.part" # it has only copies

if [ -e "$kept" ]; then
	is_kept "$@" || { echo "$member has other data than $kept. Has etcd been started meanwhile?" >&2; exit 1; }
else
	[ "$mode" != back ] || exit 0
	[ -e "$member" ] || [ $# -gt 0 ] || exit 0
	keep "$@"
fi

if [ "$mode" = corrupt ]; then
	dd if=/dev/zero of="$member/snap/db" bs="$(getconf PAGESIZE)" count=2 conv=notrunc 2>/dev/null
else
	rm -rf -- "$member" "$@"
fi
[ "$mode" != back ] || put_back
