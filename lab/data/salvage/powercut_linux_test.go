package salvage_test

import (
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// These clusters never sync, so the cut tears both the database and the WAL.
//
//test:needs labs
func TestAccountIsTrueAfterAPowerCut(t *testing.T) {
	t.Parallel()
	testenv.SkipIfQuick(t)
	r := record(t, embedded(t), newRandom(t), shape{members: 1, requests: 240, recorded: true})
	losses := must(r.disk.Cut(r.random.Uint64()))(t)

	a := must(salvageFiles(t, 0, r.data(1)))(t)
	if untrue, _ := r.judge(t, a); len(losses) == 0 || len(untrue) > 0 || a.Keys == 0 {
		t.Errorf("the cut lost %q: %q\n%+v", losses, untrue, a)
	}
}
