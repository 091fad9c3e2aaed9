# Lays out a host of a practice lab. $1 is one of these functions.
set -e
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

# start_etcd NAME ADDRESS INITIAL-CLUSTER
start_etcd() {
	useradd --system --home-dir /var/lib/etcd --shell /usr/sbin/nologin etcd
	install -d -m 700 -o etcd -g etcd /var/lib/etcd
	pki=/etc/etcd/pki
	chown -R etcd:etcd $pki
	cat >/etc/etcd/etcd.env <<-END
		ETCD_NAME=$1
		ETCD_DATA_DIR=/var/lib/etcd
		ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:2379,https://$2:2379
		ETCD_ADVERTISE_CLIENT_URLS=https://$2:2379
		ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381
		ETCD_LISTEN_PEER_URLS=https://$2:2380
		ETCD_INITIAL_ADVERTISE_PEER_URLS=https://$2:2380
		ETCD_INITIAL_CLUSTER=$3
		ETCD_INITIAL_CLUSTER_STATE=new
		ETCD_QUOTA_BACKEND_BYTES=33554432
	END
	for side in ETCD ETCD_PEER; do
		printf "${side}_%s\n" CERT_FILE=$pki/server.crt KEY_FILE=$pki/server.key TRUSTED_CA_FILE=$pki/ca.crt CLIENT_CERT_AUTH=true
	done >>/etc/etcd/etcd.env
	cat >/etc/systemd/system/etcd.service <<-END
		[Service]
		Type=notify
		User=etcd
		EnvironmentFile=/etc/etcd/etcd.env
		ExecStart=/usr/local/bin/etcd
		Restart=on-failure
		RestartSec=5

		[Install]
		WantedBy=multi-user.target
	END
	systemctl enable -q --now etcd
}

# find_restore prints the tool of the installed release that restores a snapshot, and its help.
find_restore() {
	tool=etcdutl
	[ -L /usr/local/bin/etcd ] || [ ! -L /usr/local/bin/etcdutl ] || tool=etcdctl
	echo $tool
	$tool snapshot restore --help
}

ctl() { etcdctl --command-timeout 30s --cacert "$pki/ca.crt" --cert "$pki/server.crt" --key "$pki/server.key" "$@"; }

put_orders() { { echo && seq -f 'put shop/orders/%03g paid' "$@" && echo && echo; } | ctl txn; }

fill_etcd() {
	pki=/etc/etcd/pki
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

"$@"
