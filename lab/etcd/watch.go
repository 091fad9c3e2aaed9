package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
)

// WatchSpec says what a Watch follows.
type WatchSpec struct {
	Key           string
	Prefix        bool
	RequireLeader bool  // let etcd end it on a member without a leader
	From          int64 // first revision, 0 = the next one
	Progress      bool  // ask etcd at once how far the watch is

	// Keepalive is the interval between pings, and 0 sends none. Without it, the watch pings as Client does.
	Keepalive *time.Duration
}

// Seen is one event a Watch got, or one that it should have got.
type Seen struct {
	Key      string
	Revision int64
	Deleted  bool
}

func (s Seen) String() string {
	what := "put"
	if s.Deleted {
		what = "delete"
	}
	return fmt.Sprintf("%s of %s at revision %d", what, s.Key, s.Revision)
}

// Watch is a watch that records what it gets until it ends or is closed. Safe
// for concurrent use.
type Watch struct {
	spec    WatchSpec
	cluster *lab.Cluster
	cli     *clientv3.Client
	stop    context.CancelFunc
	done    chan struct{}

	mu       sync.Mutex
	from     int64 // first revision it was to see
	events   []Seen
	progress int64 // etcd said that all events up to this revision have arrived
	late     error // names the first event that arrived after etcd had said that
	end      error
	last     time.Time // when the last event arrived
}

// WatchKey is the name under which a drill's watch is kept in lab.Held.
func WatchKey(name string) string { return "watch/" + name }

// OpenWatch opens a watch through the given nodes and returns when etcd has
// confirmed it, or has ended it.
func OpenWatch(ctx context.Context, c *lab.Cluster, spec WatchSpec, through ...*lab.Node) (*Watch, error) {
	all, err := OpenWatches(ctx, c, spec, 1, through...)
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// Watches are equal watches that share one stream, as those of an API server do.
type Watches []*Watch

// OpenWatches opens n equal watches on one stream; see OpenWatch.
func OpenWatches(ctx context.Context, c *lab.Cluster, spec WatchSpec, n int, through ...*lab.Node) (Watches, error) {
	keepalive := lab.MinKeepalive
	if spec.Keepalive != nil {
		keepalive = *spec.Keepalive
	}
	cli, err := clientWithKeepalive(c, keepalive, through)
	if err != nil {
		return nil, err
	}
	life, stop := context.WithCancel(context.Background())
	if spec.RequireLeader {
		life = clientv3.WithRequireLeader(life)
	}
	newWatch := func() *Watch {
		return &Watch{spec: spec, cluster: c, cli: cli, stop: stop, from: spec.From, done: make(chan struct{}), last: time.Now()}
	}
	all := make(Watches, n)
	for i := range all {
		all[i] = newWatch()
	}
	if err := lab.Each(all, func(_ int, w *Watch) error { return w.open(ctx, life) }); err != nil {
		all.Close()
		return nil, err
	}
	return all, nil
}

// Close ends all watches.
func (all Watches) Close() error {
	err := all[0].Close()
	for _, w := range all {
		<-w.done
	}
	return err
}

// open returns when etcd has confirmed the watch, or has ended it. The watch lasts until life ends.
func (w *Watch) open(ctx, life context.Context) error {
	created := make(chan struct{})
	go func() { // because Watch waits for a member that doesn't answer
		w.read(w.cli.Watch(life, w.spec.Key, append(w.spec.options(), clientv3.WithCreatedNotify())...), created)
	}()
	select {
	case <-created:
	case <-w.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("not confirmed: %w", ctx.Err())
	}
	if w.spec.Progress {
		return w.cli.RequestProgress(life)
	}
	return nil
}

func (s WatchSpec) options() []clientv3.OpOption {
	opts := []clientv3.OpOption{clientv3.WithRev(s.From)}
	if s.Prefix {
		opts = append(opts, clientv3.WithPrefix())
	}
	return opts
}

func (s WatchSpec) covers(key string) bool {
	return key == s.Key || s.Prefix && strings.HasPrefix(key, s.Key)
}

func (w *Watch) read(ch clientv3.WatchChan, created chan struct{}) {
	defer close(w.done)
	for r := range ch {
		w.mu.Lock()
		if len(r.Events) > 0 {
			w.last = time.Now()
		}
		if r.Created {
			select {
			case <-created: // again, after a reconnect
			default:
				if w.from == 0 {
					w.from = r.Header.Revision + 1
				}
				close(created)
			}
		}
		if r.IsProgressNotify() {
			w.progress = max(w.progress, r.Header.Revision)
		}
		for _, e := range r.Events {
			seen := Seen{Key: string(e.Kv.Key), Revision: e.Kv.ModRevision, Deleted: e.Type == clientv3.EventTypeDelete}
			if w.events = append(w.events, seen); w.late == nil && seen.Revision <= w.progress {
				w.late = &lab.Failure{Sign: lab.SignWatchOrder, What: "events", Want: fmt.Sprintf("none up to revision %d, because etcd said that all of them had arrived", w.progress), Got: seen.String()}
			}
		}
		if err := r.Err(); err != nil {
			w.end = err
			if r.CompactRevision > 0 {
				w.end = fmt.Errorf("%w: compacted at revision %d", err, r.CompactRevision)
			}
		}
		w.mu.Unlock()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.end == nil {
		w.end = errors.New("the stream was closed")
	}
}

// Close ends the watch, and the others on its stream.
func (w *Watch) Close() error {
	w.stop()
	err := w.cli.Close()
	<-w.done
	return err
}

// From is the first revision it was to see.
func (w *Watch) From() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.from
}

// Events returns what it got so far.
func (w *Watch) Events() []Seen {
	w.mu.Lock()
	defer w.mu.Unlock()
	return append([]Seen(nil), w.events...)
}

// verifyProgress returns a *lab.Failure if an event arrived after etcd had said that it had arrived.
func (w *Watch) verifyProgress() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.late
}

// Ended returns how it ended, nil as long as it has not.
func (w *Watch) Ended() error {
	select {
	case <-w.done:
	default:
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.end
}

// Last is when the last event arrived, or else when the watch was opened.
func (w *Watch) Last() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}
