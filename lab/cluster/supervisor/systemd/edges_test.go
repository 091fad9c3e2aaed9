package systemd

import (
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

func TestAUnitGetsOnlyTheFilesThatItsSettingsNeed(t *testing.T) {
	check := ruletest.Phrases(t)
	root := ruletest.NewRoot(t)
	member := &supervisor.Member{DataDir: root.Dir, All: map[string]string{"name": "a"}}
	u := &foundEtcd{name: "etcdrill-test.service", config: root.Dir + "/config", found: member}
	same, err := settings.Found(&lab.Node{Etcd: lab.Etcd{Started: member.All}}).Text()
	check("its settings", err, "^ok")
	plan := func(more string) string {
		c, err := u.planSettings(append(slices.Clone(same), more...))
		return ruletest.Show("file", c.data != nil, "drop-in", c.unit != nil, err)
	}
	check("a new cluster", plan("initial-cluster-token: b"), "^file true drop-in true")
	root.Write("member/wal/0.wal", "")
	check("etcd ignores that once it has data", plan("initial-cluster-token: b"), "^file false drop-in false")
	check("missing settings", u.changeSettings(t.Context()), "no such file")
	root.Write("config", "[")
	check("broken ones", u.changeSettings(t.Context()), "/config")
	u.wasPod = true
	check("a former Pod has only the file", plan(""), "^file true drop-in false")
	check("unless a setting must be a flag", plan("raft-read-timeout: 7s"), "^file true drop-in true")

	c := settingsChange{file: u.config, data: []byte("new"), dropIn: root.Dir + "/drop-in"}
	check("other content is replaced", ruletest.Show(c.write()), "^true")
	check("the same is not", ruletest.Show(c.write()), "^false")
	check("an unknown process is not a stopped one", ruletest.Show(parseShow("ExecMainStatus=0")), "MainPID")
}
