package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/cmd/internal/outcome"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/fixtures/stock"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
)

// debianMember is set up much as by Debian's etcd-server. Its arguments are its number, all addresses and stockKey.
const debianMember = `umask 022; n=%d; set_member infra %s
printf %q >/etc/default/etcd.key; ln -f /usr/bin/etcd /usr/bin/etcdctl; mkdir -p -m 700 /var/lib/etcd
style=variables data=/var/lib/etcd/default program=/usr/bin/etcd arguments=' $DAEMON_ARGS'
service='Type=notify Environment=DAEMON_ARGS= Restart=on-abnormal LimitNOFILE=65536'
install_member initial-cluster-token=prod auto-compaction-retention=8 auth-token=jwt,sign-method=HS256,priv-key=/etc/default/etcd.key`

// stockKey is the key with which its members sign tokens.
const stockKey = "a key of the stock cluster"

// stockCluster is a cluster that etcdrill has not made.
type stockCluster struct {
	t     *testing.T
	hosts []*ssh.Host
}

// newStock makes one on three machines, and takes it away in the end.
func newStock(t *testing.T, b *backend) *stockCluster {
	t.Helper()
	_, hosts := b.hosts(t)
	if len(hosts) < 3 {
		t.Fatal("expected three machines")
	}
	s := &stockCluster{t, hosts[:3]}
	t.Cleanup(func() {
		for _, h := range hosts {
			h.Run(context.Background(), lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", `systemctl disable --now etcd; systemctl reset-failed etcd; rm -rf /etc/systemd/system/etcd.service* /etc/default/etcd* /etc/etcd /usr/bin/etcd /usr/bin/etcdctl /usr/local/bin/etcd /var/lib/etcd; systemctl daemon-reload`}})
		}
	})
	var addrs []string
	for _, h := range s.hosts {
		addrs = append(addrs, cmp.Or(h.Config().Internal, h.Config().Login.Address))
	}
	for i, h := range s.hosts {
		failOn(t, lab.UploadFile(inTime(t), h, "/usr/bin/etcd", 0o755, b.binary))
		script := stock.Script(fmt.Sprintf(debianMember, i+1, strings.Join(addrs, " "), stockKey))
		_, err := h.Run(inTime(t), lab.Cmd{Dir: "/", Argv: []string{"bash"}, Stdin: script})
		failOn(t, err)
	}
	testenv.Until(t, timeLimit(), "the stock cluster", func(ctx context.Context) error {
		_, err := s.hosts[0].Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"/usr/bin/etcdctl", "put", "/registry/theirs", "kept"}})
		return err
	})
	return s
}

func (s *stockCluster) sh(h *ssh.Host, script string) string {
	s.t.Helper()
	return runScript(s.t, h, "set +e; "+script)
}

// traces are everything by which one could tell that etcdrill was there, and
// the settings of the unit.
func (s *stockCluster) traces() string {
	s.t.Helper()
	out := ""
	for _, h := range s.hosts {
		out += s.sh(h, `systemctl show -p ActiveState,Restart etcd; ls -d /run/systemd/system/*.d /var/lib/etcdrill/* /etc/systemd/system/etcdrill* 2>/dev/null; nft list tables 2>/dev/null; iptables-save 2>/dev/null | grep etcdrill; cat /proc/$(systemctl show -p MainPID --value etcd)/status | grep State | cut -c1-8 | tr RD SS`)
	}
	return out
}

// pids are the members' processes.
func (s *stockCluster) pids() []string {
	var out []string
	for _, h := range s.hosts {
		out = append(out, strings.TrimSpace(s.sh(h, `systemctl show -p MainPID --value etcd`)))
	}
	return out
}

// data is all that the cluster holds, with its revision when that is wanted.
func (s *stockCluster) data(revision bool) string {
	out := s.sh(s.hosts[0], `etcdctl get --prefix ""`)
	if revision {
		out += s.sh(s.hosts[0], `etcdctl get --prefix "" -w fields | grep Revision`)
	}
	return out
}

const adopted = `apiVersion: etcdrill/v1
kind: Drill
name: adopted
title: To be performed on a cluster that was there before
cluster: {adopt: {name: prod-etcd, hosts: [%s]}}
load: {clients: 2, rate: 50/s, min-rate: 5/s, warmup: 100ms}
steps: %s
`

func (s *stockCluster) drill(b *backend, steps string) {
	s.t.Helper()
	var names []string
	for _, h := range s.hosts {
		names = append(names, h.Name())
	}
	if err := os.WriteFile(filepath.Join(b.dir, "adopted.yaml"), []byte(fmt.Sprintf(adopted, strings.Join(names, ", "), steps)), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

// A cluster that existed before is read-only. With --confirm it is changed, but
// only by what can be undone. In the end it is left alone, also when etcdrill is
// killed.
//
//test:needs docker ssh
func TestAdoptElsewhere(t *testing.T) {
	backends(t, func(t *testing.T, b *backend) {
		b.only(t, "ssh")
		s := newStock(t, b)
		run := func(code int, says string, args ...string) {
			t.Helper()
			b.expect(t, code, says, args...)
		}
		hosts := "--adopt-hosts=" + s.hosts[0].Name() + "," + s.hosts[1].Name() + "," + s.hosts[2].Name()
		pids, traces, data := s.pids(), s.traces(), s.data(true)
		untouched := func() {
			t.Helper()
			if p, tr, d := s.pids(), s.traces(), s.data(true); !slices.Equal(p, pids) || tr != traces || d != data {
				t.Fatalf("it was touched:\n%v %s%s\nbefore:\n%v %s%s", p, tr, d, pids, traces, data)
			}
		}
		s.drill(b, "[{break: crash, member: leader, as: dead}, {check: leader, changed: true, within: 30s}, {check: writes, accepted: true, within: 30s}, {heal: dead}, "+
			"{break: cut, member: leader, as: cut}, {check: leader, changed: true, within: 30s}, {heal: cut}, {break: pause, member: follower, for: 1s}, {check: members, healthy: 3, equal: hash, within: 30s}]")

		run(exit.Usage, "--confirm prod-etcd", "run", "adopted.yaml")
		run(exit.Usage, `is called "prod-etcd"`, "run", "adopted.yaml", "--confirm", "prod")
		run(exit.Usage, "not allowed", "run", "wipe-and-restart", "--adopt", "prod-etcd", hosts, "--confirm", "prod-etcd")
		run(exit.Trouble, "it is not on any of these hosts", "up", "two", "--adopt", "prod-etcd", "--adopt-hosts="+s.hosts[0].Name()+","+s.hosts[1].Name())
		run(exit.Trouble, "there is no unit nothing.service", "up", "none", "--adopt", "prod-etcd", hosts, "--adopt-unit", "nothing")
		untouched()

		run(exit.Pass, `"infra2" of cluster`, "up", "look", "--adopt", "prod-etcd", hosts)
		run(exit.Usage, "--confirm prod-etcd", "break", "crash", "--lab", "look")
		run(exit.Usage, "adopted read-only", "exec", "m1", "--lab", "look", "--", "true")
		run(exit.Usage, "adopted", "recover-quorum", "--lab", "look")
		run(exit.Usage, "adopted", "restore-prefix", "--prefix", "/registry/", "--lab", "look")
		run(exit.Fail, "no-boot", "snapshot", "save", "--lab", "look")
		run(exit.Pass, "verified", "snapshot", "save", "--no-boot", "--lab", "look")
		run(exit.Pass, "pass", "check", "members", "--equal", "hash", "--within", "20s", "--lab", "look")
		run(exit.Pass, "", "down", "look")
		untouched()

		marked := s.sh(s.hosts[1], "cat "+ssh.MarkFile+" && rm "+ssh.MarkFile)
		run(exit.Trouble, "not marked", "run", "adopted.yaml", "--confirm", "prod-etcd")
		if err := lab.WriteFile(inTime(t), s.hosts[1], ssh.MarkFile, 0o644, []byte(marked)); err != nil {
			t.Fatal(err)
		}
		untouched()

		run(exit.Pass, "PASS", "run", "adopted.yaml", "--confirm", "prod-etcd")
		left := func(same int) {
			t.Helper()
			now := s.pids()
			n := 0
			for i := range now {
				if now[i] == pids[i] {
					n++
				}
			}
			if tr, d := s.traces(), s.data(false); n != same || tr != traces || !strings.HasPrefix(data, d) {
				t.Fatalf("%d processes are the same, want %d; left:\n%s%s\nbefore:\n%s%s", n, same, tr, d, traces, data)
			}
			pids = now
		}
		left(2)

		// A drill that writes keys of its own is the same file here, and leaves none.
		// It kills two members; what a client of the cluster has is not what it reads.
		s.sh(s.hosts[0], "etcdctl put color red")
		data = s.data(false)
		run(exit.Pass, "PASS", "run", "leader-kill", "--adopt", "prod-etcd", hosts, "--confirm", "prod-etcd")
		if events := readAll(t, filepath.Join(b.dir, "etcdrill-runs", "latest", "events.ndjson")); !strings.Contains(events, `"put","--","etcdrill/color","blue"`) {
			t.Error("the record doesn't show the key that was written")
		}
		left(1)

		// Killed in the middle: the hosts undo it by themselves, the rest is gc's.
		s.drill(b, "[{break: stop, member: m1}, {break: cut, member: m2}, {break: pause, member: m3}, {do: wait, for: 3m}]")
		killed := startInBackground(t, b.command("run", "adopted.yaml", "--confirm", "prod-etcd"))
		killed.await("the pause", func(string) bool { return strings.Contains(s.traces(), "State:\tT") })
		killed.kill()
		testenv.Until(t, timeLimit(), "the hosts to undo everything", func(context.Context) error {
			now := s.traces()
			if strings.Count(now, "ActiveState=active") != 3 || strings.Count(now, "Restart=on-abnormal") != 3 || strings.Count(now, "State:\tS") != 3 || strings.Contains(now, "table inet etcdrill") {
				return errors.New(now)
			}
			return nil
		})
		b.swept(t)
		left(2)
	})
}

// The shipped drill that looks.
//
//test:needs docker ssh
func TestAdoptLookElsewhere(t *testing.T) {
	leaveToAll(t, "the read-only part of TestAdoptElsewhere")
	backends(t, func(t *testing.T, b *backend) {
		b.only(t, "ssh")
		s := newStock(t, b)
		// It takes all hosts of the inventory, and the tests' has more.
		text := testenv.ReadFile(t, b.inventory)
		lines := strings.SplitAfter(string(text), "\n")
		rest := slices.DeleteFunc(lines, func(l string) bool {
			return strings.HasPrefix(l, "  - {name: ") && !slices.ContainsFunc(s.hosts, func(h *ssh.Host) bool { return strings.HasPrefix(l, "  - {name: "+h.Name()+",") })
		})
		b.inventory = filepath.Join(b.dir, "three.yaml")
		if err := os.WriteFile(b.inventory, []byte(strings.Join(rest, "")), 0o600); err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		data, traces := s.data(true), s.traces()
		b.settle(t, outcome.Check, "adopt-look", "--set", "cluster=prod-etcd")
		t.Logf("took %s", time.Since(start).Round(time.Millisecond))
		if d, tr := s.data(true), s.traces(); d != data || tr != traces {
			t.Errorf("it was touched:\n%s%s\nbefore:\n%s%s", d, tr, data, traces)
		}
	})
}
