package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
)

// Two members are restored with a revision bump and the old token, and the third is forgotten. All follow one leader.
//
//test:needs zoo
func TestZooMembersThatDisagreeAreNotHealthy(t *testing.T) {
	s := newSite(t, 3, false)
	s.plainUnits(3)
	o := s.operator()
	o.run(0, "the same data at revision 31", "doctor")

	s.on("retry 120 etcdctl get x; etcdctl snapshot save /root/s.db", 1, 2)
	s.on("systemctl stop etcd", 1, 2, 3)
	s.on(asMemberOf(s.addresses)+`rm -r $data; etcdutl snapshot restore /root/s.db --data-dir $data --name $name --initial-cluster $cluster \
--initial-advertise-peer-urls http://$ip:2380 --bump-revision 1000000 --mark-compacted`, 1, 2)
	s.on("systemctl start --no-block etcd", 3, 1)
	s.on("retry 120 etcdctl put owner ann", 1)
	s.on("systemctl start etcd; retry 120 etcdctl get owner", 2)

	o.run(exit.Fail, "the members disagree", "doctor")
	o.raw(exit.Fail, "the members disagree", "doctor", "--endpoints", s.addresses[0]+":2379")
	if said := o.change("Keep the data of machine3", "recover"); !strings.Contains(said, "is healthy again") {
		t.Errorf("afterwards:\n%s", said)
	}
	s.haveKeys(1, 2, 3)
}

// A unit with another name is stopped, its disk is not mounted, and its clients need a login.
//
//test:needs zoo
func TestZooLooksBeforeItCallsDataLost(t *testing.T) {
	s := newSite(t, 1, false)
	s.plainUnits(1)
	o := s.operator()
	o.save("snapshot", "good")
	s.on(`systemctl disable -q --now etcd; cd /etc/systemd/system; mv etcd.service kv.service; systemctl daemon-reload
mv /var/lib/etcd /srv/disk; mkdir /var/lib/etcd; echo '/srv/disk /var/lib/etcd/ none bind,nofail 0 0' >>/etc/fstab`, 1)
	o.run(exit.Fail, "mount /var/lib/etcd", "recover", "--snapshot", "good")
	o.run(exit.Fail, "is not mounted", "restore", "good")

	s.on("mount /var/lib/etcd", 1)
	o.change("Start the stopped members", "recover", "--no-backup")
	s.haveKeys(1)

	s.on("etcdctl user add root:secret; etcdctl auth enable", 1)
	o.run(0, "No problem found; not checked", "doctor")
	password := testenv.TempFile(t, "password", "secret\n")
	o.run(0, "Proved: requests commit", "doctor", "--user", "root", "--password-file", password)
}

//test:needs zoo
func TestZooRestartedSurvivorHasAPlan(t *testing.T) {
	s := newSite(t, 2, false)
	s.plainUnits(2)
	s.on("systemctl stop etcd", 2, 1)
	s.on("sed -i '/^ExecStart/i TimeoutStartSec=0' /etc/systemd/system/etcd.service; systemctl daemon-reload", 1)
	s.on("systemctl start --no-block etcd", 1)
	newOperator(t, "--inventory", s.without("machine2")).change("Gives up any writes on n2", "recover")
	s.haveKeys(1)
}

//test:needs zoo
func TestZooRestartIsProvedByWhatIsOnDisk(t *testing.T) {
	s := newSite(t, 1, false)
	s.plainUnits(1)
	o := s.operator()
	o.run(0, "a restart would find the same settings", "doctor")

	const unit = " /etc/systemd/system/etcd.service; systemctl daemon-reload"
	s.on("sed -i '/^ExecStart/s/--name/--max-wals=9 &/'"+unit, 1)
	o.run(0, "max-wals changed since it started", "doctor")
	s.on("sed -i s/--max-wals/--max-walls/"+unit, 1)
	o.run(0, "would fail: flag provided but not defined: -max-walls", "doctor")

	s.on("sed -i s/--max-walls=9/--auto-compaction-retention=never/"+unit+"; systemctl restart etcd || :", 1)
	o.run(exit.Fail, "starts on a copy of it", "recover")
}

//test:needs zoo
func TestZooSlowMemberIsNamedWithItsCause(t *testing.T) {
	s := newSite(t, 3, false)
	s.plainUnits(3)
	o := s.operator()

	s.on(`systemd-run --unit slow strace -fo /dev/null -p $(pgrep -x etcd) -e trace=fdatasync -e inject=fdatasync:delay_enter=300000`, 2)
	o.run(0, "machine2: its disk is slow", "doctor")
	o.raw(0, "n2: its disk is slow", "doctor", "--endpoints", s.addresses[0]+":2379")
	s.on("systemctl stop slow", 2)

	const limit = `for d in /sys/fs/cgroup/cpu* /sys/fs/cgroup/memory; do mount -o remount,bind,rw $d || :; done
systemctl daemon-reexec; systemctl set-property etcd `
	s.on(limit+"CPUQuota=1%", 3) // an idle etcd may get by with 2
	o.run(0, "machine3: it is starved of CPU", "doctor")
	s.on(limit+"CPUQuota= MemoryMax=4M; systemctl restart etcd || :", 3)
	o.run(exit.Fail, "machine3: etcd ran out of memory", "doctor")
}

//test:needs labs
func TestDiagnosisNamesASlowLink(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	b := admit(t, "", 3, "--election", "3s")
	b.must("do", "move-leader", "--to", "m1")
	b.must("break", "slow", "m2", "--delay", "200ms")
	testenv.Until(t, time.Minute, "doctor to name the link", func(context.Context) error { // a busy disk would come first
		out, _ := b.backend.command("doctor", "--lab", b.id).CombinedOutput()
		if !strings.Contains(string(out), "m2: its link to the leader is slow") {
			return errors.New(string(out))
		}
		return nil
	})
}
