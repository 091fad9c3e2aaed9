# Stops a member, whatever a repair has made of it.
#   $1 its unit; nothing for a static Pod   $2… its processes
unit=$1
shift
if [ -n "$unit" ]; then
	systemctl stop "$unit" || [ "$(systemctl show -p MainPID --value "$unit")" = 0 ] || exit
else
	systemctl stop kubelet || exit
	# The kubelet may just have started another one.
	for comm in /proc/[0-9]*/comm; do
		pid=${comm#/proc/} pid=${pid%/comm}
		grep -qsx etcd "$comm" && grep -qsF -- "$PEER_URL" "/proc/$pid/cmdline" && set -- "$@" "$pid"
	done
fi

for pid; do
	tries=0
	while grep -qsa etcd "/proc/$pid/cmdline"; do
		case $tries in
		0) kill "$pid" && kill -CONT "$pid" ;;
		100) kill -KILL "$pid" ;;
		300) echo "process $pid doesn't end" >&2 && exit 1 ;;
		esac
		tries=$((tries + 1))
		sleep 0.1
	done
done
:
