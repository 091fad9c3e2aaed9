package fault

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Throttle limits the bytes per second between members. Heartbeats still arrive, so
// there is no election. But followers and learners fall behind, and snapshots take
// long.
//
// Without `from` and `to` it is for all links of the member, in both
// directions, each with the whole rate.
//
// With `cpu` or `memory` it limits the members instead, as the limits of a container do.
type Throttle struct {
	Links
	Rate   lab.Bandwidth `positional:"yes" min:"4KiB" max:"1Gbit" slow:"divide" doc:"bandwidth per link, such as 100Mbit/s or 512KiB/s"`
	CPU    lab.Cores     `json:",omitempty" min:"1%" max:"800%" doc:"CPU limit of each member, as a share of one core, such as 10% or 100m"`
	Memory lab.Bytes     `json:",omitempty" min:"1MiB" doc:"memory limit of each member, such as 1GiB. A member that exceeds it is killed, and healing starts it again"`
}

func (*Throttle) Doc() string { return "Limit the bandwidth, CPU or memory of members" }

func (f *Throttle) Valid() error {
	isAboutLinks := f.From.Text != "" || f.Clients
	switch {
	case (f.Rate > 0) == f.hasLimits():
		return lab.KeyErrorf("expected either a {rate}, or a limit for {cpu}, {memory} or both")
	case f.CPU > 0 && isAboutLinks:
		return lab.KeyErrorf("{cpu}: expected without {from}, {to} and {clients}, which are about links")
	case f.Memory > 0 && isAboutLinks:
		return lab.KeyErrorf("{memory}: expected without {from}, {to} and {clients}, which are about links")
	}
	return f.Links.Valid()
}

func (f *Throttle) Needs() []lab.Capability {
	if f.hasLimits() {
		return []lab.Capability{lab.CapSignal}
	}
	return f.Links.Needs()
}

func (f *Throttle) rule() lab.Rule { return lab.Rule{Rate: int64(f.Rate)} }

// Inject sets a rule on every path.
func (f *Throttle) Inject(ctx context.Context, e *lab.Env) error {
	if f.hasLimits() {
		return f.setLimits(ctx, e)
	}
	return setRules(ctx, e, f, f.Rate.String())
}

func (f *Throttle) Heal(ctx context.Context, e *lab.Env) error {
	if f.hasLimits() {
		return f.liftLimits(ctx, e)
	}
	return f.Links.Heal(ctx, e)
}

// isTimed tells whether the time of a sample proves the limit. On a faster link, a sample that is large enough would be
// a load of its own. There the proof is that the limiter has counted the sample.
func (f *Throttle) isTimed() bool { return f.Rate <= 4<<20 }

// sample is the size of a test message. If it is timed, it takes half a second, is larger than a
// burst, and small enough for an HTTP server.
func (f *Throttle) sample() int {
	const smallest, largest = 16 << 10, 512 << 10
	if !f.isTimed() {
		return smallest
	}
	return int(min(max(f.Rate/2, smallest), largest))
}

// bound is the shortest time for the sample with this rate. It is half of the ideal
// time, to allow for bursts.
func (f *Throttle) bound() time.Duration {
	return time.Duration(float64(f.sample()) / float64(f.Rate) / 2 * float64(time.Second))
}

// ProofTime allows for one sample on each link, one after the other.
func (f *Throttle) ProofTime(e *lab.Env) time.Duration {
	if f.hasLimits() {
		return 0
	}
	paths, _ := f.findPaths(e) // Verify reports the error.
	return time.Duration(len(paths)) * 2 * f.bound()
}

// Verify sends a known number of bytes over each path to a member that runs, as
// a request, and measures how long it takes until it is answered.
func (f *Throttle) Verify(ctx context.Context, e *lab.Env) (lab.Effect, error) {
	if f.hasLimits() {
		return f.verifyLimits(ctx, e)
	}
	ps, l, err := lookAtLinks(ctx, e, f)
	if err != nil {
		return lab.Effect{}, err
	}
	ps = slices.DeleteFunc(ps, func(p pathway) bool { return p.to == client || !l.isOpen(p) || l.others[p].Rate > 0 })
	if l.active && len(ps) > 0 && !hasTime(ctx, f.ProofTime(e)) {
		return f.verifyQuickly(ctx, e, ps)
	}
	bound, lanes := f.bound(), 4 // few at a time, because they share the rate
	if !l.active {
		bound, lanes = bound+longestDelay(l.others), 1
	}
	var seen []string
	for i, got := range f.sendAll(ctx, e, ps, lanes, longestDelay(l.others)) {
		text := fmt.Sprintf("%s %s in %s", ps[i], lab.Bytes(f.sample()), got.rtt.Round(time.Millisecond))
		switch slow := got.rtt >= bound; {
		case got.err != nil:
			return report(lab.Unclear, "%s: %s", ps[i], got.err)
		case !f.isTimed():
		case slow && !l.active:
			return report(lab.Unclear, "no rule is left, and still %s", text)
		case !slow && l.active:
			return report(lab.Unclear, "%s, expected at least %s", text, bound)
		}
		seen = append(seen, text)
	}
	text := strings.Join(seen, ", ")
	switch {
	case !l.active:
		return report(lab.Healed, "%s", strings.TrimSuffix("no rule is left; "+text, "; "))
	case len(ps) == 0:
		return report(lab.Active, "the limiters are in place, but each of their links is down or throttled already")
	}
	held, err := countHeld(ctx, e, ps)
	if err != nil {
		return report(lab.Unclear, "%s", err)
	}
	if !f.isTimed() {
		return report(lab.Active, "%s have passed the limiters of %s", lab.Bytes(held).Rounded(), listPaths(ps))
	}
	return report(lab.Active, "%s", text)
}

// verifyQuickly doesn't wait for the samples to arrive. None may arrive too early, and each limiter must have counted traffic.
func (f *Throttle) verifyQuickly(ctx context.Context, e *lab.Env, ps []pathway) (lab.Effect, error) {
	wait := fitPatience(ctx)
	err := lab.Each(ps, func(_ int, p pathway) error {
		if took, err := f.send(ctx, e, p, wait); err == nil && f.isTimed() && took < f.bound() {
			return fmt.Errorf("%s %s in %s, expected at least %s", p, lab.Bytes(f.sample()), took.Round(time.Millisecond), f.bound())
		}
		return nil
	})
	if err != nil {
		return report(lab.Unclear, "%s", err)
	}
	held, err := countHeld(ctx, e, ps)
	if err != nil {
		return report(lab.Unclear, "%s", err)
	}
	return report(lab.Active, "%s have met the limiters of %s", lab.Bytes(held).Rounded(), listPaths(ps))
}

// sendAll sends a sample on every path, lanes of them at a time.
func (f *Throttle) sendAll(ctx context.Context, e *lab.Env, ps []pathway, lanes int, drag time.Duration) []probe {
	limit := 2*time.Second + 8*f.bound() + drag
	got := make([]probe, len(ps))
	free := make(chan struct{}, lanes)
	var wg sync.WaitGroup
	for i, p := range ps {
		free <- struct{}{}
		wg.Go(func() {
			got[i].rtt, got[i].err = f.send(ctx, e, p, limit)
			<-free
		})
	}
	wg.Wait()
	return got
}

// send sends a request with a header of the sample's size and returns the time until
// the answer. The request only reads the member's version.
func (f *Throttle) send(ctx context.Context, e *lab.Env, p pathway, limit time.Duration) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var from, to *lab.Node
	for _, m := range e.Nodes {
		switch m.Host.Name() {
		case p.from:
			from = m
		case p.to:
			to = m
		}
	}
	if to == nil {
		return 0, errors.New("it ends at no member")
	}
	raw, dial := to.Etcd.PeerURL, (&net.Dialer{}).DialContext
	if from == nil {
		raw = to.Etcd.ClientURL
	} else {
		dial = func(ctx context.Context, _, addr string) (net.Conn, error) { return from.Host.Dial(ctx, addr) }
	}
	u, err := url.Parse(raw)
	if err != nil {
		return 0, err
	}
	t := &http.Transport{DialContext: dial, DisableKeepAlives: true}
	if t.TLSClientConfig, err = etcd.ClientConfig(e.Cluster); err != nil {
		return 0, err
	}
	defer t.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.JoinPath("version").String(), nil)
	if err != nil {
		return 0, err
	}
	req.Header.Set("X-Padding", strings.Repeat("x", f.sample()))
	start := time.Now()
	resp, err := t.RoundTrip(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, io.LimitReader(resp.Body, 1<<16)); err != nil {
		return 0, err
	}
	if resp.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%s answers %s", raw, resp.Status)
	}
	return time.Since(start), nil
}
