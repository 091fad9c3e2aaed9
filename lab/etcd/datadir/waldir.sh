set -e
umask 077
member=$2 separate=$3 restored=$4

# twin makes a synced copy of a file, unless there is one. It never replaces other content.
twin() {
	[ -e "$2" ] || ln -- "$1" "$2" 2>/dev/null || copy "$1" "$2" || exit
	cmp -s -- "$1" "$2" || { echo "$2 differs from $1. Has etcd been started meanwhile?" >&2; exit 1; }
}

park() {
	if [ -n "$restored" ] && [ -d "$restored/member/wal" ]; then
		: >"$restored/member/wal/parked"
		flush "$restored/member/wal"
	fi
	set -- "$separate"/*.wal
	[ -e "$1" ] || set --
	[ $# -gt 0 ] || [ -e "$member" ] || return 0
	if [ ! -e "$member/wal/parked" ]; then
		# etcd ignores this one. A restore by hand leaves it.
		[ ! -e "$member/wal" ] || move "$member/wal" "$member/wal.unused" || exit
		mkdir -p -- "$member/wal.part"
		for file; do twin "$file" "$member/wal.part/${file##*/}"; done
		: >"$member/wal.part/parked"
		flush "$member/wal.part"
		move "$member/wal.part" "$member/wal" || exit
	fi
	for file; do
		twin "$file" "$member/wal/${file##*/}"
		rm -- "$file"
	done
	flush "$separate"
}

unpark() {
	if [ -e "$member/wal/parked" ]; then
		for file in "$separate"/*.wal; do
			[ ! -e "$file" ] || [ -e "$member/wal/${file##*/}" ] || { echo "$file belongs to another WAL" >&2; exit 1; }
		done
		(umask 022 && mkdir -p -m 700 -- "$separate")
		for file in "$member"/wal/*.wal; do
			[ ! -e "$file" ] || twin "$file" "$separate/${file##*/}"
		done
		flush "$separate" "$separate/.."
		move "$member/wal" "$member/wal.part" || exit
	fi
	if [ -d "$member/wal.part" ]; then # it has only copies
		rm -f -- "$member"/wal.part/* "$member"/wal.part/.*.part
		rmdir -- "$member/wal.part"
	fi
	[ ! -e "$member/wal.unused" ] || [ -e "$member/wal" ] || move "$member/wal.unused" "$member/wal"
}

if [ "$1" = park ]; then park; else unpark; fi
