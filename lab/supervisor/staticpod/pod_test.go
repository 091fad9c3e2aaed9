package staticpod

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// An application in another Pod may bring its own etcd. A fault must not hit that one, also if the etcd of
// Kubernetes does not run.
func TestFindProcess(t *testing.T) {
	dir := t.TempDir()
	run := func(pid, group string) {
		t.Helper()
		if err := os.Mkdir(filepath.Join(dir, pid), 0o700); err != nil {
			t.Fatal(err)
		}
		for file, text := range map[string]string{"cmdline": "/usr/local/bin/etcd\x00--name=a\x00", "cgroup": "0::/" + group + "\n"} {
			if err := os.WriteFile(filepath.Join(dir, pid, file), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	expect := func(want int) {
		t.Helper()
		if got, err := findProcess(dir, lab.ProgramEtcd, found.IsStaticPod); err != nil || got != want {
			t.Errorf("got process %d, %v, want %d", got, err, want)
		}
	}
	run("10", "system.slice/etcd.service")
	run("11", "kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod0a1b2c3d_4e5f_6071_8293_a4b5c6d7e8f9.slice/cri-containerd-77.scope")
	run("12", "kubepods/burstable/pod0a1b2c3d-4e5f-6071-8293-a4b5c6d7e8f9/77")
	expect(0)
	run("13", "kubelet.slice/kubelet-kubepods.slice/kubelet-kubepods-burstable-pod0a1b2c3d4e5f60718293a4b5c6d7e8f9.slice/cri-containerd-78.scope")
	expect(13)
	if err := os.RemoveAll(filepath.Join(dir, "13")); err != nil {
		t.Fatal(err)
	}
	run("14", "kubepods/burstable/pod0a1b2c3d4e5f60718293a4b5c6d7e8f9/78")
	expect(14)
}
