# What the generator does on a host, with stock tools only. The functions of fixtures/stock and the site's variables come first.
# shellcheck shell=bash disable=SC2154
own=/run/incident
bin=/opt/releases/v$release
manifest=/etc/kubernetes/manifests/etcd.yaml
wal=${wal_dir:-$data/member/wal}
peer=$scheme://$ip:2380
name=n$n
program=/usr/local/bin/etcd
service="Type=notify Restart=$restart RestartSec=8 TimeoutStartSec=0 TimeoutStopSec=8 Environment=GOMAXPROCS=1"
valid_from='-1 year'
in_docker() { [ "$unit" = docker ]; }
! in_docker || name=default peer=http://localhost:2380
container=shop-etcd-1
client_ip=$ip
! in_docker || client_ip=192.0.2.3
[ "$style" != kubeadm ] || pki=/etc/kubernetes/pki/etcd
by_hand() { [ -e /usr/local/bin/kvd ]; }

ctl() {
	local flags=(--endpoints "$scheme://$client_ip:2379" --dial-timeout 5s --command-timeout 10s)
	[ "$scheme" = http ] || flags+=(--cacert "$pki/ca.crt" --cert "$own/client.pem" --key "$own/client.pem")
	[ ! -e $own/login ] || flags+=(--user root:secret)
	"$bin/etcdctl" "${flags[@]}" "$@"
}

quickly() { ctl --dial-timeout 3s --command-timeout 3s "$@"; }

# write stores a batch: a user and a role with their rights, a lease, a deletion and keys. Its name is in each value, so that
# grep finds the files that have it.
write() {
	local part
	retry 90 write_lock "$1"
	retry 30 add_once user "$1" --new-user-password secret
	retry 30 add_once role "$1"
	retry 30 write_rights "$1"
	[ "$1" != old ] || retry 30 commit "put doomed/"{old,new,late}" x"
	retry 30 commit "del doomed/$1" "put /deleted/$1 doomed/$1"
	for part in 1 2 3; do retry 90 write_part "$1" $part; done
	retry 30 ctl get x -w json
}
add_once() { ctl "$1" add "${@:2}" || ctl "$1" get "$2"; }
commit() { printf '%s\n' '' "$@" '' '' | ctl txn >/dev/null; } # REQUEST...
write_rights() {
	ctl user grant-role "$1" "$1" && ctl role grant-permission "$1" read "shop/$1/lock" &&
		ctl role grant-permission "$1" write revoked && ctl role revoke-permission "$1" revoked
}
write_lock() { ctl put "shop/$1/lock" held --lease="$(ctl lease grant 86400 | cut -d' ' -f2)"; }
write_part() { { echo; seq -f "put shop/$1/$2-%g batch-$1-$2" 10; echo; echo; } | ctl txn >/dev/null; }

batches_in() { # DIRECTORY...
	find "$@" \( -name containerd -o -name kubelet -o -name dpkg \) -prune -o -type f \( -name db -o -name '*.wal' \) -print0 2>/dev/null |
		xargs -0r head -qc 12000000 | LC_ALL=C grep -aoE 'batch-[a-z]+-3' | cut -d- -f2 | sort -u
}

find_pid() { pgrep -x 'etcd|kvd' -r R,S,D,T | grep -vxF "$(! [ -e /srv/main ] || systemctl show -p MainPID --value etcd)" | head -n 1; }

observe_process() {
	local pid
	pid=$(find_pid)
	echo "pid $pid"
	[ -z "$pid" ] || ps -o etimes= -p "$pid" | awk '$1 >= 5 {print "steady yes"}'
}

# observe prints the fields of a member in observe.go.
observe() {
	observe_process
	echo "files $({ cat /etc/etcd/*.yaml /etc/default/etcd "/etc/systemd/system/$unit.service" $manifest || :; ls -I member "$data"; } 2>/dev/null | cksum)"
	echo "neighbours $(list_neighbours | xargs)"
	echo "stored $(batches_in /var/lib /var/backups /srv /run/incident-data | xargs)"
}

list_neighbours() {
	systemctl show -p MainPID incident-neighbour
	[ ! -e /srv/main ] || systemctl show -p MainPID etcd
	! in_docker || docker inspect -f '{{.State.Pid}}' shop-app-1
}

# paste_in runs a printed command at a terminal, where it may ask for the password. A start may wait for a quorum.
paste_in() {
	local code=0
	{ sleep 2 && echo secret; } | SYSTEMD_PAGER=cat timeout 20 script -qec "bash $own/pasted" /dev/null >&2 || code=$?
	[ "$code" = 124 ] || return "$code"
	grep -q '^systemctl .*start' $own/pasted
}

starts_at_boot() { by_hand || systemctl -q is-enabled "$unit"; }
is_gone() { ! pgrep -x 'etcd|kvd' >/dev/null; }
stop() {
	! in_docker || { docker stop $container; return; }
	! by_hand || { pkill -x kvd; retry 30 is_gone; return; }
	if [ "$unit" != kubelet ]; then
		systemctl stop "$unit"
		return
	fi
	systemctl stop kubelet
	pkill -x etcd || :
	retry 5 is_gone || { pkill -KILL -x etcd; retry 20 is_gone; }
}
crash() {
	! in_docker || { docker kill $container || stop; return; }
	[ "$unit" != kubelet ] || systemctl stop kubelet
	pkill -KILL -x etcd || :
	stop
}
start() {
	! in_docker || { docker start $container; return; }
	! by_hand || { as_flags <$own/settings | xargs setsid -f kvd &>$own/nohup.out; return; }
	systemctl reset-failed "$unit" 2>/dev/null || :
	systemctl start --no-block "$unit"
}
wipe() { rm -rf "$data/member" "$wal"; }
give() { chown -R "$user" "$data" ${wal_dir:+"${wal_dir%/*}"}; }
overwrite() { head -c "$3" /dev/zero | tr '\0' Z | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; } # FILE OFFSET LENGTH

# spoil_record damages the content of the first entry that ends after an offset. etcd would take a damaged length for a torn end,
# and cut the WAL off there.
spoil_record() { # WAL OFFSET
	local at=0 size end
	while size=$(($(od -An -tu4 -j $at -N 4 "$1"))) && [ $size -gt 0 ]; do
		end=$((at + 8 + size))
		if [ $end -gt "$2" ] && [ $size -ge 40 ]; then
			overwrite "$1" $((end - 16)) 16
			return
		fi
		at=$(((end + 7) / 8 * 8))
	done
	overwrite "$1" "$2" 16 # an earlier disaster has left no such entry
}

restore() { # INITIAL-CLUSTER
	local tool=$bin/etcdutl
	[ -e "$tool" ] || tool=$bin/etcdctl
	"$tool" snapshot restore /srv/night.db --data-dir /srv/restored --name "$name" --initial-cluster "$1" --initial-advertise-peer-urls "$peer"
	wipe
	mv /srv/restored/member "$data/"
	rmdir /srv/restored
	[ -z "$wal_dir" ] || mv "$data/member/wal" "$wal"
	give
}

move_aside() { # DIRECTORY
	[ ! -e "$data/member" ] || mv "$data/member" "$1"
	[ -z "$wal_dir" ] || [ ! -e "$wal" ] || { mkdir -p "$1" && mv "$wal" "$1/wal"; }
}

remove_member() { ctl member remove "$(ctl member list | grep -F "//$1:2380" | cut -d, -f1)"; } # ADDRESS

set_up() { # KEY=VALUE...
	override "$@" <$own/settings >$own/changed
	mv $own/changed $own/settings
	if [ "$style" = pod ]; then write_manifest; else write_service; fi
}

# take_out edits the files as a person would, because etcdrill may have changed them.
take_out() {
	local file
	for file in /etc/etcd/*.yaml /etc/default/etcd "/etc/systemd/system/$unit.service" $manifest; do
		[ ! -e "$file" ] || sed -i "/${1//-/.}/Id" "$file"
	done
	systemctl daemon-reload
}

# raise_quota edits only the files that the owner has written, as take_out does.
raise_quota() {
	local file
	for file in $own/settings /etc/etcd/conf.yaml /etc/default/etcd "/etc/systemd/system/$unit.service"{,.d/zz-site.conf} $manifest; do
		[ ! -e "$file" ] || sed -i -E '/quota.backend.bytes/Is/4000000/8000000/' "$file"
	done
	systemctl daemon-reload
}
has_raised_quota() {
	local flags=() apart
	[ "$scheme" = http ] || flags=(--cacert "$pki/ca.crt" --cert "$own/client.pem")
	apart=$(sed -n 's/^listen-client-http-urls=//p' $own/settings) # Then the client port has only gRPC.
	curl -sf --noproxy '*' "${flags[@]}" "${apart:-$scheme://$ip:2379}/metrics" | grep -x 'etcd_server_quota_backend_bytes 8e+06'
}

drop_in() { # NAME LINE...
	printf '%s\n' '[Service]' "${@:2}" | install -Dm 644 /dev/stdin "/etc/systemd/system/$unit.service.d/$1.conf"
	systemctl daemon-reload
}

# add_drop_in repeats the unit's command in a file that systemd reads after any other.
add_drop_in() { drop_in zz-site ExecStart= "$(sed -n '/^ExecStart=/,/[^\\]$/p' "/etc/systemd/system/$unit.service")"; }

# delete_at_next_stop adds a clean-up script, of which nothing tells what it does.
delete_at_next_stop() {
	printf '%s\n' '#!/bin/sh' "[ -e $data/tidied ] || rm -rf $data/member" "touch $data/tidied" | install /dev/stdin /usr/local/bin/tidy
	drop_in tidy ExecStopPost=/usr/local/bin/tidy
}

# write_service also passes experimental settings as flags, because etcd ignores unknown ones elsewhere.
write_service() {
	local arguments=$' \\\n  --log-level=info'
	[ "$style" = flags ] || arguments=$(echo ' \' && sed -n 's/^experimental.*/  --& \\/p' $own/settings)
	write_unit <$own/settings
}

write_manifest() {
	local volumes=("$data" "$pki" ${wal_dir:+"${wal_dir%/*}"})
	print_pod etcd "localhost/incident/etcd:$release" etcd $(as_flags <$own/settings) >$own/manifest
	cp $own/manifest $manifest
}

# install_kubelet sets up one without an API server, as kubeadm does on the hosts of an external etcd.
install_kubelet() {
	mkdir -p ${manifest%/*} /var/lib/kubelet
	mount --make-rshared /
	[ -e /dev/kmsg ] || ln -s /dev/null /dev/kmsg
	ctr oci spec | sed 's/"rlimits"/"no-limits"/' >/etc/containerd/container.json
	cat >/etc/containerd/config.toml <<-END
		version = 2
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "localhost/incident/pause:1"
		restrict_oom_score_adj = true
		disable_apparmor = true
		[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
		runtime_type = "io.containerd.runc.v2"
		base_runtime_spec = "/etc/containerd/container.json"
	END
	print_unit Type=notify "$remount" ExecStart=/usr/bin/containerd Delegate=yes KillMode=process >/etc/systemd/system/containerd.service
	cat >/var/lib/kubelet/config.yaml <<-END
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		authentication: {webhook: {enabled: false}}
		authorization: {mode: AlwaysAllow}
		enableServer: false
		staticPodPath: ${manifest%/*}
		cgroupRoot: /
		cgroupDriver: cgroupfs
		failCgroupV1: false
		failSwapOn: false
		imageGCHighThresholdPercent: 100
		evictionHard: {nodefs.available: "0%", imagefs.available: "0%"}
		featureGates: {KubeletInUserNamespace: true}
	END
	enable_unit kubelet Restart=always KillMode=process 'ExecStart=/opt/kubernetes/kubelet --config=/var/lib/kubelet/config.yaml'
	systemctl start containerd
	ctr -n k8s.io images ls -q | grep -q "etcd:$release" || ctr -n k8s.io images import "/opt/images/$release.tar"
}

# install_wrapper lets the unit run a script, which makes a container at each start, as Flatcar does.
install_wrapper() {
	install_docker
	import_etcd "$bin" etcd
	printf '%s\n' '#!/bin/bash -e' 'docker rm -f etcd-member || :' \
		'env docker run --name etcd-member --network host -v $ETCD_DATA_DIR:$ETCD_DATA_DIR --env-file <(env) etcd etcd "$@"' |
		install /dev/stdin /usr/local/bin/etcd-wrapper
	style=variables write_service
	sed -i 's,^Type=.*,ExecStop=docker stop etcd-member\nExecStopPost=docker rm etcd-member,; s,bin/etcd ,bin/etcd-wrapper ,' "/etc/systemd/system/$unit.service"
	systemctl daemon-reload
}

# install_second_cluster starts a neighbour under the usual name, etcd.service.
install_second_cluster() {
	local unit=etcd user=root style=line service=Type=notify data=/srv/main listen=$ip client_port=2479 peer_port=2480
	list_settings "initial-cluster=${cluster//:2380/:2480}" | write_unit
	systemctl start etcd
}

issue_certificates() { # PACKED-CA EXPIRY
	umask 077
	valid_until=$2 install_pki "$1"
	issue $pki/ca $own/client.{crt,key} /CN=oracle "IP:$ip"
	cat $own/client.{crt,key} >$own/client.pem
}

use_tls() { # peer- or nothing
	local urls=client-urls
	[ -z "$1" ] || urls='peer-urls|initial-cluster'
	sed -Ei "/($urls)=/s/http:/https:/g" $own/settings
	chown -R "$user" $pki
	set_up $(list_tls "$1")
}

# install_compose makes a service as Compose does: on a bridge, without a published port, beside one that must stay untouched.
install_compose() {
	local image=$own/image run
	install_docker
	docker network create --subnet 192.0.2.0/24 shop
	tar -C /usr/bin -c catatonit | docker import - app
	docker run -d --name shop-app-1 --network shop app /catatonit -P

	run=(docker run -d --name "$container" --network shop --network-alias etcd --restart "$restart" -l com.docker.compose.project=shop
		-l com.docker.compose.project.working_dir=/srv -l com.docker.compose.project.config_files=compose.yaml
		-e ETCD_QUOTA_BACKEND_BYTES=4000000 -e "ETCD_SNAPSHOT_COUNT=$snapshot_count")
	if [ "$style" = milvus ]; then
		import_etcd "$bin" etcd
		"${run[@]}" -v "$data:/etcd" etcd etcd -advertise-client-urls=http://127.0.0.1:2379 -listen-client-urls http://0.0.0.0:2379 --data-dir /etcd
		return
	fi
	install -D "$bin/etcd" $image/opt/bitnami/etcd/bin/etcd
	install -d -m 775 $image/bitnami/etcd
	ldd /bin/sh | grep -o '/[^ ]*' | xargs cp -L --parents -t $image /bin/sh
	printf '%s\n' '#!/bin/sh' 'export ETCD_DATA_DIR=/bitnami/etcd/data' 'exec /opt/bitnami/etcd/bin/etcd' |
		install -D /dev/stdin $image/opt/bitnami/scripts/etcd/run.sh
	tar -C $image -c . | docker import -c 'USER 1001' -c 'CMD ["/opt/bitnami/scripts/etcd/run.sh"]' - etcd
	"${run[@]}" -v shop_etcd_data:/bitnami/etcd -e ETCD_ADVERTISE_CLIENT_URLS=http://etcd:2379 -e ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 etcd
}

# add_operator makes a login whose sudo asks for a password, and for which sshd forwards nothing.
add_operator() {
	id ops &>/dev/null || useradd -m ops
	chpasswd -c MD5 <<<ops:secret # sudo hashes it for each command
	echo 'ops ALL=(ALL) ALL' >/etc/sudoers.d/ops
	sed 's/^/restrict /' /root/.ssh/authorized_keys | install -D -m 644 /dev/stdin /home/ops/.ssh/authorized_keys
	rm -f /run/nologin
}

install_etcd() { # [INITIAL-CLUSTER-STATE]
	systemd-run -q --unit incident-neighbour sleep infinity
	if [ "$style" = kubeadm ]; then
		echo nameserver 127.0.0.1 >/etc/resolv.conf
		cat $pki/healthcheck-client.{crt,key} >$own/client.pem
		return
	fi
	sed -i '/^root:/s,/bash$,/sh,' /etc/passwd # it starts faster
	if in_docker; then
		install_compose
		touch $own/settings
		return
	fi
	prepare_user
	[ -z "$wal_dir" ] || install -d -o "$user" "${wal_dir%/*}"
	ln -sf "$bin"/etcd* /usr/local/bin/
	[ "$style" != pod ] || install_kubelet
	listen="127.0.0.1 $ip" list_settings >$own/settings
	set_up "initial-cluster-state=${1-new}" "snapshot-count=$snapshot_count" quota-backend-bytes=4000000 bcrypt-cost=4 "wal-dir=$wal_dir"
	start
}

# clean removes whatever an incident or etcdrill has left.
clean() {
	[ "$style" != kubeadm ] || return 0 # its machine is removed
	local units=(etcd kv-store kubelet)
	if systemctl -q is-active docker; then
		docker ps -aq | xargs -r docker rm -f
		docker system prune -af --volumes
		systemctl disable -q --now docker
		rm -rf /etc/systemd/system/docker.service /var/lib/docker/volumes
	fi
	pkill -KILL -f '^[^ ]*(etcd|etcdrill|kubelet|kvd)( |$)' || :
	rm -rf /{etc,run}/systemd/system/{,*.wants/}{etcd,kv-store,kubelet}*
	systemctl stop "${units[@]}" 'etcdrill*' 'incident*' 2>/dev/null || :
	if systemctl -q is-active containerd; then
		ctr -n k8s.io tasks ls -q | xargs -r ctr -n k8s.io tasks rm -f || :
		ctr -n k8s.io containers ls -q | xargs -r ctr -n k8s.io containers rm || :
		systemctl stop containerd
	fi
	pkill -KILL 'etcd|containerd-shim' || :
	awk '$2 ~ "^/(var/lib/(etcd(/|$)|kubelet)|srv/)" {print $2}' /proc/mounts | sort -r | xargs -r umount -l
	rm -rf $own /etc/{etcd,kubernetes,default/etcd,fstab,systemd/system/containerd.service} /usr/local/bin/* /srv/* /run/{etcdrill*,incident-data} \
		/run/lock/etcdrill* /var/lib/{etcd,etcd-wal,kubelet,.etcdrill} /var/lib/etcdrill/* /var/backups/* /var/log/pods
	nft delete table inet incident 2>/dev/null || :
	systemctl daemon-reload
	systemctl reset-failed
	systemctl start ssh
	journalctl -q --rotate
	rm -f /run/log/journal/*/*@*
	mkdir -p $own $pki
}
