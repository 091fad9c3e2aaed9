package fault

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// disk is what etcd writes, as system calls on files: the WAL by write and
// fdatasync, the database by pwrite64 and fdatasync. The database is read
// through mmap, which nothing can inject into (FF10).
type disk struct{ file, call string }

func (d disk) injection() lab.Injection {
	in := lab.Injection{Calls: []string{"fdatasync"}, Files: "member/wal/*.wal"}
	if d.file == "db" {
		in.Files = "member/snap/db"
	}
	if d.call == "write" {
		in.Calls = []string{"write"}
		if d.file == "db" {
			in.Calls = []string{"pwrite64"}
		}
	}
	return in
}

// histogram is the name of etcd's metric for the duration of the calls, or empty.
// etcd_disk_wal_write_duration_seconds is no such metric: it only measures the copy
// into a buffer. With every write(2) delayed it still shows microseconds (tried with
// 3.7.3).
func (d disk) histogram() string {
	switch {
	case d.file == "db":
		return "etcd_disk_backend_commit_duration_seconds"
	case d.call == "sync":
		return "etcd_disk_wal_fsync_duration_seconds"
	}
	return ""
}

func (d disk) String() string { return d.call + " of the " + d.file }

// findTracer returns the lab's tracer, or why there is none.
func findTracer(e *lab.Env) (lab.Tracer, error) {
	if e.Tracer == nil {
		return nil, errors.New("this lab cannot inject into system calls")
	}
	return e.Tracer, nil
}

// injectCalls attaches the tracer to all members of a selector.
func injectCalls(ctx context.Context, e *lab.Env, t lab.Selector, in lab.Injection) error {
	tr, err := findTracer(e)
	if err != nil {
		return err
	}
	ms, err := etcd.SelectNodes(e.Cluster, t)
	if err != nil {
		return err
	}
	if _, err := requireRunning(ctx, listEtcds(ms)); err != nil {
		return err
	}
	for _, m := range ms {
		if err := tr.Inject(ctx, e.Owner, m.Host.Name(), in); err != nil {
			return fmt.Errorf("trace of %s: %w", m.Name, err)
		}
		e.Note(m.Name, "injecting into %s on %s", strings.Join(in.Calls, ", "), in.Files)
	}
	return nil
}

// removeInjections ends the fault's injections.
func removeInjections(ctx context.Context, e *lab.Env) error {
	tr, err := findTracer(e)
	if err != nil {
		return err
	}
	if err := tr.Clear(ctx, e.Owner); err != nil {
		return fmt.Errorf("injections of %s: %w", e.Owner, err)
	}
	return nil
}

// countHits counts what the fault's injections have hit.
func countHits(ctx context.Context, e *lab.Env) (int, error) {
	tr, err := findTracer(e)
	if err != nil {
		return 0, err
	}
	n, err := tr.Hits(ctx, e.Owner)
	if err != nil {
		return 0, fmt.Errorf("hits of %s: %w", e.Owner, err)
	}
	return n, nil
}

// delayReader is a lab.Tracer that also knows about a call that has not returned yet.
type delayReader interface {
	// ReadDelays tells what the owner's injection has done on a host.
	ReadDelays(ctx context.Context, owner, host string) (lab.Delays, error)
}

func readDelays(ctx context.Context, e *lab.Env, m *lab.Node) (lab.Delays, error) {
	reader, ok := e.Tracer.(delayReader)
	if !ok {
		return lab.Delays{}, errors.ErrUnsupported
	}
	return reader.ReadDelays(ctx, e.Owner, m.Host.Name())
}

// causeCall makes the members write to the file. The request may well fail, because the fault holds it up.
func (d disk) causeCall(ctx context.Context, e *lab.Env, limit time.Duration) {
	if d.file == "db" {
		_ = grantAndRevoke(ctx, e, limit)
		return
	}
	_ = sendEmptyTxn(ctx, e)
}

// gauge is a histogram at one moment.
type gauge struct {
	sum   float64 // seconds
	count float64
}

// readGauge reads the histogram of a member, false when there is none.
func (d disk) readGauge(ctx context.Context, m *lab.Node) (gauge, bool, error) {
	if d.histogram() == "" {
		return gauge{}, false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	page, err := metrics.Scrape(ctx, m, d.histogram())
	count, found := page[d.histogram()+"_count"]
	return gauge{sum: page[d.histogram()+"_sum"].Value, count: count.Value}, found, err
}

// measureMean writes to a member and returns the mean duration of its calls. It
// returns false if etcd doesn't measure them.
func (d disk) measureMean(ctx context.Context, e *lab.Env, m *lab.Node, limit time.Duration) (time.Duration, bool, error) {
	before, ok, err := d.readGauge(ctx, m)
	if err != nil || !ok {
		return 0, false, err
	}
	if err := grantAndRevoke(ctx, e, limit); err != nil {
		return 0, false, fmt.Errorf("nothing is written that could be measured: %w", err)
	}
	// A follower writes a little later, and the database only ten times a second.
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var after gauge
	err = lab.Until(ctx, "a "+d.String(), func(ctx context.Context) error {
		if after, _, err = d.readGauge(ctx, m); err != nil {
			return err
		}
		if after.count <= before.count {
			return errors.New("none was measured")
		}
		return nil
	})
	if err != nil {
		return 0, false, err
	}
	return time.Duration((after.sum - before.sum) / (after.count - before.count) * float64(time.Second)), true, nil
}
