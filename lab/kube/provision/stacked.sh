# Containers see $DIR/releases, where their images look for all programs.
set -e
cp -L /usr/local/bin/etcd "$DIR/releases/etcd"
for program in "$DIR"/bin/*; do
	ln -s "$PROGRAMS_DIR/${program##*/}" "$DIR/releases/"
done
ln -s "$DIR/bin/kubelet" "$DIR/bin/kubeadm" "$DIR/bin/kubectl" /usr/local/bin/

printf '[Install]\nWantedBy=multi-user.target\n[Service]\nType=notify\n%s' "$RUNTIME_UNIT" >/etc/systemd/system/containerd.service
printf '[Unit]\nStartLimitIntervalSec=0\n[Install]\nWantedBy=multi-user.target\n[Service]\nRestartSec=1s\n%s' "$KUBELET_UNIT" \
	>/etc/systemd/system/kubelet.service
systemctl enable -q containerd kubelet
systemctl start containerd
