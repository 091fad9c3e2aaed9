package trial

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// writingHost has a member that writes to its database right after each of the first copies of that file.
type writingHost struct {
	testenv.Host
	database string
	writes   int
}

func (h *writingHost) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	out, err := h.Host.Run(ctx, c)
	if slices.Contains(c.Argv, h.database) && h.writes > 0 {
		h.writes--
		err = errors.Join(err, os.WriteFile(h.database, fmt.Append(nil, h.writes), 0o600))
	}
	return out, err
}

func newWritingMember(t *testing.T, writes int) *lab.Node {
	dir := t.TempDir()
	h := &writingHost{database: datadir.DatabasePath(dir), writes: writes}
	if err := errors.Join(os.MkdirAll(filepath.Dir(h.database), 0o700), os.WriteFile(h.database, []byte("x"), 0o600)); err != nil {
		t.Fatal(err)
	}
	return &lab.Node{Name: "m1", Host: h, Etcd: lab.Etcd{DataDir: dir}}
}

func TestNoCopyIsTriedOfAMemberThatHasStarted(t *testing.T) {
	err := copyData(t.Context(), newWritingMember(t, 9), t.TempDir())
	if !strings.Contains(fmt.Sprint(err), "may have started") {
		t.Errorf("got %v", err)
	}
}

func TestCopyIsRepeatedAfterOneFailedStart(t *testing.T) {
	to := t.TempDir()
	if err := copyData(t.Context(), newWritingMember(t, 1), to); err != nil {
		t.Fatal(err)
	}
	copied, err := os.ReadFile(filepath.Join(to, "snap", "db"))
	if string(copied) != "0" {
		t.Errorf("the copy has %q, which is from before the start: %v", copied, err)
	}
}
