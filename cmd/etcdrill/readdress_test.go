package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The machines of a cluster that kubeadm has set up lose power, and start at another place with other addresses.
// etcdrill is killed in the middle of bringing the cluster back: once the way back leads to what was found, and
// once it continues. Nothing that the API acknowledged is lost, and nothing names the old addresses any more.
func TestReaddressKubeadm(t *testing.T) {
	b, hosts, n := kubeadmHosts(t)
	sh := func(i int, script string) string { return runScript(t, hosts[i], script) }
	const written = 30
	sh(0, fmt.Sprintf(`for try in $(seq 60); do kubectl get --raw /readyz >/dev/null && break; sleep 1; done
for i in $(seq %d); do printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: moved-%%d}\ndata: {value: "%%d"}\n' $i $i; done | kubectl apply -f - >/dev/null`, written))
	var names, old []string
	for _, h := range hosts[:n] {
		names, old = append(names, h.Name()), append(old, h.Addr())
	}
	if out, err := exec.Command("../../fixtures/node/machines", "move", filepath.Dir(b.inventory)).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	_, hosts = b.hosts(t)
	for i, h := range hosts[:n] {
		if h.Addr() == old[i] {
			t.Fatalf("%s is still at %s", h.Name(), old[i])
		}
	}
	naming := func(i int) string { // the manifest of a Pod that the lab has stopped counts as that
		return sh(i, fmt.Sprintf("grep -rlF -e %s /etc/kubernetes /etc/hosts /etc/systemd /var/lib/kubelet/config.yaml /var/lib/kubelet/kubeadm-flags.env | sed s/etcdrill-stopped/manifests/ | sort", strings.Join(old, " -e ")))
	}
	found := naming(0)
	t.Cleanup(func() { b.command("down", "prod").Run() })
	b.expect(t, 0, "etcdrill readdress", "up", "prod", "--adopt", "prod", "--confirm", "prod", "--adopt-hosts", strings.Join(names, ","))
	home := filepath.Join(b.dir, "home")
	if out, err := b.command("recover-quorum", "--lab", "prod").CombinedOutput(); err == nil || !strings.Contains(string(out), "new addresses") {
		t.Errorf("recover-quorum: %v\n%s", err, out)
	}

	killed := func(records int) {
		t.Helper()
		if err := killAfter(b.command("readdress", "--lab", "prod"), home, records); err == nil {
			t.Fatalf("it has ended before it had %d records", records)
		}
	}
	killed(10) // the first host moves
	b.expect(t, 0, "", "rollback", "--lab", "prod")
	if now := naming(0); now != found {
		t.Errorf("after the rollback these files name old addresses:\n%s\nbefore it was\n%s", now, found)
	}
	killed(10)
	b.expect(t, 0, "", "resume", "--lab", "prod")
	b.expect(t, 0, "prod", "down", "prod")

	for i := range n {
		if left := naming(i); left != "" {
			t.Errorf("%s: these files name old addresses:\n%s", names[i], left)
		}
		if left := sh(i, "ls /etc/systemd/system/etcdrill* /etc/etcdrill-old* 2>/dev/null || :; ip -o address show dev lo scope global; nft list tables | grep etcdrill || :"); left != "" {
			t.Errorf("%s: left behind: %s", names[i], left)
		}
	}
	got := sh(0, `for try in $(seq 60); do kubectl get --raw /readyz >/dev/null && break; sleep 1; done
kubectl get configmaps -o 'jsonpath={range .items[*]}{.metadata.name}={.data.value} {end}'`)
	for i := range written {
		if want := fmt.Sprintf("moved-%d=%[1]d ", i+1); !strings.Contains(got, want) {
			t.Errorf("%s is lost", want)
		}
	}
	told := sh(0, `kubectl -n kube-system get configmap kubeadm-config -o yaml; kubectl -n kube-public get configmap cluster-info -o yaml; kubectl get nodes -o wide; kubeadm upgrade diff 2>&1`)
	for _, ip := range old {
		if strings.Contains(told, ip) {
			t.Errorf("Kubernetes still knows %s:\n%s", ip, told)
		}
	}
}
