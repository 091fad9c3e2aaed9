package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

//test:needs kubeadm:all
func TestOneNodeOfKubeadmRecoversWithoutSSH(t *testing.T) {
	b, dir := planMachines(t, "kubeadm")
	runFixture(t, "kind/cluster", "up", dir, strings.Fields(os.Getenv("ETCDRILL_KUBEADM"))[1], "1")
	node := strings.Fields(readAll(t, filepath.Join(dir, "containers")))[0]
	failOn(t, exec.Command("docker", "cp", b.binary, node+":/var/etcdrill").Run())

	const script = `export KUBECONFIG=/etc/kubernetes/admin.conf HOME=/root
kubectl -n kube-system create configmap last --from-literal write=kept
systemctl disable --now ssh
pkill -STOP -x etcd
dd if=/dev/urandom of=/var/lib/etcd/member/snap/db count=16 conv=notrunc
pkill -KILL -x etcd
sleep 15
if kubectl get pods -A --request-timeout 3s; then exit 1; fi
/var/etcdrill recover localhost --dry-run | tee /tmp/plan
/var/etcdrill recover localhost $(grep -o -- '--confirm [a-z0-9]*' /tmp/plan)
kubectl get pods -A | grep kube-apiserver
kubectl -n kube-system get configmap last -o yaml | grep kept`
	out, err := exec.Command("docker", "exec", node, "sh", "-ec", script).CombinedOutput()
	t.Logf("%s", out)
	failOn(t, err)
}
