package incident

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

func TestTheNewestSnapshotOfTheOldClusterIsOffered(t *testing.T) {
	useless := []operation.Copy{
		{Path: "/c/restore-a.snapshot", Revision: 1_000_000_007}, {Path: "/c/m2-blank.snapshot", Revision: 1}, {Path: "/c/m3-directory"},
	}
	if got := chooseSnapshot(useless); got != "" {
		t.Errorf("got %s, want none", got)
	}
	older := operation.Copy{Path: "/c/survivor-a.snapshot", Revision: 7}
	newest := operation.Copy{Path: "/c/m1-copy.snapshot", Revision: 9}
	if got := chooseSnapshot(append(useless, newest, older)); got != newest.Path {
		t.Errorf("got %s, want %s", got, newest.Path)
	}
}
