# Says why etcdrill's agent could not run here. It changes nothing.  $1 the directory of labs
fail() { echo "$1"; exit; }
has_option() {
	awk -v dir="$(readlink -f -- "$1" || echo "$1")/" -v option=",($2)," '
		index(dir, $2 == "/" ? "/" : $2 "/") == 1 && length($2) >= longest { longest = length($2); options = "," $4 "," }
		END { exit options !~ option }' /proc/mounts
}
[ "$(id -u)" = 0 ] || fail "the login has no root privileges: log in as root, or allow sudo"
[ -d /run/systemd/system ] || fail "it doesn't run systemd"
! has_option "$1" ro || fail "$1 is on a read-only file system"
for dir in "$1" /usr/local/lib /opt; do has_option "$dir" 'noexec|ro' || exit 0; done
fail "programs can't run in $1, /usr/local/lib or /opt: one of them must be writable, and not noexec"
