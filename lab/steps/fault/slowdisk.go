package fault

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// SlowDisk delays a member's writes or syncs of its WAL or database, by stopping each
// system call for a while.
//
// Healing releases the call that is waiting, so a delay as long as `for` is one stall of that length.
//
// With slow writes a killed process may lose more data. With slow syncs it doesn't,
// because the page cache survives the process (FF12).
type SlowDisk struct {
	Member lab.Selector  `default:"leader" doc:"member whose disk is slow"`
	File   string        `default:"wal" oneof:"wal db" doc:"files to slow down"`
	Call   string        `default:"sync" oneof:"write sync" doc:"system call to slow down"`
	Delay  time.Duration `need:"yes" min:"5ms" doc:"delay per call. For a single stall, set for to the same duration"`
}

func (f *SlowDisk) disk() disk { return disk{f.File, f.Call} }

func (*SlowDisk) Doc() string { return "Slow down a member's disk" }

func (*SlowDisk) Impact() lab.Impact { return lab.Reversible }

func (*SlowDisk) Needs() []lab.Capability { return []lab.Capability{lab.CapTrace} }

// Inject attaches the tracer. With `for` it also waits for the first call, with which the stall begins.
func (f *SlowDisk) Inject(ctx context.Context, e *lab.Env) error {
	in := f.disk().injection()
	in.Delay = f.Delay
	if err := injectCalls(ctx, e, f.Member, in); err != nil || e.For == 0 {
		return err
	}
	members, err := etcd.SelectNodes(e.Cluster, f.Member)
	if err != nil {
		return err
	}
	f.awaitDelay(ctx, e, members, 0, e.Spec.Long(time.Second)) // Verify reports it if no call comes.
	return nil
}

// ProofTime allows for a call that was already waiting, and for the two that Verify causes.
func (f *SlowDisk) ProofTime(*lab.Env) time.Duration { return 3 * f.Delay }

// Verify checks that the tracer has delayed calls, and that etcd's own metrics show it, if there are any. etcd measures
// a call only when it returns. If the fault may end before that, the proof is a call that the tracer is holding.
func (f *SlowDisk) Verify(ctx context.Context, e *lab.Env) (lab.Effect, error) {
	before, err := countHits(ctx, e)
	if err != nil {
		return lab.Effect{}, err
	}
	return verifyMembers(e, f.Member, func(m *lab.Node) (lab.Effect, error) {
		st, err := readState(ctx, m.EtcdProcess())
		if err != nil {
			return lab.Effect{}, err
		}
		if !st.Running {
			return report(lab.Healed, "%s is not running, so nothing is delayed", m.Name)
		}
		if _, err := readDelays(ctx, e, m); err == nil && !hasTime(ctx, 2*f.requestLimit(e)) {
			return f.verifyQuickly(ctx, e, m)
		}
		return f.verifyByMetrics(ctx, e, m, before)
	})
}

// requestLimit allows for several short calls, one after the other, but only for one that is long.
func (f *SlowDisk) requestLimit(e *lab.Env) time.Duration {
	several := time.Second + 10*f.Delay
	one := max(time.Second+f.Delay, e.Spec.Long(10*time.Second))
	return min(several, one)
}

// verifyByMetrics gets the number of calls that had been delayed before it began.
func (f *SlowDisk) verifyByMetrics(ctx context.Context, e *lab.Env, m *lab.Node, before int) (lab.Effect, error) {
	took, measured, err := f.disk().measureMean(ctx, e, m, f.requestLimit(e))
	if err != nil {
		return f.verifyUnmeasured(ctx, e, m, err)
	}
	text := fmt.Sprintf("%s: each %s takes %s on average", m.Name, f.disk(), took.Round(100*time.Microsecond))
	if !measured { // the tracer counts
		text = fmt.Sprintf("%s: etcd does not measure a %s", m.Name, f.disk())
		if err := grantAndRevoke(ctx, e, f.requestLimit(e)); err != nil {
			return f.verifyUnmeasured(ctx, e, m, fmt.Errorf("nothing is written that could be delayed: %w", err))
		}
	}
	after, err := countHits(ctx, e)
	if err != nil {
		return lab.Effect{}, err
	}
	switch slow := took >= f.Delay; {
	case after > 0 && (slow || !measured && after > before):
		return report(lab.Active, "%s; %d calls delayed by %s so far", text, after, f.Delay)
	case after == before && !slow:
		return report(lab.Healed, "%s; none is delayed any more", text)
	}
	return report(lab.Unclear, "%s; %d calls delayed so far", text, after)
}

// verifyUnmeasured is for a stall that outlasts etcd's request timeout or blocks its metrics, and for a member that another
// fault keeps from writing. Then only the tracer can tell.
func (f *SlowDisk) verifyUnmeasured(ctx context.Context, e *lab.Env, m *lab.Node, why error) (lab.Effect, error) {
	switch delays, err := readDelays(ctx, e, m); {
	case err != nil:
	case delays.Finished > 0:
		return f.reportDelayed(m, delays.Finished)
	case !delays.IsAttached:
		return report(lab.Healed, "%s: no %s is held any more", m.Name, f.disk())
	case delays.Held == 0 && getsNoEntries(ctx, e, m):
		return report(lab.Active, "%s: each %s will be held for %s, but it follows no leader, and so makes none", m.Name, f.disk(), f.Delay)
	}
	return report(lab.Unclear, "%s: %s", m.Name, why)
}

// getsNoEntries tells whether a member is seen to be silent or without a leader.
func getsNoEntries(ctx context.Context, e *lab.Env, m *lab.Node) bool {
	status, isKnown := lab.FindStatus(e.Look(ctx), m.Name)
	return isKnown && status.Leader == "" && ctx.Err() == nil
}

func (f *SlowDisk) reportDelayed(m *lab.Node, calls int) (lab.Effect, error) {
	return report(lab.Active, "%s: each %s is held for %s; %s delayed so far", m.Name, f.disk(), f.Delay, lab.Counted(calls, "call"))
}

func (f *SlowDisk) verifyQuickly(ctx context.Context, e *lab.Env, m *lab.Node) (lab.Effect, error) {
	const longEnough = 20 * time.Millisecond
	f.awaitDelay(ctx, e, []*lab.Node{m}, longEnough, time.Second)
	delays, err := readDelays(ctx, e, m)
	switch {
	case err != nil:
		return lab.Effect{}, err
	case delays.Finished > 0:
		return f.reportDelayed(m, delays.Finished)
	case delays.Held > longEnough:
		return report(lab.Active, "%s: a %s has been waiting for %s", m.Name, f.disk(), delays.Held.Round(time.Millisecond))
	}
	return report(lab.Unclear, "%s: no %s was delayed", m.Name, f.disk())
}

// awaitDelay causes a write, and waits until one of the members has had a call held for longer than a time or delayed
// in full. It gives up after limit.
func (f *SlowDisk) awaitDelay(ctx context.Context, e *lab.Env, members []*lab.Node, longerThan, limit time.Duration) {
	var writing sync.WaitGroup
	defer writing.Wait()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	writing.Go(func() { f.disk().causeCall(ctx, e, limit) })

	_ = lab.Until(ctx, "a delayed call", func(ctx context.Context) error {
		for _, m := range members {
			if delays, err := readDelays(ctx, e, m); err != nil || delays.Finished > 0 || delays.Held > longerThan {
				return nil // Asking again would not cure an error, and the caller meets it too.
			}
		}
		return errors.New("there is none")
	})
}

// Heal detaches the tracer.
func (f *SlowDisk) Heal(ctx context.Context, e *lab.Env) error { return removeInjections(ctx, e) }
