package action_test

import (
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

// The parts of a restore by hand, on the smallest lab there is. The operation is tested
// in lab/recovery.
//
//test:needs labs
func TestRestoreActions(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0, nil)
	b.must(t, &action.Put{}, "key=kept", "value=noon")
	b.must(t, &action.Snapshot{}, "member=m1", "file=first.db")
	b.must(t, &action.Put{}, "key=later", "value=evening")

	b.must(t, &action.Stop{}, "member=m1")
	b.must(t, &action.RestoreAlone{}, "member=m1", "from=m1", "file=first.db", "token=by-hand", "start=true")
	b.must(t, &action.Start{}, "member=m1", "ready=true")
	b.must(t, &action.Etcdctl{}, "args=get,later,--count-only,--write-out=fields", `says="Count" : 0`)
	b.must(t, &action.Stop{}, "member=m1")
	if err := b.do(t, &action.RestoreAlone{}, "member=m1", "from=m1", "file=not.db"); err == nil {
		t.Error("a file that is not there was restored")
	}
	if b.IsReplacing() {
		t.Error("the judge would excuse a loss, although one restore has ended and the other has changed nothing")
	}
	b.must(t, &action.Copy{}, "member=m1", "from=data", "to=nightly")
	b.must(t, &action.Copy{}, "member=m1", "from=nightly", "to=data", "replace=true")
	b.fails(t, "already exists", &action.Copy{}, "member=m1", "from=data", "to=nightly")
	b.must(t, &action.Start{}, "member=m1", "ready=true")
	b.refused(t, "is running, so its data", &action.Copy{}, "member=m1", "from=nightly", "to=data", "replace=true")
	b.must(t, &action.Stop{}, "member=m1")
	if err := b.do(t, &action.RestoreAlone{}, "member=m1", "from=m1", "file=nightly/member/snap/db"); err == nil || !b.IsReplacing() {
		t.Errorf("a file without a checksum: %v, want an error that leaves the replacement unfinished", err)
	}
	for _, args := range [][]string{{"from=../x", "to=y"}, {"from=x", "to=/y"}, {"from=x", "to=x"}} {
		if labtest.Fill(&action.Copy{}, args...) == nil {
			t.Errorf("%v is taken", args)
		}
	}
	if labtest.Fill(&action.RestoreAlone{}, "bump=-1") == nil {
		t.Error("a bump below zero is taken")
	}
	if labtest.Fill(perform("restore"), "from=m1", "file=../../x.db") == nil {
		t.Error("a file outside the lab's directory is taken")
	}
}
