package kube

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// watched are the programs that Watch asks. Whether controller managers and schedulers
// work is said by their leases.
var watched = []string{lab.ProgramAPIServer, lab.ProgramHAProxy, lab.ProgramNginx, lab.ProgramEnvoy, lab.ProgramKubelet}

// The intervals and limits of Watch.
const (
	watchEvery = 250 * time.Millisecond
	leaseEvery = time.Second
	// answerLimit is longer than an API server needs to find out that its etcd does not
	// answer, which takes two seconds.
	answerLimit = 3 * time.Second
	// slowAnswer is the time after which a process that is ready has not answered.
	slowAnswer = time.Second
)

// LeaseTime is longer than the time between two renewals of a lease.
const LeaseTime = 5 * time.Second

// Watch asks API servers, balancers and kubelets for their state, and reads who holds
// the leases of controller managers and schedulers, until ctx ends. It journals changes
// only.
func Watch(ctx context.Context, c *lab.Cluster, journal *lab.Journal) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, program := range watched {
		for _, p := range FindProcesses(c, program) {
			all.Go(func() { watchProcess(ctx, c, p.KeepConnections(1), journal) })
		}
	}
	for _, program := range []string{lab.ProgramControllers, lab.ProgramScheduler} {
		if len(FindProcesses(c, program)) > 0 {
			w := leaseWatch{cluster: c, name: program, servers: Servers(c)}
			all.Go(func() { w.run(ctx, journal) })
		}
	}
}

// every calls look at once and then at an interval until ctx ends. Nothing is asked
// again before it has answered.
func every(ctx context.Context, interval time.Duration, look func()) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		look()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// addChange journals what is found out late: what does not answer was so when it was
// asked.
func addChange(journal *lab.Journal, e lab.Event, since time.Time) {
	if e.Text != lab.StateReady {
		e.Seconds = time.Since(since).Seconds()
	}
	journal.Add(e)
}

// watchProcess journals the changes of one process.
func watchProcess(ctx context.Context, c *lab.Cluster, p *lab.Process, journal *lab.Journal) {
	var last lab.Event
	tell := func(state, why string, since time.Time) {
		now := lab.Event{Kind: lab.EventProcess, Host: p.Node.Name, Process: p.Name, Text: state, Error: why}
		if now.Text == last.Text && (state == lab.StateSilent || now.Error == last.Error) {
			return // the text of an error may change with every request
		}
		last = now
		addChange(journal, now, since)
	}
	every(ctx, c.Spec.Long(watchEvery), func() {
		asked := time.Now()
		bound, cancel := context.WithTimeout(ctx, c.Spec.Long(answerLimit))
		s := LookAt(bound, p)
		cancel()
		if ctx.Err() != nil {
			return // this status is incomplete
		}
		if s.Ready && last.Text == lab.StateReady && time.Since(asked) > c.Spec.Long(slowAnswer) {
			tell(lab.StateSilent, "the answer took "+time.Since(asked).Round(time.Millisecond).String(), asked)
			asked = time.Now()
		}
		tell(s.State(), s.why(), asked)
	})
}

// leaseWatch follows one lease.
type leaseWatch struct {
	cluster *lab.Cluster
	name    string
	servers []*lab.Process // the one that answered last is the first

	lease   Lease
	renewed time.Time // by our clock
	node    string    // of the holder
}

func (w *leaseWatch) run(ctx context.Context, journal *lab.Journal) {
	var last lab.Event
	every(ctx, w.cluster.Spec.Long(leaseEvery), func() {
		asked := time.Now()
		now := w.look(ctx)
		if ctx.Err() != nil || now.Host == last.Host && now.Text == last.Text {
			return
		}
		if now.Text == lab.StateNotReady && last.Text == lab.StateReady {
			asked = w.renewed
		}
		last = now
		addChange(journal, now, asked)
	})
}

// look reads the lease.
func (w *leaseWatch) look(ctx context.Context) lab.Event {
	now := lab.Event{Kind: lab.EventLease, Name: w.name, Text: lab.StateReady}
	lease, err := w.read(ctx)
	var no *RefusedError
	switch {
	case errors.As(err, &no) && no.Code == http.StatusNotFound:
		now.Text, now.Error = lab.StateNotReady, no.Message
		return now
	case err != nil:
		now.Text, now.Error = lab.StateSilent, err.Error()
		return now
	}
	w.renewed = findRenewal(w.lease, lease, w.renewed, time.Now())
	if lease.Holder != w.lease.Holder {
		if w.node = FindHolder(ctx, w.cluster, w.name, lease); w.node == "" {
			w.node = fmt.Sprintf("%.20s", lease.Holder)
		}
	}
	w.lease, now.Host = lease, w.node
	if time.Since(w.renewed) > w.cluster.Spec.Long(LeaseTime) {
		now.Text, now.Error = lab.StateNotReady, "not renewed since "+lease.Renewed
	}
	return now
}

// findRenewal says when a lease was renewed, by our clock. before is the lease as it was
// seen last, and renewed the time of its renewal. The clock of the holder may differ
// from ours, but between two renewals both count the same time. So a renewal that was
// not seen when it happened, because no API server answered, is not taken for a new one.
func findRenewal(before, lease Lease, renewed, now time.Time) time.Time {
	was, err := time.Parse(time.RFC3339, before.Renewed)
	is, err2 := time.Parse(time.RFC3339, lease.Renewed)
	if err != nil || err2 != nil || before.Holder != lease.Holder {
		return now
	}
	if at := renewed.Add(is.Sub(was)); at.Before(now) {
		return at
	}
	return now
}

// read asks one API server after the other.
func (w *leaseWatch) read(ctx context.Context) (lease Lease, err error) {
	for range w.servers {
		bound, cancel := context.WithTimeout(ctx, w.cluster.Spec.Long(answerLimit))
		lease, err = GetLease(bound, w.servers[0], w.name)
		cancel()
		if err == nil {
			return lease, nil
		}
		w.servers = append(w.servers[1:], w.servers[0])
	}
	return lease, err
}
