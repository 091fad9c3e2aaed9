package main

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
)

const restoreByHand = "mv data/member was; etcdutl snapshot restore s.db --data-dir new; mv new/member data/"

// writeOn puts the key only/MEMBER as soon as a member has a leader.
func (b patient) writeOn(member string) {
	b.t.Helper()
	b.on(member, "for try in $(seq 60); do etcdctl put only/"+member+" x && exit; sleep 0.5; done; exit 1")
}

// chooseSide reads the advice as a user would. Its order depends on what each database has at that moment.
func (b patient) chooseSide(advice []incident.Advice, keep string) incident.Advice {
	b.t.Helper()
	for _, a := range advice {
		kept, _, isWay := strings.Cut(a.What, ", and set aside")
		if isWay && strings.Contains(kept, keep) {
			return a
		}
	}
	b.t.Fatalf("nothing keeps the data of %s in %+v", keep, advice)
	return incident.Advice{}
}

// Hosts become several clusters. status says so, backups warn, operations refuse, and each of the advised commands
// leads back to one cluster with the data of its side.
//
//test:needs old-etcds
func TestSplitBrainOnReleases(t *testing.T) {
	restore := func(b patient, members ...string) {
		for _, m := range members {
			b.on(m, "etcdctl snapshot save s.db")
		}
		b.harm(strings.Join(members, ","), restoreByHand)
	}
	onOne := func(b patient) { restore(b, "m3"); b.writeOn("m3"); b.writeOn("m1") }
	type row struct {
		name  string
		split func(b patient)
		says  string
		keep  string // a member of the side that is kept
		only  string // the key below only/ that it has
	}
	cases := []row{
		{"restored on one member", onOne, "Each accepts writes", "m1", "only/m1"},
		{"restored on one member, which is kept", onOne, "Each accepts writes", "m3", "only/m3"},
		{"restored one by one", func(b patient) { restore(b, "m1", "m2", "m3"); b.writeOn("m2") }, "3 different clusters", "m2", "only/m2"},
		{"forced to be a new cluster", func(b patient) {
			b.must("do", "stop", "m2,m3")
			b.harm("m1", "echo 'force-new-cluster: true' >>etcd.yaml")
			b.writeOn("m1")
			b.on("m1", "sed -i /force-new-cluster/d etcd.yaml")
		}, "Don't start m2, m3", "m1", "only/m1"},
		{"added again, and started as a new cluster", func(b patient) {
			b.must("do", "stop", "m3")
			b.must("do", "member-remove", "m3")
			b.must("do", "member-add", "m3", "--start=false")
			b.harm("m3", `rm -rf data/member; sed -i 's/^initial-cluster-state:.*/initial-cluster-state: new/; s/^initial-cluster-token:.*/initial-cluster-token: other/' etcd.yaml`)
			b.writeOn("m1")
		}, "m3 (no leader)", "m1", "only/m1"},
		{"one came back empty", func(b patient) {
			b.writeOn("m2")
			b.settle()
			b.must("do", "stop", "m2,m3")
			b.harm("m1", `rm -r data/member; sed -i 's/,m[23]=[^,"]*//g' etcd.yaml`)
			b.writeOn("m1")
			if said, _ := b.command("snapshot", "save", "--no-boot"); !strings.Contains(said, "warning: this saves the data of m1, not that of m2, m3") {
				b.t.Errorf("a snapshot of the empty cluster:\n%s", said)
			}
			if said, code := b.command("member", "grow", "3"); code != exit.Fail || !strings.Contains(said, "split brain") {
				b.t.Errorf("the empty cluster grows: exit %d\n%s", code, said)
			}
		}, `m1 (serving clients): cluster`, "m2", "only/m2"},
	}
	eachRelease(t, cases, func(c row) string { return c.name }, func(t *testing.T, c row, release string) {
		b := admit(t, release, 3)
		c.split(b)
		advice := b.awaitAdvice(c.says)
		if said, code := b.command("recover-quorum"); code != exit.Fail || !strings.Contains(said, "split brain") {
			t.Errorf("recover-quorum: exit %d\n%s", code, said)
		}
		b.follow(b.chooseSide(advice, c.keep))
		b.isWell()
		if got := strings.Fields(b.on("m3", "etcdctl get --keys-only --prefix only/")); len(got) != 1 || got[0] != c.only {
			t.Errorf("the cluster has %q, want %s", got, c.only)
		}
		if said, _ := b.command("status"); strings.Contains(said, "next:") {
			t.Errorf("afterwards:\n%s", said)
		}
	})
}

// Clients go on writing between the advice and its commands. If a member falls behind then, their writes are still kept.
//
//test:needs labs
func TestSplitBrainKeepsLateWrites(t *testing.T) {
	t.Parallel()
	testenv.SkipIfQuick(t)
	b := admit(t, "", 4)
	b.on("m4", "etcdctl snapshot save s.db")
	b.must("do", "stop", "m4")
	b.must("do", "member-remove", "m4")
	b.harm("m4", restoreByHand)
	b.writeOn("m4") // Its higher revision calls for a rebuild.
	advice := b.chooseSide(b.awaitAdvice("Each accepts writes"), "m1")
	_, named, _ := strings.Cut(advice.Command, "recover-quorum --member ")
	behind, _, _ := strings.Cut(named, ",")
	ahead := map[string]string{"m1": "m2", "m2": "m3", "m3": "m1"}[behind]
	b.must("do", "stop", behind)
	b.writeOn(ahead)
	said := b.follow(advice)
	b.isWell()
	if got := strings.TrimSpace(b.on("m4", "etcdctl get --keys-only --prefix only/")); got != "only/"+ahead {
		t.Errorf("the cluster has %q, want only/%s\n%s\n%s", got, ahead, advice.Command, said)
	}
}
