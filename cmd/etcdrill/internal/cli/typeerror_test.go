package cli

import (
	"fmt"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// How etcdctl was called is of no use for people who have not done it.
func TestShortenTool(t *testing.T) {
	failed := &lab.ExitError{Host: "m1", Argv: []string{"/home/teacher/bin/etcdctl", "--key=/home/teacher/client.key", "member", "add"}, Code: 1, Output: lab.Output{Stderr: []byte("Error: unhealthy cluster\n")}}
	err := fmt.Errorf("do member-add: %w", failed)
	if got, want := (Wording{shortensTools: true}).OfError(err), "do member-add: m1: Error: unhealthy cluster"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
