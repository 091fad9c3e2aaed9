package systemd

import (
	"os"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

func TestAFormerPodGetsAPrivateConfigurationFile(t *testing.T) {
	check := ruletest.Phrases(t)
	root := ruletest.NewRoot(t)
	u := &foundEtcd{name: "etcd.service", config: root.Dir + "/config", wasPod: true}
	check("missing settings", u.writeFormerPod(t.Context(), root.Dir), "no such file")
	root.Write("config", "initial-cluster-token: secret\n")
	check("its settings", u.writeFormerPod(t.Context(), root.Dir), "^ok")
	if info, err := os.Stat(root.Dir + supervisor.InstalledConfig); err != nil || info.Mode() != 0o600 {
		t.Errorf("the file with the token: %v, %v", info, err)
	}
	check("an unknown process is not a stopped one", ruletest.Show(parseShow("ExecMainStatus=0")), "MainPID")
}
