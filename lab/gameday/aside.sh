# Sets the data of a stopped member aside. Nothing leaves its place before a copy is on disk.
#   $1 move, or corrupt: the files stay, and the database loses its first pages
#   $2 data directory   $3 WAL directory, if it is separate   $4 where the data goes
set -e
umask 077
mode=$1 member=$2/member wal=$3 kept=$4

duplicate() {
	[ "$mode" = move ] && cp -al -- "$1" "$2" 2>/dev/null && return
	rm -rf -- "$2"
	cp -a -- "$1" "$2"
}

set --
[ -z "$wal" ] || set -- "$wal"/*.wal
[ -e "${1-}" ] || set --
[ -e "$member" ] || [ $# -gt 0 ] || exit 0

mkdir -p -- "${kept%/*}"
[ ! -e "$kept" ]
mkdir -- "$kept.part"
[ ! -e "$member" ] || duplicate "$member/." "$kept.part/member"
[ $# -eq 0 ] || [ ! -e "$kept.part/member/wal" ] || mv -- "$kept.part/member/wal" "$kept.part/member/wal.unused"
for file; do
	mkdir -p -- "$kept.part/member/wal"
	duplicate "$file" "$kept.part/member/wal/${file##*/}"
done
sync -f "$kept.part" 2>/dev/null || sync
move "$kept.part" "$kept" || exit

if [ "$mode" = move ]; then
	rm -rf -- "$member" "$@"
else
	dd if=/dev/zero of="$member/snap/db" bs="$(getconf PAGESIZE)" count=2 conv=notrunc 2>/dev/null
fi
