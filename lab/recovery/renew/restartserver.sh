# Ends the API server in a Pod, and waits a while for the next one. That may not come before etcd is repaired.
find_server() {
	for file in $(grep -slx kube-apiserver /proc/[0-9]*/comm); do
		! grep -qsE 'kubepods.*pod[0-9a-f]{32}' "${file%/*}/cgroup" || echo "$file" | cut -d/ -f3
	done | head -n 1
}
old=$(find_server)
[ -n "$old" ] || exit 0
kill "$old"
for second in $(seq 45); do
	sleep 1
	case $(find_server) in
	"") ;;
	"$old") [ "$second" -lt 10 ] || kill -KILL "$old" ;; # it would wait a minute for open watches
	*) break ;;
	esac
done
:
