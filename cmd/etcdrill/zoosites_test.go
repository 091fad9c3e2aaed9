package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The first member has lost its disk, and founded an empty cluster with the same ID, as kubeadm's first manifest does.
//
//test:needs zoo
func TestZooEmptyFirstMember(t *testing.T) {
	s := newSite(t, 3, false)
	for i, a := range s.addresses {
		state := "new"
		if i > 0 {
			state = "existing"
			s.on(fmt.Sprintf("retry 120 etcdctl member add n%d --peer-urls http://%s:2380", i+1, a), 1)
		}
		s.on(asMemberOf(s.addresses[:i+1])+"install_member strict-reconfig-check=false initial-cluster-state="+state, i+1)
		s.on("retry 120 etcdctl put up 1", i+1)
	}
	s.fill()
	s.on("systemctl stop etcd", 3, 2, 1)
	s.on("rm -r /var/lib/etcd; systemctl start etcd; for i in $(seq 40); do etcdctl put new/$i v; done", 1)
	said := s.awaitDoctor("Don't start machine2, machine3")
	for _, want := range []string{"machine1 (serving clients)", "40 keys", "machine2, machine3 (stopped)", "31 keys"} {
		if !strings.Contains(said, want) || strings.Contains(said, "systemctl start") {
			t.Errorf("want %q, and no start: %s", want, said)
		}
	}
	s.on("systemctl start --no-block etcd", 2, 3)
	s.on("retry 120 etcdctl put up 2", 2)
	s.awaitDoctor("split brain")
	o := s.operator()
	sides := o.plan("Plan 2", "recover")
	o.raw(0, "Keep the data of machine2, machine3", sides[0]...)
	s.haveKeys(1, 2, 3)
	s.isHealthy()
}

// Debian's own package: etcd 3.4 as user etcd, with its settings in /etc/default/etcd.
//
//test:needs zoo
func TestZooDebian(t *testing.T) {
	s := newSite(t, 4, false)
	download := exec.Command("apt-get", "download", "etcd-server")
	download.Dir = s.dir
	if out, err := download.CombinedOutput(); err != nil {
		t.Fatalf("apt-get download etcd-server: %v\n%s", err, out)
	}
	debs, _ := filepath.Glob(filepath.Join(s.dir, "*.deb"))
	for _, m := range s.machines[:3] {
		runHere(s.t, "docker", "cp", debs[0], m.Container+":/root/etcd.deb")
	}
	s.on(asMemberOf(s.addresses[:3])+`dpkg -i /root/etcd.deb; systemctl stop etcd; rm -rf /var/lib/etcd/default
listen=0.0.0.0 list_settings data-dir= snapshot-count=10 | sed /:2380/s/http/https/g | as_variables >>/etc/default/etcd
echo DAEMON_ARGS=--peer-auto-tls >>/etc/default/etcd; systemctl start --no-block etcd`, 1, 2, 3)
	s.fill()
	s.isHealthy()

	s.on("systemctl stop etcd; chown -R root: /var/lib/etcd/default/member; systemctl start etcd || :", 2) // as after a restore by root
	const give = "chown -R etcd: /var/lib/etcd/default"
	s.awaitDoctor(give)
	o := s.operator()
	o.change("back to user etcd", "recover")
	s.haveKeys(2, 3)

	s.on("systemctl stop etcd; rm -r /var/lib/etcd/default", 1, 2)
	s.awaitDoctor("no quorum")
	o.recoverKilled("no quorum", 12)
	o.change("", "member", "replace", "machine1", "--with", "machine4")
	o.run(0, "nothing blocks etcd", "upgrade", "--to", os.Getenv("ETCDRILL_OLD_ETCD"), "--dry-run")
	s.haveKeys(2, 3, 4)
	if got := s.on("ps -o user= -C etcd", 2, 4); got != "etcd\netcd\n" {
		t.Errorf("the members run as %q", got)
	}
	s.on("echo ETCD_SNAPSHOT_COUNT=777 >>/etc/default/etcd; systemctl restart etcd; "+
		"retry 120 sh -c \"journalctl -u etcd -o cat | grep 'count = 777'\"", 2)

	s.on("retry 120 sh -c 'etcdctl member remove $(etcdctl member list | grep machine4 | cut -d, -f1)'", 3)
	s.awaitDoctor("its member was removed from the cluster")
}

// loseQuorumAndRecover uses what people use in an emergency, on three members and a spare machine.
func (s *site) loseQuorumAndRecover() {
	s.t.Helper()
	s.fill()
	s.run("", "doctor", "--lab", "prod")
	if said := s.adopt("changes allowed", "--spares", "1"); strings.Contains(said, "next:") || strings.Count(said, " follower ") != 2 {
		s.t.Errorf("a healthy cluster:\n%s", said)
	}
	s.run("", "snapshot", "save", "--label", "first")
	s.run("pass", "restore", "first", "--force", "--no-backup")
	s.run("", "down", "prod")
	s.on("systemctl stop etcd; rm -r /var/lib/etcd", 1, 2)
	s.awaitDoctor("no quorum")
	o := s.operator()
	o.recoverKilled("no quorum", 16)
	o.change("", "member", "replace", "machine1", "--with", "machine4")
	s.haveKeys(2, 3, 4)
}

// The members advertise addresses that NAT leads to their hosts.
//
//test:needs zoo
func TestZooBehindNAT(t *testing.T) {
	s := newSite(t, 4, false)
	rules := "nft add table ip router; nft 'add chain ip router out { type nat hook output priority -100; }'"
	var public []string
	for i, a := range s.addresses[:3] { // unused addresses of the machines' own network
		public = append(public, fmt.Sprint(a[:strings.LastIndex(a, ".")+1], 101+i))
		rules += fmt.Sprintf("; nft add rule ip router out ip daddr %s dnat to %s", public[i], a)
	}
	s.on(rules, 1, 2, 3, 4)
	s.install(public, "listen-client-urls=http://0.0.0.0:2379", "listen-peer-urls=http://0.0.0.0:2380")
	s.loseQuorumAndRecover()
}

// A round trip from etcdrill to the hosts takes a second.
//
//test:needs zoo
func TestZooFarAway(t *testing.T) {
	s := newSite(t, 4, false)
	s.install(s.addresses[:3])
	_, hosts := s.hosts(t)
	relays, _ := s.behindRelays(t, hosts)
	for _, r := range relays {
		r.slowDown(time.Second / 2)
	}
	s.loseQuorumAndRecover()
}

// etcd has a network of its own, beside that of ssh and the default route. Then that network gets other addresses.
//
//test:needs zoo
func TestZooTwoNetworks(t *testing.T) {
	s := newSite(t, 4, false)
	old := s.join("old")
	s.install(old[:3])
	s.loseQuorumAndRecover()
	if list := s.on("etcdctl member list", 2); !strings.Contains(list, "http://"+old[3]+":2380") {
		t.Errorf("the new member is not on the network of the others:\n%s", list)
	}

	s.on("systemctl stop etcd", 2, 3, 4)
	now := s.move()
	s.on("ip route del default", 2, 3, 4) // so nothing for the old addresses leaves the machines
	said := s.adopt("readdress", "--adopt-hosts", "machine2,machine3,machine4")
	s.run("pass", "readdress", "--serve-only")
	// machine1 plays a new neighbour that looks for the next owner of an old address.
	neighbour := fmt.Sprintf(`ip route add %[1]s dev $(ip -o route get %[2]s | sed 's/.* dev \([^ ]*\).*/\1/'); timeout 5 bash -c ': </dev/tcp/%[1]s/2380' || :; ip neighbour show %[1]s`, old[1], now[1])
	if got := s.on(neighbour, 1); strings.Contains(got, "lladdr") {
		t.Errorf("machine2 answers ARP for its old address: %s", got)
	}
	s.followFirst(said)
	s.run("", "down", "prod")
	s.haveKeys(2, 3, 4)
	if left := s.on("ip route show proto 237; nft list tables | grep etcdrill || :; cat /proc/sys/net/ipv4/conf/all/arp_ignore", 2); left != "0\n" {
		t.Errorf("readdress has left %s", left)
	}
}

// A learner is never ready, and `member update` would promote it on older releases. So readdress leaves it alone.
//
//test:needs zoo
func TestZooLearnerMoves(t *testing.T) {
	s := newSite(t, 2, false)
	old := s.join("old")
	s.install(old[:1])
	s.fill()
	s.on("retry 120 etcdctl member add n2 --learner --peer-urls http://"+old[1]+":2380", 1)
	s.on(asMemberOf(old)+"install_member initial-cluster-state=existing", 2)
	s.on(`started() { etcdctl member list | grep -q ', n2, '; }; retry 120 started`, 1)
	s.on("systemctl stop etcd", 1, 2)
	now := s.move()
	s.adopt("readdress")
	s.run("pass", "readdress")
	list := s.on("retry 120 etcdctl member list", 1)
	if !strings.Contains(list, "n1, http://"+now[0]+":2380") || strings.Count(list, ", true\n") != 1 {
		t.Errorf("want n1 at %s, and one learner:\n%s", now[0], list)
	}
	s.haveKeys(1)
}

// recover alone moves a cluster whose hosts have new addresses.
//
//test:needs zoo
func TestZooNewAddresses(t *testing.T) {
	s := newSite(t, 3, false)
	old := s.join("old")
	s.install(old)
	s.fill()
	s.on("systemctl stop etcd", 1, 2, 3)
	s.move()
	s.operator().recoverKilled("Move the cluster to the new addresses", 7)
	s.haveKeys(1, 2, 3)
	s.leftNothing(1, 2, 3)
}
