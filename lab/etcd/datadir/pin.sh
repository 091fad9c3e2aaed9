# $1 is one of the functions below, and $2 the list of pinned files. Each of its lines has the process that holds a file open,
# the device and inode of that file, and its path.
action=$1 list=$2
shift 2

# A process ID alone proves nothing, because the host may have booted since.
holds() { [ "$(stat -Lc %d:%i "/proc/$1/fd/3" 2>/dev/null)" = "$2" ]; }

end_holders() {
	[ -e "$1" ] || return 0
	while read -r pid inode _; do
		if holds "$pid" "$inode"; then kill "$pid"; fi
	done <"$1"
	rm -f -- "$1"
}

unpin() { end_holders "$list.new" && end_holders "$list"; }

# $1 has the directory snap, $2 is the WAL, and $3 has the data that operations have set aside.
pin() {
	need find grep sleep stat
	[ -d /proc/self/fd ] || give_up "it has no /proc"
	detach=
	! command -v setsid >/dev/null || detach=setsid
	end_holders "$list.new"
	{
		find -H "$1/snap" "$2" "$3"/before-* "$3"/left-* "$3"/back-* "$3"/undone-* -type f 2>/dev/null || :
	} | while IFS= read -r file; do
		{
			$detach sleep 86400 </dev/null >/dev/null 2>&1 &
			echo "$! $(must stat -Lc %d:%i "/proc/$!/fd/3") $file"
		} 3<"$file" || continue # etcd has just purged it.
	done >"$list.new"
	grep -q '/snap/db$' "$list.new" || give_up "its database can't be opened"
	end_holders "$list" && move "$list.new" "$list"
}

make_dir() {
	[ -d "$1" ] || { make_dir "${1%/*}" "$2" && mkdir -m 700 -- "$1" && chown "$2" -- "$1"; }
}

put_back() {
	while read -r pid inode file; do
		holds "$pid" "$inode" || give_up "$file is no longer held open"
		case $file in
		*/snap/db | *.wal) [ -s "/proc/$pid/fd/3" ] || give_up "$file was emptied" ;;
		*/[01].tmp) # etcd prepares the next file of its WAL under this name. Once that has records, its real name is unknown.
			[ -z "$(od -An -N8 -tx1 "/proc/$pid/fd/3" | tr -d ' 0\n')" ] || give_up "etcd began a new WAL file while it stopped"
			;;
		esac
	done <"$list" || exit

	while read -r pid inode file; do
		case $file in */[01].tmp) continue ;; esac
		[ "$(stat -c %d:%i -- "$file" 2>/dev/null)" != "$inode" ] || continue
		make_dir "${file%/*}" "$(stat -Lc %u:%g "/proc/$pid/fd/3")" || exit
		part=${file%/*}/.${file##*/}.part
		cp -Lp -- "/proc/$pid/fd/3" "$part" && flush "$part" && move "$part" "$file" || exit
	done <"$list"
}

case $action in
pin) pin "$@" ;;
unpin) unpin ;;
put_back) put_back ;;
esac
