package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
)

// The machines of a cluster that kubeadm has set up lose power, and start at another place with other addresses.
// etcdrill is killed in the middle of bringing the cluster back: once the way back leads to what was found, and
// once it continues. Nothing that the API acknowledged is lost, and nothing names the old addresses any more.
//
//test:needs kubeadm
func TestReaddressKubeadm(t *testing.T) {
	leaveToAll(t, "the drill renumber-all")
	b, hosts, n := kubeadmHosts(t, false)
	sh := func(i int, script string) string { return runScript(t, hosts[i], script) }
	const written = 30
	sh(0, fmt.Sprintf(`for try in $(seq 60); do kubectl get --raw /readyz >/dev/null && break; sleep 1; done
for i in $(seq %d); do printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: moved-%%d}\ndata: {value: "%%d"}\n' $i $i; done | kubectl apply -f - >/dev/null`, written))
	var names, old []string
	for _, h := range hosts[:n] {
		names, old = append(names, h.Name()), append(old, h.Addr())
	}
	runFixture(t, "node/machines", "move", filepath.Dir(b.inventory))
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
	t.Cleanup(func() { _ = b.command("down", "prod", "--abandon").Run() })
	b.expect(t, 0, "etcdrill readdress", "up", "prod", "--adopt", "prod", "--confirm", "prod", "--adopt-hosts", strings.Join(names, ","))
	if out, err := b.command("recover-quorum", "--lab", "prod").CombinedOutput(); err == nil || !strings.Contains(string(out), "new addresses") {
		t.Errorf("recover-quorum: %v\n%s", err, out)
	}

	if n > 1 { // CI has a rollback in the drill renumber-all
		b.expectKilled(t, 10, "readdress", "--lab", "prod") // the first host moves
		b.expect(t, 0, "", "rollback", "--lab", "prod")
		if now := naming(0); now != found {
			t.Errorf("after the rollback these files name old addresses:\n%s\nbefore it was\n%s", now, found)
		}
	}
	b.expectKilled(t, 10, "readdress", "--lab", "prod")
	b.expect(t, 0, "", "resume", "--lab", "prod")
	b.expect(t, 0, "prod", "down", "prod")

	for i := range n {
		if left := naming(i); left != "" {
			t.Errorf("%s: these files name old addresses:\n%s", names[i], left)
		}
		if runs := sh(i, "ps -ww -o args= -C kube-apiserver"); strings.Contains(runs, old[i]) {
			t.Errorf("%s: its old API server still runs: %s", names[i], runs)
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

// planMachines names a directory for machines that only this test uses. Such tests need ALL=1.
func planMachines(t *testing.T, must string) (b *backend, dir string) {
	t.Helper()
	if !testenv.Requires(must) || !triesAll() {
		t.Skip("ALL=1 runs it")
	}
	return reserveMachines(t)
}

// An external etcd and control planes behind a virtual IP move together. Only people know the new virtual IP.
//
//test:needs kubeadm
func TestReaddressKubeadmExternal(t *testing.T) {
	b, dir := planMachines(t, "kubeadm")
	runFixture(t, "kind/external", dir, strings.Fields(os.Getenv("ETCDRILL_KUBEADM"))[1], os.Getenv("ETCDRILL_OLD_ETCD"))
	network := func(h lab.Host) string { return h.Addr()[:strings.LastIndex(h.Addr(), ".")+1] }
	_, hosts := b.hosts(t)
	old := network(hosts[0])
	runScript(t, hosts[3], "kubectl create configmap plugin --from-literal api="+old+"100")
	runFixture(t, "node/machines", "move", dir)
	_, hosts = b.hosts(t)
	b.expect(t, 0, "etcdrill readdress", "up", "prod", "--adopt", "prod", "--confirm", "prod")
	b.expect(t, 1, old+"100=NEW", "readdress")
	b.expect(t, 0, `applications use: "/registry/configmaps/default/plugin"`+"\n", "readdress", "--addresses", old+"100="+network(hosts[0])+"100")
	b.expect(t, 0, "prod", "down", "prod")
	for _, h := range hosts {
		if left := runScript(t, h, "grep -rlF "+old+" /etc || :; ip -o address | grep -F "+old+" || :"); left != "" {
			t.Errorf("%s has old addresses: %s", h.Name(), left)
		}
	}
	told := runScript(t, hosts[4], `kubectl create deployment web --image registry.k8s.io/pause:3.10; kubectl rollout status deployment/web --timeout 90s
kubectl get nodes,endpointslices -o wide; kubectl -n kube-system get configmap kubeadm-config -o yaml; kubeadm upgrade diff 2>&1`)
	if strings.Contains(told, old) {
		t.Errorf("Kubernetes still knows old addresses:\n%s", told)
	}
}

// Members that are listed by names move twice. First they listen at addresses that are gone, and their names have
// come along. Then they listen at all addresses, and /etc/hosts has the old ones.
//
//test:needs zoo
func TestZooNames(t *testing.T) {
	b, dir := planMachines(t, "zoo")
	runFixture(t, "node/machines", "up", dir, "3")
	s := newStock(t, b)
	for _, h := range s.hosts {
		s.sh(h, fmt.Sprintf("etcdctl member update $(etcdctl member list | grep -F //%s: | cut -d, -f1) --peer-urls http://%s.test:2380", h.Addr(), h.Name()))
	}
	for _, stale := range []bool{false, true} {
		named := s.hosts
		for _, h := range s.hosts {
			edit := map[bool]string{false: "/ADVERTISE/s|//.*:|//" + h.Name() + ".test:|", true: "/LISTEN/s|//.*:|//0.0.0.0:|"}[stale]
			s.sh(h, "sed -i '"+edit+"' /etc/default/etcd")
		}
		runFixture(t, "node/machines", "move", dir)
		if _, s.hosts = b.hosts(t); !stale {
			named = s.hosts
		}
		for _, h := range s.hosts { // the engine writes this file again at each start
			for _, n := range named {
				s.sh(h, fmt.Sprintf("echo %s %s.test >>/etc/hosts", n.Addr(), n.Name()))
			}
		}
		b.expect(t, 1, "etcdrill recover", "doctor", "--lab", "prod")
		b.expect(t, 0, "etcdrill readdress", "up", "prod", "--adopt", "prod", "--confirm", "prod")
		b.expect(t, 1, "new addresses", "recover-quorum")
		b.expect(t, 0, "pass", "readdress", "--serve-only")
		b.expect(t, 0, "prod", "down", "prod")
		b.expect(t, 0, "etcdrill readdress", "up", "prod", "--adopt", "prod", "--confirm", "prod")
		b.expect(t, 0, "use the new addresses alone", "readdress")
		b.expect(t, 0, "nothing to do", "readdress")
		b.expect(t, 0, "prod", "down", "prod")
		for _, h := range s.hosts {
			if got := s.sh(h, "systemctl restart etcd; etcdctl --command-timeout 30s get /registry/theirs --print-value-only"); got != "kept\n" {
				t.Errorf("%s: the value is %q", h.Name(), got)
			}
		}
	}
	for _, h := range s.hosts { // an adoption must not wait for these for ever
		s.sh(h, "sed -i '/ADVERTISE_CLIENT/s|:2379|:1|' /etc/default/etcd; systemctl restart etcd")
	}
	b.expect(t, 3, "Correct advertise-client-urls", "up", "prod", "--adopt", "prod", "--confirm", "prod")
}

// Members in containers of Docker get new addresses, and keep their volumes. A rollback makes the old containers again.
//
//test:needs zoo
func TestZooContainers(t *testing.T) {
	b, dir := planMachines(t, "zoo")
	runFixture(t, "node/containers", dir, filepath.Join(os.Getenv("ETCDRILL_OLD_ETCD"), "etcd"))
	_, old := b.hosts(t)
	etcdctl := func(h lab.Host, args string) string {
		return runScript(t, h, "/opt/etcd/etcdctl --command-timeout 30s --endpoints "+h.Addr()+":2379 "+args)
	}
	for _, h := range old { // the last one may not have joined yet
		etcdctl(h, "put color blue")
	}
	runFixture(t, "node/machines", "move", dir)
	_, hosts := b.hosts(t)
	for _, h := range hosts {
		testenv.Until(t, timeLimit(), "the boot", func(ctx context.Context) error {
			_, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"docker", "ps"}})
			return err
		})
	}
	const settings = "docker inspect etcd; cat /srv/.env 2>/dev/null || :"
	b.expect(t, 1, "etcdrill recover", "doctor", "--lab", "prod")
	b.expect(t, 0, "etcdrill readdress", "up", "prod", "--adopt", "prod", "--confirm", "prod")
	b.expect(t, 2, "containers", "recover-quorum")
	b.expectKilled(t, 14, "readdress") // before the last host has moved
	b.expect(t, 0, "undo step 6", "rollback")
	if got := runScript(t, hosts[0], settings); strings.Contains(got, hosts[0].Addr()) {
		t.Errorf("after the rollback: %s", got)
	}
	b.expect(t, 0, "pass", "readdress", "--serve-only")
	b.expect(t, 0, "prod", "down", "prod")
	b.expect(t, 0, "etcdrill readdress", "up", "prod", "--adopt", "prod", "--confirm", "prod")
	b.expect(t, 0, "use the new addresses alone", "readdress")
	b.expect(t, 0, "prod", "down", "prod")
	for i, h := range hosts {
		if got := etcdctl(h, "get color --print-value-only"); got != "blue\n" {
			t.Errorf("%s: the value is %q", h.Name(), got)
		}
		if got := runScript(t, h, settings) + etcdctl(h, "member list"); strings.Contains(got, old[i].Addr()) {
			t.Errorf("%s names its old address: %s", h.Name(), got)
		}
	}
}

// systemd may start the agent once more while a lab is removed. That must not bring its leased address back.
//
//test:needs docker ssh
func TestLeaseStaysRemovedElsewhere(t *testing.T) {
	backends(t, func(t *testing.T, b *backend) {
		b.only(t, "ssh")
		_, hosts := b.hosts(t)
		h, ip := hosts[0], address.Choose("removed", 0)
		runScript(t, h, "mkdir -p "+h.Dir())
		if err := errors.Join(address.Lease(inTime(t), h, ip, true), address.RemoveLease(inTime(t), h)); err != nil {
			t.Fatal(err)
		}
		runScript(t, h, "ip -batch "+path.Join(h.Dir(), address.LeaseFile)+" || :")
		if err := errors.Join(address.CheckFree(inTime(t), h, ip), address.RemoveLease(inTime(t), h)); err != nil {
			t.Error(err)
		}
	})
}
