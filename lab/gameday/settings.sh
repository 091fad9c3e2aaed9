# Prints mode, owner and path of the files that say how a member and the control plane start.
#   $1 its unit, or nothing   $2… further files
unit=$1
shift
{
	printf '%s\n' "$@" /etc/kubernetes/manifests/etcd* /etc/kubernetes/manifests/kube-*
	if [ -n "$unit" ]; then
		printf '%s\n' "/etc/systemd/system/$unit" "/etc/systemd/system/$unit.d"/*.conf "/run/systemd/system/$unit.d"/*.conf
		must systemctl show -p FragmentPath -p EnvironmentFiles "$unit" | must sed 's/^[A-Za-z]*=//; s/ (ignore_errors=.*//'
	fi
} | must sort -u | while IFS= read -r file; do
	[ ! -f "$file" ] || stat -Lc '%a %u:%g %n' -- "$file" || exit
done
