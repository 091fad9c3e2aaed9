fail() { echo "etcdrill: $1" >&2; exit 125; }
read -r _ _ _ _ group _ </proc/$$/stat || fail "no /proc: expected a Linux host"
[ "$group" = $$ ] || exec setsid sh -c "eval \"\$1\"" etcdrill "$@"
lab=$2 dir=$3 size=$4
shift 4
if [ -n "$size" ]; then
	input=$(dd bs="$size" count=1 iflag=fullblock 2>/dev/null)
	read -r end && [ "$end" = end ] || fail "the input was cut off"
fi
if [ -n "$dir" ]; then
	cd -- "$dir" 2>/dev/null || fail "cannot change to directory $dir"
else
	cd -- "$lab" 2>/dev/null || cd /proc || fail "cannot change to directory $lab"
fi
PATH=$lab/bin:$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin
export PATH
unset SUDO_COMMAND # it holds this script, which would match below
case $(export -p) in *ETCD*)
	for name in $(env | sed -En '/^ETCD_UNSUPPORTED_ARCH=/d; s/^(ETCD([CU]TL)?_[A-Za-z0-9_]*)=.*/\1/p'); do unset "$name"; done
esac
exec 3<&0
( (
	read -r _
	kill -0 $$ && kill -KILL 0
) <&3 >/dev/null 2>&1 3<&- & )
[ -n "$size" ] || exec "$@" 3<&- </dev/null
exec "$@" 3<&- <<END
${input%.}
END
