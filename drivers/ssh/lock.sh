umask 077
mkdir -p "${1%/*}" && exec 9>"$1.guard" && flock 9 || exit
if [ -e "$1" ] && [ "$(cat "$1")" != "$2" ] && [ $(($(date +%s) - $(stat -c %Y "$1"))) -lt 20 ]; then
	cat "$1"
	exit 44
fi
printf %s "$2" >"$1"
