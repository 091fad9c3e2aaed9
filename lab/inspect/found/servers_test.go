package found

import "testing"

func TestDataDirOfK3s(t *testing.T) {
	const want = "/data/k3s/server/db/etcd/config"
	if got := embeddedConfig(process{name: "k3s-server", exe: "/data/k3s/data/0f3a/bin/k3s"}); got != want {
		t.Errorf("of a process: %s", got)
	}
	for _, start := range []string{"server --data-dir /data/k3s", "server --data-dir=/data/k3s --cluster-init", "server -d /data/k3s"} {
		if got := (&reader{}).findK3sDir(unit{"ExecStart": "{ path=/usr/local/bin/k3s ; argv[]=/usr/local/bin/k3s " + start + " ; ignore_errors=no }"}); got != "/data/k3s" {
			t.Errorf("%s: %s", start, got)
		}
	}
}
