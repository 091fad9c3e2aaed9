package engine_test

import (
	"context"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
)

func TestWarmupComesBeforeTheFirstStep(t *testing.T) {
	for warmup, want := range map[string]bool{"0s": true, "1h": false} {
		w := newWorld(t)
		ctx, interrupt := context.WithCancel(t.Context())
		parts := w.parts()
		parts.Load = func(context.Context, *lab.Cluster, lab.LoadSpec, *lab.History, *lab.Journal, uint64) (lab.Load, error) {
			if !want {
				time.AfterFunc(time.Second, interrupt) // The default would be over by then.
			}
			return nil, nil
		}
		asked := false
		ask := func(context.Context, lab.Question) (string, error) {
			asked = true
			return "", nil
		}
		d := w.drill("- ask: Why?\nload: {warmup: " + warmup + "}\n")
		_, err := engine.Run(ctx, d, w, engine.Options{Parts: parts, Out: t.TempDir(), ID: "r", Ask: ask})
		interrupt()
		if asked != want {
			t.Errorf("warmup %s: the first step ran: %t (%v)", warmup, asked, err)
		}
	}
}
