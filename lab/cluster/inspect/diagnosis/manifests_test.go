package diagnosis

import (
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
)

func TestOnlyAManifestThatIsNotInUseIsMoved(t *testing.T) {
	check := ruletest.Phrases(t)
	diagnose := func(usual, backup found.Manifest) string {
		usual.File, usual.Pod = "/m/etcd.yaml", "etcd"
		backup.File, backup.Pod = "/m/etcd-backup.yaml", "etcd"
		s := newRuleSite()
		s.h1.Manifests = []found.Manifest{backup, usual}
		return s.diagnose()
	}
	runs := func(checksum uint32) found.Manifest { return found.Manifest{Checksum: checksum, MatchesProcess: true} }
	other := found.Manifest{Checksum: 9}

	check("the usual one runs", diagnose(runs(1), other), "numbered /m/etcd-backup.yaml", "!numbered /m/etcd.yaml")
	check("the copy runs", diagnose(other, runs(1)), "came from /m/etcd-backup.yaml", "!mv ")
	check("neither runs", diagnose(found.Manifest{}, other), "can't tell which", "!mv ")
	check("they differ in what no process shows", diagnose(runs(1), runs(2)), "can't tell which", "!mv ")
	check("they are equal", diagnose(other, other), "numbered /m/etcd-backup.yaml", "!running process")
}

func TestSettingsOfAnotherMemberAreNamed(t *testing.T) {
	check := ruletest.Phrases(t)
	copied := func(s *ruleSite) string {
		s.m3.Settings.All["initial-advertise-peer-urls"] = rulePeerURL(1)
		return s.diagnose()
	}
	check("a member ignores them", copied(newRuleSite()), "soon m3", "an address of m1")
	check("a removed one can't join", copied(newRuleSite().stopped(3).thirdRemoved()), "an address of m1, so it can't join")
}
