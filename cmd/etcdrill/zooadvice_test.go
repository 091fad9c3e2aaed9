package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// followK3sAdvice damages two of three servers, and does what doctor prints. The sound one has `server:` in its settings.
func followK3sAdvice(t *testing.T, b *backend) {
	const etcdctl = "/opt/zoo/host.sh etcdctl --command-timeout 30s "
	_, hosts := b.hosts(t)
	runScript(t, hosts[2], etcdctl+"put shop/advice kept; "+etcdctl+"snapshot save /var/night.db")
	for _, h := range hosts[:2] {
		runScript(t, h, "systemctl stop k3s; dd if=/dev/urandom of=/var/lib/rancher/k3s/server/db/etcd/member/snap/db count=16 conv=notrunc")
	}

	var advice []lab.Advice
	waitFor(t, "doctor to advise a reset", func() bool {
		advice = b.explain(t, zooLab)[0].Fix
		return strings.Contains(lab.JoinMessage(advice, " ").String(), "--cluster-reset")
	})

	for _, block := range strings.Split(lab.JoinMessage(advice, "\n").String(), "\n# On ")[1:] {
		heading, commands, _ := strings.Cut(block, "\n")
		script := editK3sSettings(block) + strings.ReplaceAll(commands, "=FILE", "=/var/night.db")
		for _, h := range hosts {
			if strings.Contains(heading, h.Name()) {
				runScript(t, h, script)
			}
		}
	}

	for _, h := range hosts {
		waitFor(t, h.Name()+" to serve the old key as one of three members", func() bool {
			got := runScript(t, h, etcdctl+"get shop/advice && "+etcdctl+"member list || :")
			return strings.Contains(got, "kept") && strings.Count(got, ", started, ") == 3
		})
		runScript(t, h, "test -s /var/lib/rancher/k3s/server.copy.*/db/etcd/member/snap/db")
	}
}

// editK3sSettings does what the sentences of the advice ask for.
func editK3sSettings(advice string) string {
	const file = " /etc/rancher/k3s/config.yaml\n"
	if set := regexp.MustCompile("Set `(server: .*?)`.*remove cluster-init").FindStringSubmatch(advice); set != nil {
		return "sed -i '/^cluster-init:/d; /^server:/d; 1i " + set[1] + "'" + file
	}
	if strings.Contains(advice, "remove `server:`") {
		return "sed -i /^server:/d" + file
	}
	return ""
}

func waitFor(t *testing.T, what string, holds func() bool) {
	t.Helper()
	ctx := inTime(t)
	for !holds() {
		if lab.Sleep(ctx, time.Second) != nil {
			t.Fatalf("waiting for %s: not in time", what)
		}
	}
}
