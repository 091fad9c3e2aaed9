umask 077
[ "$3" = take ] || [ -e "$1" ] || exit 0
[ -d "${1%/*}" ] || mkdir -p "${1%/*}" || exit
exec 9<"${1%/*}" && flock 9 || exit
if [ -e "$1" ]; then
	owner=$(cat "$1") || exit
	if [ "$owner" != "$2" ]; then
		now=$(date +%s) && renewed=$(stat -c %Y "$1") || exit
		if [ $((now - renewed)) -lt 20 ]; then
			printf %s "$owner"
			exit 44
		fi
	fi
fi
if [ "$3" = take ]; then
	printf %s "$2" >"$1"
else
	rm -f -- "$1"
fi
