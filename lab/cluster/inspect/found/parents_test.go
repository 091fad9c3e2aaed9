package found

import (
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

func TestAClosedParentIsBlamedOnlyUntilItIsOpened(t *testing.T) {
	check := ruletest.Phrases(t)
	const dir = "/srv/etcd/default.etcd"
	retest := func(line, closed string, hasDir bool) string {
		s := &Server{User: "etcd", DataDir: dir, Data: survey.Missing, HasDir: hasDir}
		s.Settings.DataDir = dir
		s.Cause = cause.Cause{Kind: cause.Permission, Line: line}
		s.retestCause(t.Context(), &ruletest.Host{Prints: map[string]string{"": closed}})
		return ruletest.Show(s.Cause.Kind, "gone", s.CauseIsGone)
	}
	for _, line := range []string{"error listing data dir: " + dir, "failed to list data directory: open " + dir + ": permission denied"} {
		check("it is closed", retest(line, "/srv/etcd\n", false), "^closed-parent gone false")
		check("it was opened", retest(line, "\n", false), "^permission gone true")
		check("that can't be tested", retest(line, "", false), "gone false")
		check("the directory itself may be closed", retest(line, "\n", true), "gone false")
	}
	check("etcd may still not create it", retest("mkdir "+dir+": permission denied", "\n", false), "gone false")
	check("a key is not below that parent", retest("open /key: permission denied", "\n", false), "gone false")
}
