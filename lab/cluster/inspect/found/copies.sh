# Prints each directory that has data of etcd, after the time of its last change. The arguments are places to look at first.
must find / -maxdepth 0 >/dev/null
need stat
limit=
! command -v timeout >/dev/null || limit="timeout 2"
search() {
	$limit find -H "$@" -xdev -maxdepth 6 \( -name docker -o -name 'container*' -o -name kubelet -o -name etcdrill -o -name '.?*' \) -prune \
		-o -type d -name snap -print 2>/dev/null
}
{
	[ $# = 0 ] || search "$@"
	# shellcheck disable=SC2046 # one word for each mount point
	search /var/lib /var/backups /var/tmp /root /tmp /srv /opt /mnt /media /data* /backup* /home /etc/kubernetes \
		$(must awk '$3 ~ /^(ext[34]|xfs|btrfs|zfs)$/ && $2 != "/" && $2 !~ /kubelet|docker|container|etcdrill/ {print $2}' /proc/mounts)
} | while read -r snap; do
	case $snap in /tmp/* | /var/tmp/*) [ "$(stat -c %u -- "$snap")" -lt 1000 ] || continue ;; esac # any user can put files there
	for file in "$snap/db" "${snap%/*}"/wal/*.wal; do
		[ ! -f "$file" ] || { echo "$(stat -c '%d:%i %Y' -- "$file") ${snap%/*}" && break; }
	done
done
