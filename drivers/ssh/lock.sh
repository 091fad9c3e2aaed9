umask 077
[ "$3" = take ] || [ -e "$1" ] || exit 0
mkdir -p "${1%/*}" && exec 9<"${1%/*}" && flock 9 || exit
if [ -e "$1" ] && [ "$(cat "$1")" != "$2" ] && [ $(($(date +%s) - $(stat -c %Y "$1"))) -lt 20 ]; then
	cat "$1"
	exit 44
fi
if [ "$3" = take ]; then
	printf %s "$2" >"$1"
else
	rm -f -- "$1"
fi
