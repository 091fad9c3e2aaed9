# Copies the owners and modes of files from a member's host to a spare host.
#
#   list FROM TO...              prints a line for each TO and for the directories above it, with the kind, mode and owner of its FROM
#   directories USER DATA_DIR    reads those lines, and creates etcd's user and the directories that are missing
#   files USER                   reads them too, and gives the files their owners and modes
step=$1
shift
if [ "$step" = list ]; then
	show() {
		[ -n "$1" ] && [ -n "$2" ] || return 0
		show "${1%/*}" "${2%/*}"
		exists "$1" || return 0
		if [ -d "$1" ]; then kind=directories; else kind=files; fi
		printf '%s %s %s\n' $kind "$(must stat -Lc '%a %U:%G' -- "$1")" "$2"
	}
	while [ $# -gt 0 ]; do
		show "$1" "$2"
		shift 2
	done
	exit 0
fi

user=${1:-root}
id -- "$user" >/dev/null 2>&1 ||
	PATH=$PATH:/usr/sbin useradd --system --user-group --home-dir "$2" --shell /usr/sbin/nologin -- "$user" || exit
while read -r kind mode owner file; do
	[ "$kind" = "$step" ] || continue
	if [ "$kind" = directories ]; then
		! exists "$file" || continue
		must mkdir -m 700 -- "$file"
	fi
	exists "$file" || continue
	# An account that this host lacks may be the one that lets etcd read the file.
	chown -- "$owner" "$file" 2>/dev/null || must chown -- "$user:" "$file"
	must chmod -- "$mode" "$file"
done
