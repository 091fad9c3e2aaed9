// Package requests is the step `do: requests`. It sends requests to the members of a lab, one at a time, and
// lets the model judge each answer. The steps of a drill share one model, so faults may come between them.
//
// A request with an unknown outcome, such as a timeout, ends the step with an error and never with a failure.
package requests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/hunt/model"
)

// Requests sends the requests that it lists, or random ones.
type Requests struct {
	Send    []string     `doc:"requests to send, such as \"del a..c prev\"; see etcdrill help hunting"`
	Count   int          `min:"1" doc:"number of random requests to send instead"`
	Draw    int64        `min:"1" doc:"seed of the random requests (default: from the seed of the run)"`
	Kinds   []string     `doc:"what to draw besides puts and reads: delete, txn, nested, open-range, history, keep, compact, watch, lease, expiry, auth, withdrawal (default: all but withdrawal)"`
	Avoid   []string     `json:",omitempty" doc:"triggers of known bugs to leave out; see etcdrill help hunting"`
	Through lab.Selector `doc:"members to send them to (default: all voting members that respond)"`
}

// mostRequests bounds the memory of the model, which keeps every revision.
const mostRequests = 200_000

func (*Requests) Doc() string { return "Send requests and compare each answer with a model of etcd" }

func (*Requests) Impact() lab.Impact { return lab.Permanent }

// Needs keeps the step away from existing clusters: it deletes all keys and changes users.
func (*Requests) Needs() []lab.Capability { return []lab.Capability{lab.CapMembers} }

func (s *Requests) Valid() error {
	switch {
	case (len(s.Send) > 0) == (s.Count > 0):
		return lab.KeyErrorf("{send}, {count}: expected one of them")
	case s.Count == 0 && (s.Draw > 0 || len(s.Kinds) > 0):
		return lab.KeyErrorf("{draw}, {kinds}: expected with {count} only")
	case s.Count > mostRequests:
		return lab.KeyErrorf("{count}: expected at most %d", mostRequests)
	}
	for _, kind := range s.Kinds {
		if !slices.Contains(model.Kinds(), model.Kind(kind)) {
			return lab.KeyErrorf("{kinds}: %q: expected some of %v", kind, model.Kinds())
		}
	}
	for _, trigger := range s.Avoid {
		if !slices.Contains(model.Triggers(), model.Trigger(trigger)) {
			return lab.KeyErrorf("{avoid}: %q: expected some of %v", trigger, model.Triggers())
		}
	}
	for _, line := range s.Send {
		if _, err := model.Parse(line); err != nil {
			return lab.KeyErrorf("{send}: %s", err)
		}
	}
	return nil
}

// List returns the requests of a valid step.
func (s *Requests) List() (out []model.Request) {
	for _, line := range s.Send {
		r, _ := model.Parse(line)
		out = append(out, r)
	}
	kinds := model.DefaultKinds()
	if len(s.Kinds) > 0 {
		kinds = slices.DeleteFunc(model.Kinds(), func(k model.Kind) bool { return !slices.Contains(s.Kinds, string(k)) })
	}
	out = append(out, model.Draw(uint64(s.Draw), s.Count, kinds)...)
	for _, trigger := range s.Avoid {
		for i, r := range out {
			out[i] = model.Trigger(trigger).Remove(r)
		}
	}
	return out
}

func (s *Requests) Do(ctx context.Context, e *lab.Env) error {
	if e.Load != nil {
		return errors.New("the model can't follow other clients: remove the load from this drill")
	}
	members, err := etcd.SelectNodes(e.Cluster, s.Through)
	if len(s.Through.Names) == 0 {
		members, err = etcd.FindAnswering(ctx, e)
	}
	if err != nil {
		return err
	}
	if s.Count > 0 && s.Draw == 0 {
		s.Draw = 1 + e.Rand.Int64N(1_000_000)
		e.Note("", "the requests are those of draw %d", s.Draw)
	}
	held := e.Held
	if held == nil {
		held = &lab.Held{}
		defer held.Close()
	}
	c := held.GetOrPut("model of requests", func() io.Closer { return newClient(e.Cluster) }).(*client)
	if !c.busy.TryLock() {
		return errors.New("the model follows one request at a time: don't run these steps in parallel")
	}
	defer c.busy.Unlock()
	if err := c.begin(ctx, members); err != nil {
		return err
	}
	list, start := s.List(), time.Now()
	if err := c.run(ctx, list); err != nil {
		return c.explain(ctx, err)
	}
	e.Note("", "%s in %s, up to revision %d: every answer matches the model", lab.Counted(len(list), "request"), time.Since(start).Round(time.Millisecond), c.model.Revision())
	return nil
}

// run sends the requests of a step. Before and after them it audits every member.
func (c *client) run(ctx context.Context, list []model.Request) error {
	if err := c.audit(ctx); err != nil {
		return fmt.Errorf("before the first request: %w", err)
	}
	for i, r := range list {
		if err := c.step(ctx, r); err != nil {
			return fmt.Errorf("request %d through %s: %w", i+1, c.member.Name, err)
		}
	}
	err := c.expire(ctx)
	if err == nil {
		err = c.await(ctx)
	}
	if err == nil {
		err = c.audit(ctx)
	}
	if err != nil {
		return fmt.Errorf("after the last request: %w", err)
	}
	return nil
}
