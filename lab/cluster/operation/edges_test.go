package operation_test

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

func TestNoStepRunsWithoutItsJournal(t *testing.T) {
	check := ruletest.Phrases(t)
	r := newTracedRun(t, &ruletest.Calls{})
	removeJournals := func() { check("removal", os.RemoveAll(operation.JournalDir(r.e.Cluster)), "^ok") }
	r.options.Backup = func(context.Context, *lab.Env) error {
		removeJournals()
		return nil
	}
	check("it can't be created", r.run()+r.calls.String(), "no such file", ".ndjson", "!do a")

	r = newTracedRun(t, nil).kill(3)
	unfinished, _ := errors.AsType[*operation.UnfinishedError](operation.RefuseUnfinished(r.e.Cluster))
	removeJournals()
	check("it can't be opened", unfinished.Abandon("why"), "no such file")

	r = newTracedRun(t, nil).kill(3)
	r.options.Written = func(records int) error {
		if records == 5 {
			return io.ErrShortWrite
		}
		return nil
	}
	check("the end of an undo can't be written", r.rollBack(), "short write", "rolling back")
}

func TestAnExtendedStepIsScratchOnlyIfNoWorkIsAdded(t *testing.T) {
	work := func(context.Context, *lab.Env) error { return nil }
	for name, c := range map[string]struct {
		wasScratch, want bool
		more             operation.Step
	}{
		"a check is added":  {wasScratch: true, more: operation.Step{Verify: work}, want: true},
		"work is added":     {wasScratch: true, more: operation.Step{Do: work}},
		"it was no scratch": {more: operation.Step{Verify: work}},
	} {
		steps := []operation.Step{{Name: "a", IsScratch: c.wasScratch}}
		if err := operation.Extend(steps, "a", c.more); err != nil || steps[0].IsScratch != c.want {
			t.Errorf("%s: %t, %v", name, steps[0].IsScratch, err)
		}
	}
}

func TestAPlanListsWhatWillHappen(t *testing.T) {
	check := ruletest.Phrases(t)
	r := newTracedRun(t, nil)
	change := operation.Change{ListsBackup: true}
	check("no backup", change.ListSteps(), "^[]")
	change.Backup = r.trace("backup")
	check("a backup", change.ListSteps(), operation.BackupStep)

	r.voters = 3
	r.steps[0].Acts = []lab.Act{lab.NewAct(lab.VerbStop, "v1")}
	r.options = operation.Options{Backup: r.trace("backup"), BackupMayFollow: true}
	r.calls = &ruletest.Calls{}
	check("a quorum is enough, and the backup comes first", r.run()+r.calls.String(), ": done]", "backup; share")

	r = newTracedRun(t, nil)
	r.steps[1].Lasting = "the history is compacted"
	check("a step that never began leaves nothing", r.kill(3).rollBack(), ": rolled back]")
}

func TestAStepAlsoGetsTheTimeThatAStartTakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTracedRun(t, nil)
		r.e.StartDelay = time.Minute
		r.steps[0].Limit = time.Minute
		r.steps[0].Do = func(ctx context.Context, _ *lab.Env) error { return lab.Sleep(ctx, 90*time.Second) }
		ruletest.Phrases(t)("a slow start", r.run(), ": done]")
	})
}
