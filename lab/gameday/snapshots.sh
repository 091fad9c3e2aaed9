# Prints the time zone. Then it prints the age in seconds and the path of the newest files that have the size of a snapshot:
# whole pages and a checksum.
date +%z
timeout 3 find -H /var/backups /backup* /opt /srv /root /mnt /data* /home /tmp /var/tmp /var/lib -xdev -maxdepth 5 \
	\( -name docker -o -name 'container*' -o -name kubelet -o -name etcdrill -o -name '.?*' \) -prune \
	-o -type f -size +16k -exec stat -c '%s %Y %n' {} + 2>/dev/null |
	awk -v now="$(date +%s)" '$1 % 4096 == 32 { age = now - $2; sub(/^[0-9]+ [0-9]+ /, ""); print age, $0 }' |
	sort -n | head -n 16
