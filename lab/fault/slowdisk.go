package fault

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// SlowDisk delays a member's writes or syncs of its WAL or database, by stopping each
// system call for a while.
//
// With slow writes a killed process may lose more data. With slow syncs it doesn't,
// because the page cache survives the process (FF12).
type SlowDisk struct {
	Member lab.Selector  `default:"leader" doc:"member whose disk is slow"`
	File   string        `default:"wal" oneof:"wal db" doc:"files to slow down"`
	Call   string        `default:"sync" oneof:"write sync" doc:"system call to slow down"`
	Delay  time.Duration `need:"yes" min:"5ms" doc:"delay per call"`
}

func (f *SlowDisk) disk() disk { return disk{f.File, f.Call} }

func (*SlowDisk) Doc() string { return "Slow down a member's disk" }

func (*SlowDisk) Impact() lab.Impact { return lab.Reversible }

func (*SlowDisk) Needs() []lab.Capability { return []lab.Capability{lab.CapTrace} }

// Inject attaches the tracer.
func (f *SlowDisk) Inject(ctx context.Context, e *lab.Env) error {
	in := f.disk().injection()
	in.Delay = f.Delay
	return injectCalls(ctx, e, f.Member, in)
}

// Verify checks that the tracer has delayed calls, and that etcd's own metrics show
// it, if there are any.
func (f *SlowDisk) Verify(ctx context.Context, e *lab.Env) (lab.Effect, error) {
	before, err := countHits(ctx, e)
	if err != nil {
		return lab.Effect{}, err
	}
	limit := time.Second + 10*f.Delay // several calls, one after the other
	return verifyMembers(e, f.Member, func(m *lab.Node) (lab.Effect, error) {
		st, err := readState(ctx, m.EtcdProcess())
		if err != nil {
			return lab.Effect{}, err
		}
		if !st.Running {
			return report(lab.Healed, "%s is not running, so nothing is delayed", m.Name)
		}
		took, measured, err := f.disk().measureMean(ctx, e, m, limit)
		if err != nil {
			return report(lab.Unclear, "%s: %s", m.Name, err)
		}
		text := fmt.Sprintf("%s: each %s takes %s on average", m.Name, f.disk(), took.Round(100*time.Microsecond))
		if !measured { // the tracer counts
			text = fmt.Sprintf("%s: etcd does not measure a %s", m.Name, f.disk())
			if err := grantAndRevoke(ctx, e, limit); err != nil {
				return report(lab.Unclear, "%s: nothing is written that could be delayed: %s", m.Name, err)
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
	})
}

// Heal detaches the tracer.
func (f *SlowDisk) Heal(ctx context.Context, e *lab.Env) error { return removeInjections(ctx, e) }
