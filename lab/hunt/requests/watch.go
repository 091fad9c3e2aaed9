package requests

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/hunt/model"
)

// mostWatches is how many watches may be open. Then they are judged, and the older half is closed.
const mostWatches = 32

// progressTimeout is how long a watch may be behind before it gets a later event.
const progressTimeout = 2 * time.Second

// watch is a stream with one watch. It stays open during faults, until its member ends it.
type watch struct {
	*model.Watcher
	member string
	stream pb.Watch_WatchClient
	close  context.CancelFunc

	overtaken bool

	mu      sync.Mutex
	arrived []model.Delivery // not judged yet
	broken  bool
}

func (c *client) sendWatch(ctx context.Context, conn *grpc.ClientConn, r model.Request) (a model.Answer, err error) {
	if len(c.watches) == mostWatches {
		if err := c.await(ctx); err != nil {
			return a, err
		}
		for _, w := range c.watches[:mostWatches/2] {
			w.close()
		}
		c.watches = slices.Delete(c.watches, 0, mostWatches/2)
	}
	create := &pb.WatchCreateRequest{Key: []byte(r.Key), RangeEnd: []byte(r.End), StartRevision: r.Revision.Offset, PrevKv: r.Prev}
	if r.NoPut {
		create.Filters = append(create.Filters, pb.WatchCreateRequest_NOPUT)
	}
	if r.NoDelete {
		create.Filters = append(create.Filters, pb.WatchCreateRequest_NODELETE)
	}
	life, end := context.WithCancel(c.life)
	defer context.AfterFunc(ctx, end)()
	w := &watch{Watcher: c.model.Watch(r), member: c.member.Name, close: end}
	var created *pb.WatchResponse
	if w.stream, err = pb.NewWatchClient(conn).Watch(life); err == nil {
		_ = w.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}) // Recv has the reason
		created, err = w.stream.Recv()
	}
	if err == nil && (created.GetCanceled() || !created.GetCreated()) {
		err = fmt.Errorf("the watch was not created: %s", created.GetCancelReason())
	}
	if err != nil {
		end()
		return a, err
	}
	c.watches = append(c.watches, w)
	go w.receive()
	return a, nil
}

func (w *watch) receive() {
	for broken := false; !broken; {
		got, err := w.stream.Recv()
		d := model.Delivery{Compacted: got.GetCompactRevision()}
		for _, e := range got.GetEvents() {
			d.Events = append(d.Events, model.Event{KeyValue: readKey(e.GetKv()), Deleted: e.GetType() == mvccpb.Event_DELETE, Prev: readKey(e.GetPrevKv())})
		}
		if len(d.Events) == 0 && !got.GetCanceled() {
			d.Progress = got.GetHeader().GetRevision()
		}
		broken = err != nil || got.GetCanceled()
		w.mu.Lock()
		w.arrived, w.broken = append(w.arrived, d), broken
		w.mu.Unlock()
	}
}

// judge judges what has arrived, and tells whether more must come.
func (w *watch) judge() (waits bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, d := range w.arrived {
		if err := w.Judge(d); err != nil {
			return false, err
		}
	}
	w.arrived = nil
	_, pending := w.Pending()
	return pending && !w.broken, nil
}

// await waits until the watches on the members of this step have all their events. An event is missing only if
// etcd goes past it, with a later event or with the progress notification that await asks for.
func (c *client) await(ctx context.Context) (failure error) {
	ctx, cancel := c.limit(ctx)
	defer cancel()
	patience := time.Now().Add(c.cluster.Spec.Long(progressTimeout))
	err := lab.Until(ctx, "the events of all watches", func(context.Context) (late error) {
		for _, w := range c.watches {
			waits, err := w.judge()
			if err != nil {
				failure = fmt.Errorf("on %s: %w", w.member, err)
				return nil
			}
			if !waits || !slices.ContainsFunc(c.members, func(m *lab.Node) bool { return m.Name == w.member }) {
				continue
			}
			_ = w.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}) // receive notices a broken stream
			late = fmt.Errorf("a watch on %s is behind", w.member)
			if time.Now().After(patience) && !w.overtaken {
				if failure = c.overtake(ctx, w); failure != nil {
					return nil
				}
			}
		}
		return late
	})
	if failure != nil {
		return failure
	}
	return err
}

// overtake causes a later event than the one that a watch waits for, whatever its filters are. Some releases
// send no progress notification to a watch that has had no event.
func (c *client) overtake(ctx context.Context, w *watch) error {
	w.overtaken = true
	missing, _ := w.Pending()
	key := model.Range{Key: missing.Key}
	if err := c.ask(ctx, model.Request{Verb: model.Put, Range: key}); err != nil {
		return err
	}
	return c.ask(ctx, model.Request{Verb: model.Delete, Range: key})
}
