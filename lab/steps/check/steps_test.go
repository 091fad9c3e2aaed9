package check_test

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// Actions check something too, if they have refused or says.
//
//test:needs labs
func TestAnActionIsRefusedOnlyIfItFails(t *testing.T) {
	t.Parallel()
	b := up(t, 2, 0, nil)
	parts := engine.NewParts()
	parts.Look = b.Observe
	session := &engine.Session{Cluster: b.Cluster, Parts: parts, Journal: b.Journal, Cleanups: engine.OpenCleanupLog(b.Dir)}
	for step, want := range map[string]lab.Verdict{
		"do: put, key: k, value: v, refused: false":                                  lab.Pass,
		"do: etcdctl, args: [role, get, r], through: all, refused: not found":        lab.Pass,
		"do: etcdctl, args: [role, add, s], through: all, refused: already exists":   lab.Fail,
		"do: etcdctl, args: [get, k], says: denied, refused: denied":                 lab.Fail,
		"do: restore, file: nowhere/missing.db, force: true":                         lab.Error,
		"do: restore, file: missing.db, force: true":                                 lab.Error,
		"do: backup-import, file: missing.tar":                                       lab.Error,
		"do: snapshot-verify, snapshot: nowhere/missing.db, refused: does not exist": lab.Pass,
	} {
		d, err := parseStep(step)
		must(t, err)
		if err := session.RunStep(t.Context(), &d.Steps[0], "1"); lab.VerdictOf(err) != want {
			t.Errorf("%s: got %s, want %s: %v", step, lab.VerdictOf(err), want, err)
		}
	}
}
