package fault_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

//test:needs labs
func TestWatch(t *testing.T) {
	b := newBed(t, spec(1, 0))
	defragment := func() {
		if err := etcd.Defrag(t.Context(), b.env("defrag"), b.Nodes[0]); err != nil {
			t.Error(err)
		}
	}
	wait := func(limit time.Duration, m lab.Moment) error {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		m.Member = lab.Selector{Text: "m1", Names: []string{"m1"}}
		watch, err := fault.WatchFor(ctx, b.env("moment"), m)
		if err != nil {
			return err
		}
		defer watch.End()
		return watch.Wait(ctx)
	}
	defragmented := lab.Moment{Logs: "finished defragmenting directory"}

	defragment()
	var unchanged *lab.UnchangedError
	if err := wait(300*time.Millisecond, defragmented); !errors.As(err, &unchanged) {
		t.Errorf("what was printed before counts: %v", err)
	}
	for name, c := range map[string]struct {
		moment lab.Moment
		cause  func()
	}{
		"logs":  {defragmented, defragment},
		"syncs": {lab.Moment{Syncs: 20, File: "wal"}, func() { b.put("color", "blue") }},
	} {
		t.Run(name, func(t *testing.T) {
			if c.moment.Syncs > 0 && b.Capabilities[lab.CapTrace] != "" {
				t.Skip(b.Capabilities[lab.CapTrace])
			}
			came := make(chan error, 1)
			go func() { came <- wait(20*time.Second, c.moment) }()
			for {
				select {
				case err := <-came:
					if err != nil {
						t.Error(err)
					}
					return
				default:
					c.cause()
				}
			}
		})
	}
}
