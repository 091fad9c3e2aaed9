package found

import "testing"

func TestDataDirOfK3s(t *testing.T) {
	const want = "/data/k3s/server/db/etcd/config"
	if got := embeddedConfig(process{name: "k3s-server", exe: "/data/k3s/data/0f3a/bin/k3s"}); got != want {
		t.Errorf("of a process: %s", got)
	}
}
