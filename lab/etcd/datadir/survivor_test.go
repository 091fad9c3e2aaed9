package datadir

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/isolated"
)

func TestOnlyEtcdsOwnRefusalBlamesTheData(t *testing.T) {
	for _, c := range []struct {
		script, log string
		answered    bool
		want        string
	}{
		{"kill -TERM $$", "received signal; shutting down", true, "<nil>"},
		{"kill -TERM $$", "", true, "without closing its database"},
		{"exit 2", "panic: freepages", false, ErrDoesNotStart.Error()},
		{"kill -KILL $$", "", false, "says nothing about the data"},
		{"exit 127", "libc.so.6: not found", false, "says nothing about the data"},
		{"exit 2", "panic: no space left on device", false, "says nothing about the data"},
	} {
		_, end := isolated.ThisMachine{}.Run(t.Context(), lab.Cmd{Argv: []string{"sh", "-c", c.script}, Stdin: strings.NewReader("")})
		if got := fmt.Sprint(judgeReplay(end, c.answered, c.log)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
