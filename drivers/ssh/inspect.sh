for p; do PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin command -v "$p" >/dev/null && echo "program $p"; done
systemd-detect-virt -cq 2>/dev/null && echo container
for p in /proc/[0-9]*; do
	read -r name <$p/comm || continue
	[ "$name" = etcd ] || continue
	case $(cat $p/cgroup) in *etcdrill-*) ;; *) echo "etcd ${p#/proc/}" ;; esac
done 2>/dev/null
:
