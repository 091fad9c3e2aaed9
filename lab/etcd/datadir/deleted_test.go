package datadir_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// endingProcess is a host on which so many listings of open files fail. Then the process is gone.
type endingProcess struct {
	lab.Host
	failures int
}

func (h *endingProcess) Run(context.Context, lab.Cmd) (lab.Output, error) {
	if h.failures == 0 {
		return lab.Output{}, nil
	}
	h.failures--
	return lab.Output{}, &lab.ExitError{}
}

func TestOpenFilesOfAnEndingProcessAreListedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for failures, wantKnown := range map[int]bool{1: true, 100: false} {
			_, err := datadir.FindDeleted(t.Context(), &endingProcess{failures: failures}, 7)
			if (err == nil) != wantKnown {
				t.Errorf("after %d failures: %v", failures, err)
			}
		}
	})
}
