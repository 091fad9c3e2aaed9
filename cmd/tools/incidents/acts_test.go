package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
)

func mustDraw(t *testing.T, seeds string) []incident {
	t.Helper()
	all, err := drawAll(seeds, "")
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// The manual, the Makefile and the recorded surveys name such seeds.
func TestSeedsBeforeTheActsKeepTheirIncidents(t *testing.T) {
	sum := sha256.New()
	for _, in := range mustDraw(t, "0-4999,1000000-1001999") {
		_, _ = fmt.Fprintln(sum, in)
	}
	if got := fmt.Sprintf("%x", sum.Sum(nil)); got != "031fc59c73b77029d5883cf68577b21c4bcd27a8b1ca7c25d97049561272a5ef" {
		t.Errorf("they draw something else: %s. Open a new range of seeds for new incidents", got)
	}
}

func TestEveryOtherSeedHasAnActThatFitsItsSite(t *testing.T) {
	for _, in := range mustDraw(t, "5000-5399,1002000-1002199") {
		hasAct := in.act.play != nil
		if hasAct != (in.seed%2 == 1) || len(in.order) != in.site.members {
			t.Errorf("%s: %v", in, in.order)
		}
		if hasAct && (!in.disaster.fits(in.site) || len(in.attempts) > 0) {
			t.Errorf("%s doesn't fit", in)
		}
	}
}

func TestConsecutiveSeedsHaveEveryActAndEveryDisaster(t *testing.T) {
	for _, a := range listActs() {
		hasAct := func(in incident) bool { return in.act.name == a.name }
		if !slices.ContainsFunc(mustDraw(t, "5107-5126"), hasAct) {
			t.Errorf("20 seeds on hosts lack %s", a.name)
		}
		if len(a.inContainers) > 0 && !slices.ContainsFunc(mustDraw(t, "1002107-1002124"), hasAct) {
			t.Errorf("18 seeds in containers lack %s", a.name)
		}
	}
	for seeds, disasters := range map[string][]event{
		"5107-5220":       listDisasters(firstActSeed),
		"1002107-1002164": listPlatformDisasters(firstContainerActSeed),
	} {
		drawn := mustDraw(t, seeds)
		for _, e := range disasters {
			isIt := func(other event) bool { return other.name == e.name }
			if !slices.ContainsFunc(drawn, func(in incident) bool { return isIt(in.disaster) || slices.ContainsFunc(in.attempts, isIt) }) {
				t.Errorf("%s lack %s", seeds, e.name)
			}
		}
	}
}

func TestTheOperatorFollowsDoctorUntilItTakesJudgement(t *testing.T) {
	said := screen(`now     split brain: the hosts have 2
        different clusters
          # on machine2:
          systemctl stop etcd
          etcdrill recover --inventory hosts.yaml
          rm -r /var/lib/etcd
now     machine1, machine2: the certificate expired
          # issue a new certificate with your CA, and replace the file
          systemctl restart etcd
          # if that doesn't help:
          reboot
soon    machine1: its disk is slow
          iostat
`)
	var got []handStep
	for _, f := range said.listDiagnosis() {
		got = append(got, f.listSteps()...)
	}
	both := []string{"machine1", "machine2"}
	want := []handStep{{hosts: both[1:], command: "systemctl stop etcd"}, {hosts: both}, {hosts: both, command: "systemctl restart etcd"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestOnlyTheUndoLineIsTakenForOne(t *testing.T) {
	const others = "`etcdrill rollback` undoes it\nhint: etcdrill recover --inventory hosts.yaml\n"
	for said, want := range map[screen]string{
		others: "",
		others + "to undo restore later: etcdrill backup restore b --user root\npass\n": "backup restore b --user root",
	} {
		if got := said.findUndo(); got != want {
			t.Errorf("%q: got %q", said, got)
		}
	}
}

func TestACommandIsHeldOnceItHasReadTheHosts(t *testing.T) {
	const reads = `mkdir -p home/a/b/incidents; touch home/a/b/incidents/survey.json; until [ -e changed ]; do sleep 0.01; done`
	for script, want := range map[string]bool{reads: true, "true": false} {
		s := &scene{dir: t.TempDir()}
		s.whilePaused = func() { s.save("changed", "") }
		argv := append(s.listPauseWords(), "sh", "-c", script)
		cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
		cmd.Dir = s.dir
		cmd.Env = append(os.Environ(), "ETCDRILL_HOME=home")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		ended := make(chan error)
		go func() { ended <- cmd.Wait() }()

		s.awaitPause(t.Context())
		if err := <-ended; err != nil || s.err != nil || exists(filepath.Join(s.dir, "changed")) != want {
			t.Errorf("%s: %v, %v", script, err, s.err)
		}
	}
}

func TestFortySeedsHaveEveryDisasterOfOwnersWithAndWithoutASecondCause(t *testing.T) {
	drawn := mustDraw(t, "6100-6139")
	for _, e := range listOwnerDisasters() {
		for _, hasSecond := range []bool{false, true} {
			if !slices.ContainsFunc(drawn, func(in incident) bool { return in.disaster.name == e.name && (in.attempts != nil) == hasSecond }) {
				t.Errorf("they lack %s; with a second cause: %t", e.name, hasSecond)
			}
		}
	}
}
