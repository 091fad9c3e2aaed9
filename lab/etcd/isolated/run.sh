# Runs the command in the arguments. A line of input stops it politely. The end of the input kills its process group, so it
# also ends when etcdrill dies.
exec 3<&0
(
	read -r _ && kill -TERM $$
	cat
	kill -KILL 0
) <&3 >/dev/null 2>&1 &

# No variable such as ETCD_WAL_DIR may lead etcd to real files. The `env -i` of some uutils would stay etcd's parent, and get its signals.
set -f
variables=$(env) || exit
for word in $variables; do
	case ${word%%=*} in
	PATH | LD_LIBRARY_PATH | ETCD_UNSUPPORTED_ARCH | '' | [0-9]* | *[!A-Za-z0-9_]*) ;;
	*) command unset "${word%%=*}" 2>/dev/null ;;
	esac
done

# While etcd replays its log it still knows its peers, so a dead proxy gets its requests to them.
export HTTP_PROXY=http://127.0.0.1:0 HTTPS_PROXY=http://127.0.0.1:0
exec "$@" 3<&- 2>&1 </dev/null
