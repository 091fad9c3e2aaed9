package ssh

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

//test:needs labs
func TestMark(t *testing.T) {
	mark(t)
	must(t, os.Remove(MarkFile))
	h, _ := startHost(t)
	ctx := limit(t)
	_, err := h.Marked(ctx)
	if !errors.Is(err, ErrUnmarked) || !strings.Contains(err.Error(), "etcdrill host mark vm-a --inventory inventory.yaml") || !strings.HasPrefix(err.Error(), "m1 (vm-a)") {
		t.Errorf("got %v", err)
	}
	must(t, h.Mark(ctx, "somebody@somewhere"))
	if text, err := h.Marked(ctx); err != nil || !strings.Contains(text, "somebody@somewhere") || !strings.Contains(text, "Z.") {
		t.Errorf("%q, %v", text, err)
	}
	must(t, h.Unmark(ctx))
	must(t, h.Unmark(ctx))
	if _, err := h.Marked(ctx); !errors.Is(err, ErrUnmarked) {
		t.Errorf("got %v", err)
	}
}

func TestEach(t *testing.T) {
	h, _ := startHost(t)
	var all []*Host
	for _, name := range []string{"m1", "m2", "m3", "m10"} {
		all = append(all, newHost(h.client.net, h.config, "", name, h.addr, h.dir, false))
	}
	defer func() {
		for _, h := range all {
			h.Close()
		}
	}()
	err := Each(limit(t), all, func(ctx context.Context, h *Host) error {
		switch h.Name() {
		case "m1":
			return errors.New("m10 is not mine")
		case "m3":
			_, err := h.Run(ctx, lab.Cmd{Argv: []string{"false"}})
			return err
		}
		return nil
	})
	if want := "m1: m10 is not mine\nm3: false: exit 1"; err == nil || err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
}
