package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// AwaitWrite implements [lab.Load].
func (l *load) AwaitWrite(ctx context.Context) {
	onlyReads := l.spec.Probe == 0 && l.spec.Reads >= 1
	since := l.history.Now()
	for !onlyReads && l.accepted.Load() < since && ctx.Err() == nil {
		if !l.sleep(time.Millisecond) {
			return
		}
	}
}

// end stops the clients, closes the history with a marker, reads everything
// back and lets the watchers catch up.
func (l *load) end(ctx context.Context) error {
	l.stopClients()
	quiet := make(chan struct{})
	go func() { l.wg.Wait(); close(quiet) }()
	select {
	case <-quiet: // what was under way was answered or timed out
	case <-ctx.Done():
		l.cancel()
		<-quiet
	}
	l.journal.Add(lab.Event{Kind: lab.EventLoad, Text: fmt.Sprintf("the clients have stopped, %d writes were acknowledged", l.Acked())})
	defer func() {
		l.close()
		l.watchers.wg.Wait()
	}()
	marker, err := l.mark(ctx)
	if err != nil {
		return err
	}
	revision, keys, err := l.readBack(ctx)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("marker at revision %d, read back %d keys at revision %d", marker, keys, revision)
	if !l.spec.Watch {
		l.journal.Add(lab.Event{Kind: lab.EventLoad, Text: text})
		return nil
	}
	behind := l.caughtUp(ctx, marker)
	l.journal.Add(lab.Event{Kind: lab.EventLoad, Text: text})
	for _, w := range behind {
		l.journal.Add(lab.Event{Kind: lab.EventLoad, Host: w.endpoint.name, Text: fmt.Sprintf("the watcher through this member did not reach the marker: it saw everything up to revision %d", w.upto.Load())})
	}
	return nil
}

// mark writes the marker through whichever member, or API server, takes it. Every try
// is an operation of its own.
func (l *load) mark(ctx context.Context) (revision int64, err error) {
	n := 0
	var refused error // by an alarm, which does not end by itself
	err = lab.Until(ctx, "the marker to be accepted", func(ctx context.Context) error {
		var errs []error
		alarms := 0
		for _, s := range l.mineFirst() {
			n++
			op := lab.Op{Client: lab.ClientCloser, Kind: lab.OpMarker, Key: l.prefix + "marker", Value: "end." + strconv.Itoa(n), Member: s.name}
			s.closer.performOnce(ctx, l.history, &op, int(l.spec.Size), l.closingTimeout())
			l.history.Add(op)
			if op.Outcome == lab.OK {
				revision = op.Revision
				return nil
			}
			errs = append(errs, fmt.Errorf("%s: %s", s.name, op.Error))
			if strings.Contains(op.Error, rpctypes.ErrCorrupt.Error()) || strings.Contains(op.Error, rpctypes.ErrNoSpace.Error()) {
				alarms++
			}
		}
		if alarms == len(errs) && alarms > 0 {
			refused = fmt.Errorf("the marker was refused: %w", errors.Join(errs...))
			return nil
		}
		return errors.Join(errs...)
	})
	return revision, cmp.Or(refused, err)
}

// mineFirst lists all that can take a request, beginning with those that the clients use.
func (l *load) mineFirst() []*endpoint {
	var mine, others []*endpoint
	for _, s := range l.addressed() {
		if slices.Contains(l.through, s.name) {
			mine = append(mine, s)
		} else {
			others = append(others, s)
		}
	}
	return append(mine, others...)
}

// readBack reads all keys of the load at one revision, linearizably, and records
// each. The first page decides the revision; the others may come from other members. At the
// end it records at which revision it has them all. If it has to begin again, the keys
// of before have another revision.
func (l *load) readBack(ctx context.Context) (revision int64, keys int, err error) {
	pager, call := etcd.NewPager(l.prefix), l.history.Now()
	err = lab.Until(ctx, "everything to be read back", func(ctx context.Context) error {
		if revision == 0 {
			call = l.history.Now()
		}
		for !pager.Done() {
			page, err := l.anyPage(ctx, pager, revision)
			if errors.Is(rpctypes.Error(err), rpctypes.ErrCompacted) {
				revision, keys, pager = 0, 0, etcd.NewPager(l.prefix) // begin again, at a newer revision
			}
			if err != nil {
				return err
			}
			if revision == 0 {
				revision = page.Header.Revision
			}
			for _, kv := range page.Kvs {
				l.history.Add(lab.Op{Client: lab.ClientCloser, Kind: lab.OpFinal, Key: string(kv.Key), Value: l.parse(kv.Value), Call: call, Return: l.history.Now(),
					Outcome: lab.OK, Revision: revision, Mod: kv.ModRevision})
				keys++
			}
			pager.Advance(page.Kvs, page.More)
		}
		return nil
	})
	last := lab.Op{Client: lab.ClientCloser, Kind: lab.OpFinal, Call: call, Return: l.history.Now(), Outcome: lab.OK, Revision: revision}
	if err != nil {
		last.Outcome, last.Revision, last.Error = lab.Unknown, 0, err.Error()
		revision, keys = 0, 0
	}
	l.history.Add(last)
	return revision, keys, err
}

// anyPage reads a page through the first member that gives it.
func (l *load) anyPage(ctx context.Context, pager *etcd.Pager, revision int64) (*pb.RangeResponse, error) {
	var errs []error
	for _, s := range l.members() {
		ctx, cancel := context.WithTimeout(ctx, max(l.spec.Timeout, pageTimeout))
		page, err := s.closer.page(ctx, pager, revision, l.pageLimit(pager))
		cancel()
		if err == nil {
			return page, nil
		}
		if errors.Is(rpctypes.Error(err), rpctypes.ErrCompacted) {
			return nil, err
		}
		errs = append(errs, fmt.Errorf("%s: %w", s.name, err))
	}
	return nil, errors.Join(errs...)
}

// pageLimit is the number of keys in the next page. Those of the clients, which may be large, come before the marker.
func (l *load) pageLimit(pager *etcd.Pager) int64 {
	if from, _ := pager.Range(); from > l.prefix+"marker" || l.spec.Size <= pageBytes/pageKeys {
		return pageKeys
	}
	return max(1, pageBytes/int64(l.spec.Size))
}

// A page of the final read.
const (
	pageBytes   = 8 << 20
	pageKeys    = 1000
	pageTimeout = 5 * time.Second
)
