package main

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// What is wrong with a real control plane is the first thing that doctor says, also while the API
// is down.
//
//test:needs kube
func TestDoctorNamesTheCause(t *testing.T) {
	if !testenv.Requires("kube") {
		t.Skip("make test-kube runs it")
	}
	b := built(t, "docker", "")
	id := ownName("sick")
	t.Cleanup(func() { _ = b.command("down", id).Run() })
	b.must(t, "up", id, "--members", "3", "--control-planes", "1", "--kubeadm", "--quota", "16MiB", "--disk", "512MiB")
	server := kube.ManifestPath("kube-apiserver")
	for _, c := range []struct {
		name        string
		inject, end []string
		says, fix   string // of the first finding
		known       bool   // TestZoo or a quick test has it too, so only ALL=1 tries it here
	}{
		{"a manifest that kubeadm doesn't know", []string{"exec", "m1", "--", "sed", "-i", `s#etcd-servers=\(.*\)#&,\1#`, server}, []string{"exec", "m1", "--", "sed", "-i", `s#\(etcd-servers=.*\),.*#\1#`, server}, "m1: the next `kubeadm upgrade` would connect its API server to etcd at ", "kubeadm-config", false},
		{"a full disk", []string{"break", "fill-disk", "m3"}, []string{"heal", "fill-disk"}, "m3: etcd's data disk has ", "du -xh", true},
		{"no space", []string{"break", "fill"}, []string{"heal", "fill"}, "has reached its quota", " compaction ", true},
		{"an expired certificate", []string{"break", "api-certificate", "m1"}, []string{"heal", "api-certificate"}, "m1: the API server's etcd client certificate ", "kubeadm certs renew", true},
		{"a second manifest", []string{"exec", "m1", "--", "cp", server, server + ".old"},
			[]string{"exec", "m1", "--", "rm", server + ".old"},
			"m1: several manifests define the Pod kube-apiserver", "mv ", true},
		{"a wrong endpoint", []string{"exec", "m1", "--", "sed", "-i", `s#etcd-servers=https://127.0.0.1:#&1#`, server}, []string{"exec", "m1", "--", "sed", "-i", `s#\(etcd-servers=https://127.0.0.1:\)1#\1#`, server}, "m1: its API server looks for etcd at ", "--etcd-servers=", false},
		{"no kubelet", []string{"exec", "m1", "--", "sh", "-c", "systemctl stop kubelet; pkill -KILL kube-apiserver; :"}, []string{"exec", "m1", "--", "systemctl", "start", "kubelet"}, "m1: kubelet.service is not running, so no Pods start here, and these are not running: kube-apiserver", "systemctl restart kubelet", false},
		{"no quorum", []string{"break", "crash", "majority"}, []string{"heal", "crash"}, "etcd has no quorum", "start 1 more of the 3 members", true},
	} {
		if c.known && !triesAll() {
			continue
		}
		b.must(t, c.inject...)
		var found []string
		explained := func() bool {
			return len(found) > 0 && strings.Contains(found[0], c.says) && strings.Contains(found[0], c.fix)
		}
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
			if found = b.findings(t, id); explained() {
				break
			}
		}
		if !explained() {
			t.Errorf("%s: want first %q with %q, got %q", c.name, c.says, c.fix, found)
		}
		b.must(t, c.end...)
	}
}

// findings is what doctor says about a cluster, each with the commands that help.
func (b *backend) findings(t *testing.T, cluster string) []string {
	t.Helper()
	var lines []string
	for _, f := range b.explain(t, cluster) {
		lines = append(lines, f.Host+": "+f.What+" "+lab.JoinMessage(f.Fix, "\n").String())
	}
	return lines
}

// explain lets doctor explain a cluster.
func (b *backend) explain(t *testing.T, cluster string) []diagnosis.Finding {
	t.Helper()
	var findings []diagnosis.Finding
	cmd := b.command("doctor", "--lab", cluster, "-o", "json")
	out, err := cmd.Output()
	if exited, ok := err.(*exec.ExitError); ok && exited.ExitCode() != exit.Fail && exited.ExitCode() != exit.Unknown || err != nil && !ok || json.Unmarshal(out, &findings) != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return findings
}

func TestDoctorNamesTheActiveFaultsOfALab(t *testing.T) {
	t.Parallel()
	b := here(t)
	t.Cleanup(func() { _ = b.command("down", "sick").Run() })
	b.must(t, "up", "sick", "--members", "1")
	if said := b.must(t, "doctor", "--lab", "sick"); strings.Contains(said, "active faults") {
		t.Errorf("without a fault: %s", said)
	}

	b.must(t, "break", "crash", "m1", "--lab", "sick")
	b.expect(t, exit.Fail, "etcdrill heal --all --lab sick", "doctor", "--lab", "sick")
}
