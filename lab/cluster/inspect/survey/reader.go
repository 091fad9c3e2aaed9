package survey

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Reader reads the survey of a cluster that a driver has opened. It changes nothing.
type Reader struct {
	*Cluster

	env        *lab.Env
	isQuick    bool
	isAsked    bool                // the records have the answers
	mu         sync.Mutex          // for Cluster.supplied
	services   []*lab.ServiceState // by node; nil until it is asked
	discovered Records             // see Continue
}

// New begins a survey. It reads nothing before that is needed, and must not be used once the cluster has been changed.
func New(e *lab.Env) *Reader { return newReader(e, nil) }

// Continue goes on with a survey of members for which a driver has now opened nodes. What their records have read from the hosts is
// not read again.
func Continue(e *lab.Env, discovered Records) *Reader {
	rd := New(e)
	rd.discovered = discovered.Named(rd.Records.Names()...)
	rd.isAsked = len(rd.discovered.Where((*Record).hasFinalAnswer)) == len(rd.Records)
	for _, known := range rd.discovered {
		r := rd.Records.Find(known.Name)
		r.read = known.read
		r.Links = known.Links
		r.Free = known.Free
		if !rd.isAsked {
			continue
		}
		status := known.Answer.Status
		status.Name = r.Name
		r.SetStatus(known.Answer.URL, status)
		e.ExpectData(status.DBSize)
		if status.Up {
			r.Members = known.Members
		}
	}
	return rd
}

// hasFinalAnswer is false if the member has moved on since, as one that serves, or may tell more to the clients of the opened cluster.
func (r *Record) hasFinalAnswer() bool {
	return !r.Answer.Serves() && slices.Contains([]etcd.Refusal{"", etcd.NoAnswer, etcd.ClosedPort}, r.Answer.Refusal)
}

// RenewIfOutdated is for the survey of a cluster that was down a while ago. It begins a new one if a member has a leader now, or
// has been started or stopped since.
func (rd *Reader) RenewIfOutdated(ctx context.Context) *Reader {
	now := New(rd.env)
	now.Ask(ctx)
	changed := make([]bool, len(rd.Records))
	_ = lab.Each(rd.Records, func(i int, before *Record) error {
		changed[i] = !before.Lost && now.mayHaveChanged(ctx, before)
		return nil
	})
	if slices.Contains(changed, true) {
		return now
	}
	return rd
}

func (rd *Reader) mayHaveChanged(ctx context.Context, before *Record) bool {
	r := rd.Records.Find(before.Name)
	service, err := rd.askService(ctx, r)
	if err != nil || before.Unread != nil {
		return true
	}
	return service.Running != before.Runs() || r.Answer.Serves()
}

// Env has the cluster that is surveyed.
func (rd *Reader) Env() *lab.Env { return rd.env }

// Ask asks the members for their statuses, unless the survey has them. Read and Supply begin with that.
func (rd *Reader) Ask(ctx context.Context) {
	if rd.isAsked {
		return
	}
	rd.isAsked = true
	look := rd.env.Look(ctx)
	for _, r := range rd.Records {
		status, _ := lab.FindStatus(look, r.Name)
		r.SetStatus(rd.Node(r).Etcd.LocalURL, status)
	}
}

// Glance begins a survey with answers that the caller has. It doesn't wait long for a host, and decides no change.
func Glance(c *lab.Cluster, look []lab.Status) *Reader {
	rd := newReader(&lab.Env{Cluster: c}, look)
	rd.isQuick = true
	rd.isAsked = true
	return rd
}

func newReader(e *lab.Env, look []lab.Status) *Reader {
	s := &Cluster{supplied: map[need]bool{}, WantsAll: e.Spec.IsDirect()}
	for _, m := range e.Nodes {
		status, _ := lab.FindStatus(look, m.Name)
		r := &Record{Name: m.Name, MemberName: m.MemberName(), PID: SomePID, Wanted: true, Unfenceable: m.Etcd.Restriction.CanRejoin}
		r.PeerURLs = []string{m.Etcd.PeerURL, settings.OuterPeerURL(m)}
		r.IsReplica = e.Spec.Target().IsConfined
		r.SetStatus(m.Etcd.LocalURL, status)
		s.Records = append(s.Records, r)
	}
	return &Reader{Cluster: s, env: e, services: make([]*lab.ServiceState, len(e.Nodes))}
}

// SetStatus records the answer to a status request, or that there was none.
func (r *Record) SetStatus(url string, status lab.Status) {
	r.Answer = Answer{URL: url, Status: status, Why: status.Error}
	switch {
	case status.Up:
		r.Member = status.ID
		r.Cluster = status.Cluster
	case r.Runs():
		r.Answer.Refusal = etcd.NoAnswer
	}
}

// Supply calls decide until the survey has all that it requires. Only the last call counts, so decide must change nothing else.
func (rd *Reader) Supply(ctx context.Context, decide func()) error {
	rd.Ask(ctx)
	for {
		rd.pending = nil
		decide()
		if rd.pending == nil {
			return ctx.Err()
		}
		if err := rd.readAll(ctx, rd.pending); err != nil {
			return err
		}
	}
}

// Read adds a part to the survey. A host that can't be read is no error: its record says so.
func (rd *Reader) Read(ctx context.Context, part Part, members ...*Record) error {
	if part != Addresses { // Members may not answer at theirs.
		rd.Ask(ctx)
	}
	return rd.readAll(ctx, listNeeds(part, members))
}

func (rd *Reader) readAll(ctx context.Context, needs []need) error {
	return lab.Each(needs, func(_ int, n need) error {
		rd.mu.Lock()
		isSupplied := rd.supplied[n]
		rd.mu.Unlock()
		if isSupplied {
			return nil
		}

		read := rd.readOfMember
		if n.part < Host {
			read = rd.readOfCluster
		}
		if err := cmp.Or(read(ctx, n), ctx.Err()); err != nil {
			return err
		}

		rd.mu.Lock()
		defer rd.mu.Unlock()
		rd.supplied[n] = true
		return nil
	})
}

// Node is the node of a record.
func (rd *Reader) Node(r *Record) *lab.Node { return rd.env.Nodes[slices.Index(rd.Records, r)] }

// Nodes is Node for several records.
func (rd *Reader) Nodes(records Records) (nodes []*lab.Node) {
	for _, r := range records {
		nodes = append(nodes, rd.Node(r))
	}
	return nodes
}

// hostLimit is how long a host may take for a few short commands.
const hostLimit = 20 * time.Second

// AskTwice asks a host again after an error, because one lost connection doesn't show that the host is gone.
func AskTwice[T any](ctx context.Context, e *lab.Env, ask func(context.Context) (T, error)) (answer T, err error) {
	err = retry(func() error {
		limited, cancel := context.WithTimeout(ctx, e.Spec.Long(hostLimit))
		defer cancel()
		answer, err = ask(limited)
		return err
	})
	return answer, err
}

func retry(read func() error) error {
	err := read()
	if lab.VerdictOf(err) == lab.Error && !errors.Is(err, lab.ErrNoHost) {
		return read()
	}
	return err
}
