package fault

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// afterRefusal keeps requests that are refused at once from becoming a busy loop.
const afterRefusal = 5 * time.Millisecond

// Overload starts many clients that send as many requests as they can. Each writes its
// own keys, watches, changes one common key, or lists many keys. etcd may become slow or answer "too
// many requests", but should keep its leader.
//
// The clients run in this process, so it works only in a drill.
type Overload struct {
	Clients int       `default:"100" min:"1" max:"5000" doc:"number of clients"`
	Size    lab.Bytes `default:"1KiB" max:"1MiB" doc:"bytes per value"`
	Kind    string    `default:"puts" oneof:"puts watchers hot-key ranges" doc:"load: puts, watchers, hot-key (one key) or ranges (lists)"`
	Prefix  string    `json:",omitempty" doc:"ranges: each request reads all keys with this prefix, and their values (default: all keys)"`
}

func (f *Overload) Valid() error {
	const defaultSize = 1 << 10
	switch {
	case f.Kind != "ranges" && f.Prefix != "":
		return lab.KeyErrorf("{prefix}: expected with {kind}: ranges only")
	case f.Kind == "ranges" && f.Size != 0 && f.Size != defaultSize:
		return lab.KeyErrorf("{size}: has no effect on ranges, which read the keys that are there. Write them with the action seed")
	}
	return nil
}

func (*Overload) Doc() string { return "Overload the cluster with many clients" }

// Needs lists the abilities it must have: none.
func (*Overload) Needs() []lab.Capability { return nil }

// ProofTime allows for the first list, which shares the members with all others.
func (f *Overload) ProofTime(*lab.Env) time.Duration {
	if f.Kind == "ranges" {
		return rangeTimeout
	}
	return 0
}

func (f *Overload) prefix(e *lab.Env) string { return ownPrefix + "overload/" + e.Owner + "/" }

// crowd is the clients at work.
type crowd struct {
	cancel  context.CancelFunc
	timeout time.Duration // of each request
	readers sync.WaitGroup
	writers sync.WaitGroup
	leaving atomic.Bool // no new requests are sent
	over    atomic.Bool
	conns   []*clientv3.Client
	active  atomic.Int64 // clients that were answered at least once
	done    atomic.Int64 // requests that were answered, events that arrived
	failed  atomic.Int64 // requests that were not
}

// finishWrites waits for the writes in flight, and sends no more. etcd may apply a write long after it was cancelled.
func (c *crowd) finishWrites(ctx context.Context) {
	c.leaving.Store(true)
	stop := context.AfterFunc(ctx, c.cancel)
	defer stop()
	c.writers.Wait()
}

// goesOn tells whether a client sends another request.
func (c *crowd) goesOn(ctx context.Context) bool {
	return ctx.Err() == nil && !c.leaving.Load()
}

// Close ends the clients and waits for them. It may be called again.
func (c *crowd) Close() error {
	c.cancel()
	c.readers.Wait()
	c.writers.Wait()
	if c.over.Swap(true) {
		return nil
	}
	var errs []error
	for _, cli := range c.conns {
		if err := cli.Close(); !errors.Is(err, context.Canceled) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// findCrowd is the crowd of this fault, nil when there is none or it has ended.
func findCrowd(e *lab.Env) *crowd {
	if e.Held == nil {
		return nil
	}
	c, _ := e.Held.Get(e.Owner).(*crowd)
	if c == nil || c.over.Load() {
		return nil
	}
	return c
}

// Inject starts the clients.
func (f *Overload) Inject(ctx context.Context, e *lab.Env) error {
	if e.Held == nil {
		return errors.New("overload ends with its command, so it needs a drill")
	}
	timeout := 5 * time.Second
	if f.Kind == "ranges" {
		if err := f.checkRange(ctx, e); err != nil {
			return err
		}
		timeout = rangeTimeout
	}
	bound, cancel := context.WithCancel(context.WithoutCancel(ctx))
	c := &crowd{cancel: cancel, timeout: timeout}
	e.Held.Put(e.Owner, c)
	const share = 50 // clients on one connection
	for range (f.Clients + share - 1) / share {
		cli, err := etcd.Client(e.Cluster)
		if err != nil {
			return errors.Join(err, c.Close())
		}
		c.conns = append(c.conns, cli)
	}
	value := strings.Repeat("x", int(f.Size))
	for i := range f.Clients {
		cli, key := c.conns[i/share], fmt.Sprintf("%s%d", f.prefix(e), i)
		switch f.Kind {
		case "puts":
			put := func(ctx context.Context) error { _, err := cli.Put(ctx, key, value); return err }
			c.writers.Go(func() { c.loop(bound, put) })
		case "hot-key":
			c.writers.Go(func() { c.fight(bound, cli, f.prefix(e)+"0", value) })
		case "ranges":
			list := func(ctx context.Context) error { _, err := readRange(ctx, cli, f.Prefix); return err }
			c.readers.Go(func() { c.loop(bound, list) })
		case "watchers":
			c.readers.Go(func() { c.watch(bound, cli, f.prefix(e)) })
		}
	}
	if f.Kind == "watchers" {
		c.writers.Go(func() {
			for c.goesOn(bound) {
				call, cancel := context.WithTimeout(bound, 5*time.Second)
				c.conns[0].Put(call, f.prefix(e)+"0", value)
				cancel()
			}
		})
	}
	if f.Kind == "ranges" && e.For == 0 { // The first answer may take longer than the step's `within`.
		_ = lab.Until(ctx, "the first list", func(context.Context) error { return c.checkAnswered() })
	}
	e.Note("", "%d clients on %d connections: %s", f.Clients, len(c.conns), f.Kind)
	return nil
}

// loop does one request after the other. Errors are part of it.
func (c *crowd) loop(ctx context.Context, do func(context.Context) error) {
	first := true
	for c.goesOn(ctx) {
		call, cancel := context.WithTimeout(ctx, c.timeout)
		err := do(call)
		cancel()
		if err != nil {
			c.failed.Add(1)
			_ = lab.Sleep(ctx, afterRefusal)
			continue
		}
		c.done.Add(1)
		if first {
			first = false
			c.active.Add(1)
		}
	}
}

// fight changes one key by compare-and-put, so that most tries are in vain.
func (c *crowd) fight(ctx context.Context, cli *clientv3.Client, key, value string) {
	var seen int64
	c.loop(ctx, func(ctx context.Context) error {
		r, err := cli.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", seen)).
			Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key, clientv3.WithKeysOnly())).Commit()
		if err != nil {
			return err
		}
		seen = r.Header.Revision
		if kvs := r.Responses; !r.Succeeded && len(kvs) > 0 && len(kvs[0].GetResponseRange().GetKvs()) > 0 {
			seen = kvs[0].GetResponseRange().GetKvs()[0].ModRevision
		}
		return nil
	})
}

// watch follows a prefix.
func (c *crowd) watch(ctx context.Context, cli *clientv3.Client, prefix string) {
	first := true
	for ctx.Err() == nil {
		for r := range cli.Watch(clientv3.WithRequireLeader(ctx), prefix, clientv3.WithPrefix()) {
			c.done.Add(int64(len(r.Events)))
			if first && len(r.Events) > 0 {
				first = false
				c.active.Add(1)
			}
		}
		if ctx.Err() == nil {
			c.failed.Add(1)
			_ = lab.Sleep(ctx, afterRefusal)
		}
	}
}

// Verify checks that every client was served and that etcd has their keys. The fault
// is healed if the clients have ended, their keys are deleted, and a read takes less
// than a second.
func (f *Overload) Verify(ctx context.Context, e *lab.Env) (lab.Effect, error) {
	c := findCrowd(e)
	if c != nil && f.Kind == "ranges" {
		return f.verifyRanges(c)
	}
	cli, err := etcd.Client(e.Cluster)
	if err != nil {
		return lab.Effect{}, err
	}
	defer cli.Close()
	limit := 5 * time.Second
	if c == nil {
		limit = time.Second
	}
	call, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	start := time.Now()
	got, err := cli.Get(call, f.prefix(e), clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return lab.Effect{Evidence: fmt.Sprintf("a read is not answered within %s: %s", limit, err)}, nil
	}
	took := time.Since(start).Round(time.Millisecond)
	var writes int64
	for _, kv := range got.Kvs {
		writes += kv.Version
	}
	if c == nil {
		if len(got.Kvs) > 0 {
			return lab.Effect{Evidence: fmt.Sprintf("%d of its keys are still in the store", len(got.Kvs))}, nil
		}
		return lab.Effect{State: lab.Healed, Evidence: fmt.Sprintf("none of its clients is left, and a read takes %s", took)}, nil
	}
	text := fmt.Sprintf("%d of %d clients were served, %d answers and %d failures so far; the store counts %d writes of theirs; a read takes %s",
		c.active.Load(), f.Clients, c.done.Load(), c.failed.Load(), writes, took)
	p := lab.Effect{Evidence: text}
	least := int64(f.Clients)
	if f.Kind != "puts" { // few of the others write
		least = 1
	}
	if c.active.Load() >= int64(f.Clients) && writes >= least {
		p.State = lab.Active
	}
	return p, nil
}

// Heal ends the clients and deletes what they wrote.
func (f *Overload) Heal(ctx context.Context, e *lab.Env) error {
	if c := findCrowd(e); c != nil {
		c.finishWrites(ctx)
		e.Note("", "its clients got %d answers, and %d requests failed", c.done.Load(), c.failed.Load())
		if err := c.Close(); err != nil {
			e.Note("", "end of the clients: %s", err)
		}
	}
	cli, err := etcd.Client(e.Cluster)
	if err != nil {
		return err
	}
	defer cli.Close()
	// A write that timed out may still arrive: delete until there is nothing.
	return lab.Until(ctx, "what the clients wrote to be deleted", func(ctx context.Context) error {
		r, err := cli.Delete(ctx, f.prefix(e), clientv3.WithPrefix())
		if err != nil {
			return err
		}
		if r.Deleted > 0 {
			return fmt.Errorf("there were %d keys", r.Deleted)
		}
		return nil
	})
}
