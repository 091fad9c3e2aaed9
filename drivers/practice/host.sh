# Lays out a host of a practice lab. The functions of fixtures/stock come before this file.
snapshot=/var/backups/etcd/snapshot.db

prepare() {
	for tool in etcd etcdctl etcdutl; do
		[ -e "/usr/local/bin/$tool" ] || ln -s etcdrill "/usr/local/bin/$tool"
	done
	ln -s /usr/bin/vi /usr/local/bin/vim
	mkdir -p /etc/etcd "${snapshot%/*}"
	echo "a practice lab" >/etc/etcdrill-allowed

	console=/usr/local/lib/gameday
	mkfifo $console/requests
	for word in hint noticed 'done'; do
		install $console/ask.sh "/usr/local/bin/$word"
	done
	echo ". $console/done.bash" >>/root/.bashrc

	cp /root/.ssh/id_ed25519 /etc/ssh/ssh_host_ed25519_key
	printf '[Service]\nExecStartPre=\n' >/etc/systemd/system/ssh.service.d/keys.conf
	rm -f /run/nologin
	systemctl enable -q --now ssh
}

# start_etcd NAME ADDRESS INITIAL-CLUSTER PACKED-CA
start_etcd() {
	ip=$2 install_pki "$4" "DNS:$1,DNS:localhost"
	rm "$pki/ca.key"
	name=$1 ip=$2 cluster=$3 scheme=https listen="127.0.0.1 $2" user=etcd program=/usr/local/bin/etcd \
		style=variables env_file=/etc/etcd/etcd.env service='Type=notify Restart=on-failure RestartSec=5' \
		install_member initial-cluster-state=new listen-metrics-urls=http://0.0.0.0:2381 quota-backend-bytes=33554432
	systemctl start etcd
}

# find_restore prints the tool of the installed release that restores a snapshot, and its help.
find_restore() {
	tool=etcdutl
	[ -L /usr/local/bin/etcd ] || [ ! -L /usr/local/bin/etcdutl ] || tool=etcdctl
	echo $tool
	$tool snapshot restore --help 2>&1
}

ctl() { etcdctl --command-timeout 30s --cacert "$pki/ca.crt" --cert "$pki/server.crt" --key "$pki/server.key" "$@"; }

put_orders() { { echo && seq -f 'put shop/orders/%03g paid' "$@" && echo && echo; } | ctl txn; }

fill_etcd() {
	put_orders 1 100
	ctl snapshot save $snapshot
	put_orders 101 110
}

fill_kubernetes() {
	pki=/etc/kubernetes/pki/etcd
	install -D -m 600 /etc/kubernetes/admin.conf /root/.kube/config
	export KUBECONFIG=/root/.kube/config
	kubectl create namespace shop
	kubectl -n shop create configmap prices --from-literal apple=3
	ctl snapshot save $snapshot
	kubectl -n shop create configmap offers --from-literal apple=2
}
