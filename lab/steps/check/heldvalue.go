package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
)

// replayTime is how long a watch gets to receive past events before it is asked for its progress. etcd sends them every 100 ms,
// and older versions report progress without waiting for that.
const replayTime = 500 * time.Millisecond

// HeldBetween replays the changes of the key. A serializable check is about what members have applied, which no history shows.
func (v *Value) HeldBetween(ctx context.Context, e *lab.Env, first, last lab.Observation) error {
	isUntouched := last.Modified > 0 && last.Modified == first.Modified
	if v.Serializable || isUntouched || last.Revision == first.Revision {
		return nil
	}
	if last.Revision < first.Revision {
		return &lab.InconclusiveError{What: "the revision went back, so the history of " + v.Key + " is gone"}
	}
	members, err := findAnswering(ctx, e)
	if err != nil {
		return err
	}
	cli, err := inside(e.Cluster, members[0])
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }() // only read

	err = v.replay(ctx, e, cli, first.Revision+1, cmp.Or(last.Modified, last.Revision))
	if errors.Is(err, rpctypes.ErrCompacted) {
		return &lab.InconclusiveError{What: "a compaction has removed the history of " + v.Key + ", so a brief change can't be ruled out"}
	}
	return err
}

// replay compares what the key held after each change between two revisions.
func (v *Value) replay(ctx context.Context, e *lab.Env, cli *clientv3.Client, from, upTo int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	changes := cli.Watch(ctx, v.Key, clientv3.WithRev(from))
	ask := time.Tick(e.Spec.Long(replayTime))
	for reached := int64(0); reached < upTo; {
		select {
		case <-ask:
			_ = cli.RequestProgress(ctx) // It fails only with the watch, which then says why.
		case response, isOpen := <-changes:
			if err := cmp.Or(response.Err(), ctx.Err()); err != nil || !isOpen {
				return fmt.Errorf("could not read the history of %s: %w", v.Key, cmp.Or(err, errWatchEnded))
			}
			if response.IsProgressNotify() {
				reached = response.Header.Revision
			}
			for _, event := range response.Events {
				if reached = event.Kv.ModRevision; reached > upTo {
					break
				}
				if err := v.compareEvent(e, event); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

var errWatchEnded = errors.New("the watch has ended")

func (v *Value) compareEvent(e *lab.Env, event *clientv3.Event) error {
	kv := event.Kv
	if event.Type == clientv3.EventTypeDelete {
		kv = nil
	}
	want, got := v.describeWanted(e), v.describe(e, kv)
	if got == want {
		return nil
	}
	return compareValues(fmt.Sprintf("%s at revision %d", v.Key, event.Kv.ModRevision), want, got)
}
