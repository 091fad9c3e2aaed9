package datadir

import (
	"context"
	"encoding/gob"
	"io"
	"io/fs"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// panickingHost has today's binary, whose job digest ends as a Go program does in a panic.
type panickingHost struct {
	lab.Host
	panics int
}

func (*panickingHost) Name() string                                              { return "m1" }
func (*panickingHost) Put(context.Context, string, fs.FileMode, io.Reader) error { return nil }

func (h *panickingHost) Run(_ context.Context, c lab.Cmd) (lab.Output, error) {
	if c.Argv[2] != (digestJob{}).name() {
		return lab.Output{}, gob.NewEncoder(c.Stdout).Encode(reply[string]{})
	}
	h.panics++
	return lab.Output{}, &lab.ExitError{Code: 2}
}

func TestJobThatPanicsDoesNotRunAgain(t *testing.T) {
	h := &panickingHost{}
	_, err := DigestOnHost(t.Context(), &lab.Env{Cluster: &lab.Cluster{}}, &lab.Node{Host: h}, "db")
	if _, isPanic := err.(*lab.ExitError); !isPanic || h.panics != 1 {
		t.Errorf("%v after %d runs, want the panic of the first", err, h.panics)
	}
}
