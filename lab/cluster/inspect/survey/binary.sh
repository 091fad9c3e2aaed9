# Prints the version of the etcd $2 as the user $1, or one word. It runs no script, which might ignore --version and start a server.
need head timeout
if ! exists "$2"; then
	echo missing
	exit
fi
case $(must head -c 4 -- "$2" | tr -d '\000') in
*ELF) ;;
'#!'*) echo script && exit ;;
*) echo damaged && exit ;;
esac
[ -n "$1" ] || exec timeout 20 "$2" --version
need runuser
runuser -u "$1" -- timeout 20 "$2" --version
