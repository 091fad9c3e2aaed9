package fault

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Slow delays or loses packets between members.
//
// Without `from` and `to` it is for all links of the member, in both
// directions, so that a round trip takes twice the delay longer.
type Slow struct {
	Links
	Delay  time.Duration `min:"5ms" doc:"delay per message"`
	Jitter time.Duration `doc:"variation of the delay"`
	Loss   float64       `min:"0.001" max:"0.999" doc:"share of packets to lose. With netem they are dropped; the proxy of a local lab delays them as a TCP retransmission would"`
	Only   lab.Selector  `json:",omitzero" doc:"if member is an application: only slow down its links to these nodes"`
}

// least is the smallest delay that can be distinguished from a busy machine.
const least = 5 * time.Millisecond

// again is the smallest delay after a loss, because TCP waits about 200ms before it
// sends again.
const again = 180 * time.Millisecond

func (*Slow) Doc() string { return "Delay or drop messages between members" }

func (f *Slow) Valid() error {
	switch {
	case f.Delay == 0 && f.Loss == 0:
		return lab.KeyErrorf("{slow}: expected a `delay` or a `loss`")
	case f.Jitter > 0 && f.Delay-f.Jitter < least:
		return lab.KeyErrorf("{jitter}: %s: expected a value small enough to leave at least %s of the %s delay", f.Jitter, least, f.Delay)
	}
	return f.Links.Valid()
}

func (f *Slow) rule() lab.Rule { return lab.Rule{Delay: f.Delay, Jitter: f.Jitter, Loss: f.Loss} }

// Inject sets a rule on every path.
func (f *Slow) Inject(ctx context.Context, e *lab.Env) error {
	return setRules(ctx, e, f, fmt.Sprintf("delay %s ± %s, loss %g", f.Delay, f.Jitter, f.Loss))
}

// ProofTime allows for three probes, each with a round trip to connect and one for the message.
func (f *Slow) ProofTime(*lab.Env) time.Duration { return 12 * (f.Delay + f.Jitter) }

// Verify measures three round trips on every path and takes the shortest, because a
// busy machine can only make them longer. It must be at least the sum of the delays of
// both directions, and less if the fault is healed. To prove a loss without a delay,
// see measureDelay.
func (f *Slow) Verify(ctx context.Context, e *lab.Env) (lab.Effect, error) {
	ps, l, err := lookAtLinks(ctx, e, f)
	if err != nil {
		return lab.Effect{}, err
	}
	slow := map[pathway]time.Duration{} // what the fault adds to a round trip
	var open []pathway                  // paths that can be measured
	for _, p := range ps {
		if !l.isOpen(p) {
			continue
		}
		open = append(open, p)
		for _, q := range ps {
			if q == p || q.from == p.to && q.to == p.from {
				slow[p] += f.Delay - f.Jitter
			}
		}
	}
	switch {
	case len(open) == 0 && l.active:
		return report(lab.Active, "the rules are in place, but none of the slowed links has two running members")
	case len(open) == 0:
		return report(lab.Healed, "no rule is left, and none of the slowed links has two running members")
	case f.Delay == 0 && l.active:
		return f.measureDelay(ctx, e, open, l.others)
	case l.active && !hasTime(ctx, f.ProofTime(e)):
		return verifyDelayQuickly(ctx, e, open, slow)
	}
	limit := time.Second + 10*(f.Delay+f.Jitter) + longestDelay(l.others)
	rtt, err := measureShortest(ctx, e, open, limit, 3)
	if err != nil {
		return report(lab.Unclear, "%s", err)
	}
	for _, p := range open {
		bound := slow[p] // beside what others add, at the least or at the most
		if f.Delay == 0 {
			bound = time.Second
		}
		for _, d := range bothWays(p.from, p.to) {
			if l.active {
				bound += max(0, l.others[d].Delay-l.others[d].Jitter)
			} else {
				bound += l.others[d].Delay + l.others[d].Jitter
			}
		}
		switch late := rtt[p] >= bound; {
		case l.active && !late:
			return report(lab.Unclear, "a round trip %s takes %s, expected at least %s", p, rtt[p], bound)
		case !l.active && late:
			return report(lab.Unclear, "no rule is left, and a round trip %s still takes %s", p, rtt[p])
		}
	}
	if !l.active {
		return report(lab.Healed, "no rule is left; round trips: %s", describeTrips(open, rtt))
	}
	held, err := countHeld(ctx, e, open)
	if err != nil {
		return report(lab.Unclear, "%s", err)
	}
	return report(lab.Active, "delayed so far: %d; round trips: %s", held, describeTrips(open, rtt))
}

// verifyDelayQuickly doesn't wait for a whole round trip. No answer may come sooner than the delays allow, and each rule
// must have counted traffic.
func verifyDelayQuickly(ctx context.Context, e *lab.Env, ps []pathway, shortest map[pathway]time.Duration) (lab.Effect, error) {
	wait := fitPatience(ctx)
	soonest := wait
	for i, got := range probeAll(ctx, e, ps, wait) {
		if got.err != nil {
			continue
		}
		if got.rtt < shortest[ps[i]] {
			return report(lab.Unclear, "a round trip %s takes %s, expected at least %s", ps[i], got.rtt, shortest[ps[i]])
		}
		soonest = min(soonest, got.rtt)
	}
	held, err := countHeld(ctx, e, ps)
	if err != nil {
		return report(lab.Unclear, "%s", err)
	}
	return report(lab.Active, "delayed so far: %d; round trips take at least %s", held, soonest.Round(10*time.Microsecond))
}

// measureDelay proves a loss: some of many messages must be as late as TCP's
// retransmission.
func (f *Slow) measureDelay(ctx context.Context, e *lab.Env, ps []pathway, others map[pathway]lab.Rule) (lab.Effect, error) {
	late := 0
	all := slices.Repeat(ps, 8)
	for i, got := range probeAll(ctx, e, all, 5*again+longestDelay(others)) {
		usual := others[all[i]].Delay + others[pathway{all[i].to, all[i].from}].Delay
		if got.err != nil || got.rtt >= usual+again {
			late++
		}
	}
	mine, _, err := readRules(ctx, e)
	if err != nil {
		return lab.Effect{}, err
	}
	var held int64
	for _, r := range mine {
		held += r.Held
	}
	p := lab.Effect{Evidence: fmt.Sprintf("%d of %d messages took %s or more; delayed so far: %d", late, len(all), again, held)}
	// One or two may be late because the machine is busy, and all because of another fault.
	if held > 0 && late > 0 && late < len(all) {
		p.State = lab.Active
	}
	return p, nil
}

// measureShortest measures n round trips on every path and returns the shortest.
func measureShortest(ctx context.Context, e *lab.Env, ps []pathway, limit time.Duration, n int) (map[pathway]time.Duration, error) {
	out := map[pathway]time.Duration{}
	for range n {
		for i, got := range probeAll(ctx, e, ps, limit) {
			p := ps[i]
			if got.err != nil {
				return nil, fmt.Errorf("no message passes %s: %w", p, got.err)
			}
			if out[p] == 0 || got.rtt < out[p] {
				out[p] = got.rtt
			}
		}
	}
	return out, nil
}

func describeTrips(ps []pathway, rtt map[pathway]time.Duration) string {
	low, high := ps[0], ps[0]
	for _, p := range ps {
		if rtt[p] < rtt[low] {
			low = p
		}
		if rtt[p] > rtt[high] {
			high = p
		}
	}
	return fmt.Sprintf("%s (%s) to %s (%s)", rtt[low].Round(10*time.Microsecond), low, rtt[high].Round(10*time.Microsecond), high)
}
