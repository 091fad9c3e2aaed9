# Prints a line for each Pod that has a running container. $1 is containerd's socket, and $2 a filter for the Pods' sandboxes.
set -e
socket=$1
runtime() { ctr -a "$socket" -n k8s.io "$@"; }
tasks=$(runtime tasks list)
runs() { echo "$tasks" | grep -qE "^$1 .*RUNNING"; }

sandboxes=$(runtime containers list -q "$2")
for sandbox in $sandboxes; do
	runs "$sandbox" || continue
	info=$(runtime containers info "$sandbox")
	uid=$(echo "$info" | sed -n 's/.*"io.kubernetes.pod.uid": *"\([^"]*\)".*/\1/p' | head -n 1)
	containers=$(runtime containers list -q "labels.\"io.kubernetes.pod.uid\"==\"$uid\",labels.\"io.cri-containerd.kind\"==container")
	for container in $containers; do
		if runs "$container"; then
			echo "$sandbox RUNNING"
			break
		fi
	done
done
