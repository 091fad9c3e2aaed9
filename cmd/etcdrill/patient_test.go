package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
)

// patient is a lab that is harmed, and on which the advice of `status` is followed.
type patient struct{ *raised }

// shopKeys is how many keys a patient has below shop/.
const shopKeys = 60

// admit brings up a lab. Its members have a raft snapshot, and in `old` a copy of their data from before that.
func admit(t *testing.T, release string, members int, flags ...string) patient {
	t.Helper()
	if release != "" {
		flags = append(flags, "--etcd", museum(release))
	}
	b := patient{raise(t, here(t), "patient", killable{members: members, up: append(flags, "--snapshot-count", "30")})}
	b.settle()
	for _, m := range b.here {
		b.on(m, "cp -R data/member old")
	}
	b.must("do", "seed", "--count", fmt.Sprint(shopKeys), "--size", "2KiB", "--single", "--prefix", "shop/")
	b.settle()
	return b
}

// settle waits until all members have the same data.
func (b patient) settle() {
	b.t.Helper()
	b.must("check", "members", "--healthy", fmt.Sprint(len(b.here)), "--equal", "hash", "--within", "1m")
}

func (b patient) on(member, script string) string {
	b.t.Helper()
	return b.must("exec", member, "--", "sh", "-ec", script)
}

// harm stops members, runs a script on their hosts, and starts them.
func (b patient) harm(members, script string) {
	b.t.Helper()
	b.must("do", "stop", members)
	for m := range strings.SplitSeq(members, ",") {
		b.on(m, script)
	}
	b.must("do", "start", members)
}

// awaitAdvice waits until `status` says something.
func (b patient) awaitAdvice(says string) (advice []incident.Advice) {
	b.t.Helper()
	testenv.Until(b.t, time.Minute, "status to say "+says, func(context.Context) (err error) {
		if advice, err = b.readAdvice(); err == nil && !slices.ContainsFunc(advice,
			func(a incident.Advice) bool { return strings.Contains(a.What, says) }) {
			err = fmt.Errorf("it says %+v", advice)
		}
		return err
	})
	return advice
}

// follow runs the commands of an advice.
func (b patient) follow(a incident.Advice) (said string) {
	b.t.Helper()
	if !a.Changes() {
		b.t.Fatalf("nothing to do in %+v", a)
	}
	for command := range strings.SplitSeq(a.Command, " && ") {
		said += b.must(strings.Fields(command)[1:]...)
	}
	return said
}

// isWell verifies that all members work, and have all keys.
func (b patient) isWell() {
	b.t.Helper()
	b.settle()
	if got := strings.Count(b.on("m1", "etcdctl get --keys-only --prefix shop/"), "shop/"); got != shopKeys {
		b.t.Errorf("%d keys are left, want %d", got, shopKeys)
	}
}

// eachRelease runs cases on all releases of ETCDRILL_RELEASES. With ETCDRILL_DRILLS=cover only each second case runs,
// on one of them.
func eachRelease[C any](t *testing.T, cases []C, name func(C) string, try func(t *testing.T, c C, release string)) {
	releases := listReleases(t)
	for i, c := range cases {
		for j, release := range releases {
			if os.Getenv("ETCDRILL_DRILLS") != "cover" || i%2 == 0 && j == i/2%len(releases) {
				t.Run(name(c)+" on "+release, func(t *testing.T) {
					t.Parallel()
					try(t, c, release)
				})
			}
		}
	}
}
