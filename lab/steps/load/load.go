// Package load keeps clients busy against a cluster while a drill breaks it,
// and writes down everything they see.
//
// Four kinds of clients run beside each other:
//
//   - clients do one operation at a time: linearizable reads, puts, deletes and
//     compare-and-puts on keys they share. They are what is judged for
//     linearizability, and they make the load;
//   - two probes, one that writes and one that reads, are open-loop: they send
//     one request per interval, whatever became of the ones before, to one
//     member after the other. Their answers give outages and latency. If the
//     clients use Kubernetes, two more do the same with etcd;
//   - one watcher per member follows everything through that member alone;
//   - the closer writes a last marker and reads everything back.
//
// Nothing here is ever sent twice. A request goes to one member over one
// connection, with no retry of the client library, of gRPC or of ours, so that
// every operation in the history happened at most once; see line for how that
// is made sure and how "refused" is told from "unknown".
//
// With `through: balanced`, clients and probes use a stock clientv3 instead, which
// chooses the member and retries. A write still happens at most once: see trackDelivery.
package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Start begins a load on a cluster that serves, and returns once the first
// operation can go out. Operations go to h, what happened to the load and its
// rate of every second to j. The same seed gives each client the same sequence
// of choices.
//
// ctx bounds Start alone: the load runs until Load.Stop. An error says that no
// member answered a linearizable read within half a minute, or that spec names
// a member the cluster does not have.
func Start(ctx context.Context, c *lab.Cluster, spec lab.LoadSpec, h *lab.History, j *lab.Journal, seed uint64) (lab.Load, error) {
	if err := spec.Valid(); err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	l := &load{
		cluster: c, spec: spec, history: h, journal: j, seed: seed,
		// A lab that stays may see several loads: each has keys of its own.
		prefix: "load/" + strconv.FormatInt(time.Now().UnixNano(), 36) + "/",
		stop:   make(chan struct{}),
		seen:   make([]atomic.Pointer[string], spec.Keys),
		limit:  lab.MaxOperations,
	}
	// A spec that no drill file has made doesn't say whether a member or a site has this name.
	_, isSite := c.Spec.Sites[lab.ThroughBalanced]
	isBalanced := spec.IsBalanced() && !isSite && !slices.Contains(c.Names(), lab.ThroughBalanced)
	var err error
	if !isBalanced {
		if l.through, err = resolveThrough(c, spec.Through); err != nil {
			return nil, err
		}
	}
	var lease int64
	if c.Spec.Target().KeyPrefix != "" {
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		if lease, err = etcd.GrantOwn(ctx, c, l.prefix); err != nil {
			return nil, fmt.Errorf("load: %w", err)
		}
		l.leaseName = l.prefix
		l.prefix = c.Spec.LoadPrefix() + l.prefix
	}
	if spec.API {
		if err := l.useServers(ctx); err != nil {
			return nil, err
		}
	}
	l.ctx, l.cancel = context.WithCancel(context.WithoutCancel(ctx))
	for i := range spec.Keys {
		l.keys = append(l.keys, l.prefix+"k"+strconv.Itoa(i))
	}
	for _, m := range c.Nodes {
		s, err := newEndpoint(c, m, spec, lease)
		if err != nil {
			l.close()
			return nil, fmt.Errorf("load: %s: %w", m.Name, err)
		}
		l.endpoints = append(l.endpoints, s)
	}
	// Spare hosts take part as soon as a voting member serves there; see scout.
	members := l.endpoints[:min(max(c.Spec.Members, 1), len(l.endpoints))]
	l.serving.Store(&members)
	if isBalanced && !spec.API {
		if l.balanced, err = newBalancedEndpoint(c, c.Nodes[:len(members)], spec, lease); err != nil {
			l.close()
			return nil, fmt.Errorf("load: %w", err)
		}
	}
	if err := l.begin(ctx); err != nil {
		l.close()
		return nil, err
	}
	return l, nil
}

// resolveThrough lists the members that clients talk to, nil for all.
func resolveThrough(c *lab.Cluster, t lab.Selector) ([]string, error) {
	if len(t.Names) > 0 {
		return t.Names, nil
	}
	if t.Text == "" || t.Text == "all" {
		return nil, nil
	}
	var look []lab.Status
	for _, n := range c.Names() {
		look = append(look, lab.Status{Name: n})
	}
	// A role that moves, such as the leader, has no meaning for clients that
	// are to stay where they are: only names remain.
	if _, role := lab.Selectors[t.Text]; role {
		return nil, fmt.Errorf("load: through: %q: expected member names, such as m1", t.Text)
	}
	return c.Spec.ResolveSelector(t.Text, look, rand.New(rand.NewPCG(0, 0)))
}

type load struct {
	cluster *lab.Cluster
	spec    lab.LoadSpec
	history *lab.History
	journal *lab.Journal
	seed    uint64
	prefix  string
	keys    []string
	from    int64 // revision before the first write
	through []string

	leaseName string      // on an adopted cluster, see etcd.GrantOwn
	servers   []*endpoint // API servers; nil: the clients talk to etcd
	etcdKey   string      // of the probes of etcd beside those of the API servers

	ctx    context.Context // ends when the load is torn down
	cancel context.CancelFunc
	stop   chan struct{} // closed when no new operation may begin
	halt   sync.Once     // closes stop
	wg     sync.WaitGroup
	once   sync.Once
	err    error // of Stop

	endpoints []*endpoint
	balanced  *endpoint // of clients and probes, with `through: balanced`
	serving   atomic.Pointer[[]*endpoint]
	seen      []atomic.Pointer[string] // per key, a value that stood there lately

	limit    int64        // of operations that are recorded
	recorded atomic.Int64 // operations of clients and probes
	done     atomic.Int64 // acknowledged operations of the clients
	writes   atomic.Int64 // acknowledged writes of all
	accepted atomic.Int64 // when the last acknowledged write was sent
	probed   atomic.Int64 // the last probe write that was acknowledged
	latency  atomic.Int64 // of the last probe that was answered, in nanoseconds
	revision atomic.Int64 // of a recent answer
	rate     atomic.Int64 // operations of the last second
	watchers struct {
		sync.Mutex
		list []*watcher
		wg   sync.WaitGroup
	}
}

var _ lab.Load = (*load)(nil)

// Rate counts what the clients got answered, without the probes.
func (l *load) Rate() float64 { return float64(l.rate.Load()) }

// Acked counts the writes of the probe too: they are as good as any.
func (l *load) Acked() int { return int(l.writes.Load()) }

// begin finds where the store stands and starts everything.
func (l *load) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	err := lab.Until(ctx, "a linearizable read through any member", func(ctx context.Context) error {
		var errs []error
		for _, s := range l.members() {
			ctx, cancel := context.WithTimeout(ctx, l.spec.Timeout)
			resp, err := s.closer.page(ctx, etcd.NewPager(l.prefix), 0, 1)
			cancel()
			if err == nil {
				l.from = resp.Header.Revision
				l.revision.Store(l.from)
				return nil
			}
			errs = append(errs, fmt.Errorf("%s: %w", s.name, err))
		}
		return errors.Join(errs...)
	})
	if err != nil {
		return fmt.Errorf("load: %w", err)
	}
	l.journal.Add(lab.Event{Kind: lab.EventLoad, Text: fmt.Sprintf("%d clients on %d keys under %s, from revision %d", l.spec.Clients, l.spec.Keys, l.prefix, l.from)})
	if l.spec.Watch {
		for _, s := range l.members() {
			l.watch(s)
		}
	}
	if l.leaseName != "" { // No drill changes the members of a cluster that others use.
		for _, s := range l.members() {
			l.watchers.wg.Go(func() { l.keepLease(s) })
		}
	} else {
		l.wg.Go(l.scout)
	}
	start := time.Now()
	for i := range l.spec.Clients {
		l.wg.Go(func() { l.client(i+1, start) })
	}
	if l.spec.Probe > 0 {
		// Apart, so that they do not wait for each other.
		l.wg.Go(func() { l.probe(start, l.mine, l.probeWrite) })
		l.wg.Go(func() { l.probe(start.Add(l.spec.Probe/2), l.mine, l.probeRead) })
		if l.servers != nil {
			l.wg.Go(func() { l.probe(start.Add(l.spec.Probe/4), l.members, l.probeEtcdWrite) })
			l.wg.Go(func() { l.probe(start.Add(l.spec.Probe*3/4), l.members, l.probeEtcdRead) })
		}
	}
	l.wg.Go(l.meter)
	return nil
}

// members lists the members that vote now.
func (l *load) members() []*endpoint { return *l.serving.Load() }

// addressed lists all that can take a request: members, or API servers.
func (l *load) addressed() []*endpoint {
	if l.servers != nil {
		return l.servers
	}
	return l.members()
}

// scout follows the membership by the list that a quorum agrees on. The clients connect to
// new voting members, and leave removed ones. A member that is down or cut off stays. A
// voter that is not on the list belongs to another cluster, so nothing is written there.
// When none of the known members runs any more, the whole cluster came up elsewhere: then
// the clients connect to all voters.
func (l *load) scout() {
	for n := 0; l.sleep(250 * time.Millisecond); n++ {
		now := l.members()
		ctx, cancel := context.WithTimeout(l.ctx, 500*time.Millisecond)
		voters, err := now[n%len(now)].closer.voters(ctx, l.cluster)
		cancel()
		var next []*endpoint
		for _, s := range l.endpoints {
			listed := slices.Contains(voters, s.name)
			switch {
			case slices.Contains(now, s):
				if err != nil || listed {
					next = append(next, s)
					continue
				}
				l.journal.Add(lab.Event{Kind: lab.EventLoad, Host: s.name, Text: "the load no longer uses this host: it is not a voting member"})
			case (listed || err != nil && allProcessesEnded(l.ctx, now)) && l.votes(s):
				next = append(next, s)
				l.journal.Add(lab.Event{Kind: lab.EventLoad, Host: s.name, Text: "the load now uses this member too"})
				if l.spec.Watch {
					l.watch(s)
				}
			}
		}
		if len(next) > 0 {
			l.serving.Store(&next)
		}
		if l.balanced != nil {
			l.balanceOver(l.members())
		}
	}
}

// allProcessesEnded tells whether no process of the endpoints runs.
func allProcessesEnded(ctx context.Context, endpoints []*endpoint) bool {
	return !slices.ContainsFunc(endpoints, func(s *endpoint) bool {
		st, err := s.proc.State(ctx)
		return err != nil || st.Running
	})
}

func (l *load) votes(s *endpoint) bool {
	ctx, cancel := context.WithTimeout(l.ctx, 500*time.Millisecond)
	defer cancel()
	return s.closer.votes(ctx)
}

// meter takes the rate ten times a second and journals it once.
func (l *load) meter() {
	const parts = 10
	var past [parts]int64
	for n := 0; l.sleep(time.Second / parts); n++ {
		done := l.done.Load()
		l.rate.Store(done - past[n%parts])
		past[n%parts] = done
		if n%parts == parts-1 {
			l.journal.Add(lab.Event{Kind: lab.EventLoad, Rate: l.Rate()})
		}
	}
}

// sleep waits; false when the load is to end.
func (l *load) sleep(d time.Duration) bool {
	if d <= 0 {
		return !l.stopping()
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-l.stop:
		return false
	case <-t.C:
		return true
	}
}

func (l *load) stopping() bool {
	select {
	case <-l.stop:
		return true
	default:
		return false
	}
}

// record writes an operation down and counts it.
func (l *load) record(op *lab.Op) {
	if op.Outcome == lab.OK {
		l.revision.Store(op.Revision)
		if op.Client > 0 {
			l.done.Add(1)
		}
		if op.Kind == lab.OpPut || op.Kind == lab.OpDelete || op.Swapped {
			l.writes.Add(1)
		}
		if op.Kind == lab.OpPut || op.Swapped { // A full database still accepts deletes.
			l.accepted.Store(op.Call)
		}
	}
	l.add(op)
}

// add writes an operation down. After the last one that a run may have, no new one begins.
// What follows the load at the end of the drill is done then, as always.
func (l *load) add(op *lab.Op) {
	l.history.Add(*op)
	if l.recorded.Add(1) == l.limit {
		l.journal.Add(lab.Event{Kind: lab.EventLoad, Text: lab.LoadFull})
		l.stopClients()
	}
}

func (l *load) stopClients() { l.halt.Do(func() { close(l.stop) }) }

func (l *load) close() {
	l.cancel()
	for _, s := range l.endpoints {
		s.close()
	}
	if l.balanced != nil {
		l.balanced.close()
	}
}

// Stop ends the load, see [lab.Load]. It may be called twice; the second call
// returns what the first did.
func (l *load) Stop(ctx context.Context) error {
	l.once.Do(func() { l.err = l.end(ctx) })
	return l.err
}
