package hunt

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
)

// How a hunt shares its results with those of other machines.

// receiveEvery is how often the results of other machines are read while drills run.
const receiveEvery = 30 * time.Second

// leaving is the limit for what is done with the store at the end, also after an interrupt.
const leaving = time.Minute

// join reads what the store has, and adds the results of this machine that did not get there.
func (h *Coordinator) join(ctx context.Context, own []Result) error {
	stored, err := h.shared.List(ctx)
	if err != nil {
		return err
	}
	for _, r := range own {
		if id := r.ID(); id != "" && !stored[id] {
			h.unsent = append(h.unsent, r)
		}
	}
	if _, err := h.receive(ctx); err != nil {
		return err
	}
	return h.send(ctx)
}

// keep writes a result of this machine, and shares it. A store that doesn't answer now is asked again after
// the next run.
func (h *Coordinator) keep(ctx context.Context, r Result) error {
	if err := h.results.Add(r); err != nil || h.shared == nil {
		return err
	}
	h.unsent = append(h.unsent, r)
	err := h.send(ctx)
	if err == nil && time.Since(h.received) > receiveEvery {
		_, err = h.receive(ctx)
	}
	if err != nil && ctx.Err() == nil {
		h.Say("%s. The hunt continues and will retry", err)
	}
	return nil
}

func (h *Coordinator) send(ctx context.Context) error {
	for len(h.unsent) > 0 {
		if err := h.shared.Add(ctx, h.unsent[0], h.Out); err != nil {
			return fmt.Errorf("%s could not be stored: %w", lab.Counted(len(h.unsent), "result"), err)
		}
		h.unsent = h.unsent[1:]
	}
	return nil
}

// receive takes the results of other machines that are new, and tells how many there are.
func (h *Coordinator) receive(ctx context.Context) (int, error) {
	stored, err := h.shared.List(ctx)
	if err != nil {
		return 0, err
	}
	var missing []string
	for id := range stored {
		if !h.hunt.Has(id) {
			missing = append(missing, id)
		}
	}
	results, err := h.shared.Read(ctx, missing)
	if err != nil {
		return 0, err
	}
	for _, r := range results {
		if r.Etcd != h.Release {
			return 0, exit.Usagef("store %s has results for etcd %s, but this hunt is for %s", h.shared.Store.Where, r.Etcd, h.Release).
				Advise("give each etcd version its own prefix with --store")
		}
		h.add(&r)
		if err := h.results.Add(r); err != nil {
			return 0, err
		}
	}
	h.received = time.Now()
	return len(results), nil
}

// leave shares what is left. Who writes the report also takes the results of the others, and the records of
// what was found.
func (h *Coordinator) leave(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaving)
	defer cancel()
	if err := h.send(ctx); err != nil || h.Works {
		return err
	}
	if _, err := h.receive(ctx); err != nil {
		return err
	}
	for _, f := range h.hunt.Summary().Findings {
		if r, ok := h.recorded[f.Record]; ok {
			if err := h.shared.FetchRecord(ctx, r, h.Out); err != nil {
				return err
			}
		}
	}
	return nil
}
