package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// A cluster that etcdrill has not made gets a new member for a lost one, and the data of a snapshot.
// What was changed stays when the lab is removed, and nothing else of it does.
//
//test:needs docker ssh
func TestAdoptChangeElsewhere(t *testing.T) {
	backends(t, func(t *testing.T, b *backend) {
		b.only(t, "ssh")
		s := newStock(t, b)
		_, hosts := b.hosts(t)
		if len(hosts) < 4 {
			t.Fatal("expected four machines")
		}
		run := func(ok bool, says string, cmd *exec.Cmd) {
			t.Helper()
			if out, err := cmd.CombinedOutput(); (err == nil) != ok || !strings.Contains(string(out), says) {
				t.Fatalf("%q: %v, want %q:\n%s", cmd.Args, err, says, out)
			}
		}
		adopt := func(id string, more ...string) *exec.Cmd { // without the host of the first member
			names := strings.Join([]string{hosts[1].Name(), hosts[2].Name(), hosts[3].Name()}, ",")
			return b.command(append([]string{"up", id, "--adopt", "prod-etcd", "--spares", "1", "--adopt-hosts", names}, more...)...)
		}
		t.Cleanup(func() { _ = b.command("down", "prod", "--abandon").Run() })
		run(false, "answers, but it is not on any of these hosts", adopt("prod"))
		s.sh(hosts[0], "systemctl disable -q --now etcd")

		// The plan needs no leave to change anything. To allow changes, the lab need not be removed.
		run(true, "m4 is member", adopt("prod"))
		run(true, "add m3 as a learner", b.command("member", "replace", "m4", "--with", "m3", "--lab", "prod", "--dry-run"))
		if out := s.sh(hosts[3], "ls -d /etc/etcd /usr/local/bin/etcd /var/lib/etcdrill/* 2>/dev/null; :"); out != "" {
			t.Errorf("a look has left %s", out)
		}
		run(true, "changes allowed", adopt("prod", "--confirm", "prod-etcd"))
		run(false, "already in use by another etcdrill lab", adopt("second", "--confirm", "prod-etcd"))

		// The machine with etcdrill dies. Another one with the same inventory continues.
		said := b.expectKilled(t, 8, "member", "replace", "m4", "--with", "m3", "--lab", "prod")
		if !strings.Contains(said, "then 2 of 2 voting members up") { // the plan comes first
			t.Fatal(said)
		}
		first := b
		b = built(t, b.driver, b.inventory)
		run(false, "another machine is changing this cluster", b.command("resume", "--lab", "prod"))
		// No machine may release the cluster meanwhile, not even one that knows the lab only from the hosts.
		third := built(t, b.driver, b.inventory)
		for _, machine := range []*backend{first, third} {
			run(false, "etcdrill resume --lab prod", machine.command("down", "prod"))
		}
		testenv.Until(t, timeLimit(), "the other machine to be given up", func(context.Context) error {
			out, err := b.command("resume", "--lab", "prod").CombinedOutput()
			if err != nil && !strings.Contains(string(out), "another machine") {
				t.Fatalf("resume: %v\n%s", err, out)
			}
			return err
		})
		// The first machine must not undo what the other one has finished.
		run(false, "no unfinished operation", first.command("rollback", "--lab", "prod"))
		// Its tokens are good for all members, and theirs for it.
		if key := s.sh(hosts[3], "stat -c %a /etc/default/etcd.key; cat /etc/default/etcd.key"); key != "600\n"+stockKey {
			t.Errorf("the new member has the key %q", key)
		}
		run(true, "verified", b.command("snapshot", "save", "--label", "before", "--lab", "prod"))
		s.sh(hosts[1], "etcdctl put /registry/later lost")
		run(true, "pass", b.command("restore", "before", "--force", "--hosts", "m1,m2,m3", "--lab", "prod"))
		run(true, "prod", b.command("down", "prod"))

		for _, h := range hosts[1:4] {
			got := s.sh(h, `systemctl is-active etcd; systemctl is-enabled etcd; ls -d /var/lib/etcdrill/* /run/systemd/system/etcd* /etc/systemd/system/etcdrill* 2>/dev/null; :`)
			if got != "active\nenabled\n" {
				t.Errorf("%s: etcd is %q", h.Name(), got)
			}
		}
		// The members start again with their new settings, without etcdrill.
		for _, h := range hosts[1:4] {
			s.sh(h, "systemctl restart --no-block etcd")
		}
		testenv.Until(t, timeLimit(), "the members to serve", func(ctx context.Context) error {
			out, err := hosts[1].Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", "etcdctl get --prefix /registry/ && etcdctl member list | wc -l"}})
			if got := string(out.Stdout); err == nil && got != "/registry/theirs\nkept\n3\n" {
				err = fmt.Errorf("the members have %q", got)
			}
			return err
		})
	})
}

// kubeadmHosts are machines of which the first n are control planes that kubeadm has set up by hand, and as many
// are spare. ETCDRILL_KUBEADM has the arguments of `fixtures/kind/cluster up`.
//
// Tests share the machines. After a test that has failed, or that destroys the cluster, the next one gets new ones.
func kubeadmHosts(t *testing.T, destroys bool) (b *backend, hosts []*ssh.Host, n int) {
	t.Helper()
	if !testenv.Requires("kubeadm") {
		t.Skip("make test-kind runs it")
	}
	args := strings.Fields(os.Getenv("ETCDRILL_KUBEADM"))
	if len(args) < 3 {
		t.Fatalf("ETCDRILL_KUBEADM: expected DIR KIND N, got %q", args)
	}
	b = built(t, "ssh", filepath.Join(args[0], "hosts.yaml"))
	t.Cleanup(func() {
		if destroys || t.Failed() {
			runFixture(t, "kind/cluster", "down", args[0])
		}
	})
	if _, err := os.Stat(b.inventory); err != nil {
		runFixture(t, "kind/cluster", append([]string{"up"}, args...)...)
	}
	_, hosts = b.hosts(t)
	return b, hosts, len(hosts) / 2
}

// etcd moves out of a control plane that kubeadm has set up by hand, and in a later lab back again. Then
// it becomes a service on the same hosts, and a static Pod again. Nothing that the API acknowledged is
// lost, and kubeadm knows where etcd is. In the end all members get the data of a snapshot.
//
//test:needs kubeadm
func TestMoveEtcdOfKubeadm(t *testing.T) {
	b, hosts, n := kubeadmHosts(t, false)
	sh := func(i int, script string) string { return runScript(t, hosts[i], "set +e; "+script) }
	t.Cleanup(func() { _ = b.command("down", "prod", "--abandon").Run() })
	nodes := func(from int) string {
		var names []string
		for i := range n {
			names = append(names, fmt.Sprintf("m%d", from+i+1))
		}
		return strings.Join(names, ",")
	}
	var names []string
	for _, h := range hosts[:n] {
		names = append(names, h.Name())
	}
	own := []string{"--adopt-hosts", strings.Join(names, ",")}
	alone := fmt.Sprintf("--break-quorum=%t", n == 1)
	const service = "systemctl is-active etcd; systemctl is-enabled etcd; ls /etc/kubernetes/manifests/etcd.yaml /etc/etcd/etcd.yaml /usr/local/bin/etcd /etc/systemd/system/etcd* 2>/dev/null; :"
	for _, x := range []struct {
		adopt         []string
		do            []string
		config, never string
		there         string // on the first control plane
	}{
		{[]string{"--spares", strconv.Itoa(n)}, []string{"switch", nodes(n)}, "external:", "local:", "inactive\n"},
		{nil, []string{"switch", nodes(0)}, "local:", "external:", "inactive\n/etc/kubernetes/manifests/etcd.yaml\n"},
		{own, []string{"member", "run-by", "systemd", alone}, "external:", "local:", "active\nenabled\n/etc/etcd/etcd.yaml\n/etc/systemd/system/etcd.service\n/usr/local/bin/etcd\n"},
		{own, []string{"member", "run-by", "kubelet", alone}, "local:", "external:", "inactive\n/etc/kubernetes/manifests/etcd.yaml\n"},
	} {
		b.must(t, append([]string{"up", "prod", "--adopt", "prod", "--confirm", "prod"}, x.adopt...)...)
		end := b.writeObjects(t, "prod")
		b.must(t, append(x.do, "--lab", "prod")...)
		if acked, lost := end(); lost > 0 || acked == 0 {
			t.Errorf("%q: %d of %d acknowledged objects are lost", x.do, lost, acked)
		}
		b.must(t, "down", "prod")
		if there := sh(0, service); there != x.there {
			t.Errorf("%q: got\n%s\nwant\n%s", x.do, there, x.there)
		}
		sh(0, "for try in $(seq 60); do kubectl get --raw /readyz && exit; sleep 1; done; exit 1")
		if config := sh(0, "kubectl -n kube-system get configmap kubeadm-config -o jsonpath={.data.ClusterConfiguration}"); !strings.Contains(config, x.config) || strings.Contains(config, x.never) {
			t.Errorf("%q: kubeadm knows\n%s", x.do, config)
		}
		// The next upgrade would leave the API server where it is.
		if diff := sh(0, "kubeadm upgrade diff 2>&1"); strings.Contains(diff, "etcd-servers") {
			t.Errorf("%q: kubeadm would change\n%s", x.do, diff)
		}
	}

	b.must(t, append([]string{"up", "prod", "--adopt", "prod", "--confirm", "prod"}, own...)...)
	const server = "pgrep -x kube-apiserver; cat /etc/kubernetes/manifests/kube-apiserver.yaml"
	was := sh(0, server)
	b.must(t, "member", "defrag-all", "--gain", "1", "--force", "--lab", "prod")
	if n > 1 { // the API server of a single member can't do without it
		b.must(t, "member", "rolling-restart", "--lab", "prod")
	}
	if is := sh(0, server); is != was {
		t.Errorf("the API server was\n%s\nand is\n%s", was, is)
	}
	sh(0, "kubectl create configmap before")
	b.must(t, "snapshot", "save", "--label", "before", "--no-boot", "--lab", "prod")
	sh(0, "kubectl create configmap after")
	// While all members are down no API server answers, and each kubelet has to start its member without one.
	b.must(t, "restore", "before", "--force", "--lab", "prod")
	b.must(t, "down", "prod")
	sh(0, "for try in $(seq 60); do kubectl get configmap before && exit; sleep 1; done; exit 1")
	if got := sh(0, "kubectl get configmap before after -o name --ignore-not-found"); got != "configmap/before\n" {
		t.Errorf("after the restore there is %q", got)
	}
	for i := n; i < len(hosts); i++ {
		if left := sh(i, "ls -d /etc/etcd /usr/local/bin/etcd /etc/systemd/system/etcd* /var/lib/etcdrill/* 2>/dev/null; :"); left != "" {
			t.Errorf("left on spare host %s: %s", hosts[i].Name(), left)
		}
	}
}

// writeObjects writes through the API servers of a lab until the result is called. That tells how
// many objects were acknowledged, and how many of them are gone.
func (b *backend) writeObjects(t *testing.T, id string) (end func() (acked, lost int)) {
	t.Helper()
	d := ssh.New(ssh.Options{Root: b.home(), Inventory: b.inventory})
	t.Cleanup(func() { d.Close() })
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	t.Cleanup(cancel)
	c, err := d.Open(ctx, id)
	if err != nil {
		t.Fatal(err)
	}
	servers := kube.Servers(c)
	stop, done := make(chan struct{}), make(chan []string)
	go func() {
		var acked []string
		for i, at := 0, 0; ; i++ {
			select {
			case <-stop:
				done <- acked
				return
			default:
			}
			name := fmt.Sprintf("move-%d-%d", time.Now().UnixNano(), i)
			quick, cancel := context.WithTimeout(ctx, 2*time.Second)
			if _, err := kube.PutConfigMap(quick, servers[at], name, "kept"); err == nil {
				acked = append(acked, name)
			} else {
				at = (at + 1) % len(servers)
			}
			cancel()
		}
	}()
	return func() (int, int) {
		close(stop)
		acked := <-done
		lost := 0
		for _, name := range acked {
			err := lab.Until(ctx, name, func(ctx context.Context) error {
				server, err := kube.FindReady(ctx, c)
				if err != nil {
					return err
				}
				_, err = kube.GetConfigMap(ctx, server, name)
				if refused := (*kube.RefusedError)(nil); errors.As(err, &refused) && refused.Code == http.StatusNotFound {
					lost++
					return nil
				}
				return err
			})
			if err != nil {
				t.Error(err)
			}
		}
		return len(acked), lost
	}
}
