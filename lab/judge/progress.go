package judge

import (
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Running is the verdict of a step or a run that is not over. No report has it.
const Running lab.Verdict = "running"

// Progress is a run that is not over. It keeps changes instead of operations, so that it stays
// small however long the run takes. What it says is preliminary: the verdict is that of [Run.Judge].
// It is safe for concurrent use.
type Progress struct {
	mu         sync.Mutex
	events     []lab.Event
	statuses   map[string]lab.Status // the last one of each member
	resolution time.Duration
	asking     bool // clients and probes are at work
	waits      [4]wait
}

// The most that Progress keeps. What is older and over is forgotten.
const (
	maxEvents = 600
	maxGaps   = 500 // of each wait
)

// wait is what is known of the requests that count for one kind of outage. Times are nanoseconds.
type wait struct {
	client      int // the probe that measures it
	kind        string
	begun       bool
	probed      bool
	begin, call int64 // the first request, and the last one that is known
	last        int64 // the last answer
	asked       int64 // the first request since then that got no answer, math.MaxInt64 if there is none
	gaps        []gap
}

// gap is a time between two answers that may be an outage.
type gap struct {
	from, to int64
	asked    int64 // when the first of the requests began that waited in it
}

// NewProgress returns a run of which nothing has happened yet.
func NewProgress() *Progress {
	return &Progress{statuses: map[string]lab.Status{}, resolution: (&story{}).resolution(), waits: [4]wait{
		{client: lab.ClientWriteProbe, kind: "write"}, {client: lab.ClientReadProbe, kind: "read"},
		{client: lab.ClientEtcdWriteProbe, kind: "write"}, {client: lab.ClientEtcdReadProbe, kind: "read"}}}
}

// Tell takes an event. It returns false for one that changes nothing that is shown.
func (p *Progress) Tell(e lab.Event) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e.Kind {
	case lab.EventCommand, lab.EventVote, lab.EventCuts, lab.EventLogs, lab.EventResponse:
		return false
	case lab.EventLoad:
		if e.Text == "" {
			return false
		}
	case lab.EventRun:
		if e.Run != nil {
			p.resolution = (&story{run: *e.Run}).resolution()
		}
	case lab.EventPhase:
		if e.Text == "end" {
			p.asking = false // the load stops, and reads everything back
		}
	case lab.EventUp:
		for _, s := range e.Statuses {
			p.statuses[s.Name] = s
		}
	case lab.EventStatus:
		if e.Status == nil {
			return false
		}
		last, known := p.statuses[e.Host]
		p.statuses[e.Host] = *e.Status
		if known && last.IsSame(*e.Status) {
			return true // its revision is shown
		}
	}
	p.events = append(p.events, e)
	if len(p.events) > maxEvents {
		p.events = append(forget(p.events[:maxEvents/2]), p.events[maxEvents/2:]...)
	}
	return true
}

// forget leaves out what is over: steps that have ended, faults that were healed, and statuses
// but the last one of each member.
func forget(events []lab.Event) []lab.Event {
	var kept []lab.Event // the last one first
	seen := map[string]bool{}
	first := func(key string) bool {
		was := seen[key]
		seen[key] = true
		return !was
	}
	for _, e := range slices.Backward(events) {
		step, fault := "step "+e.Step, "fault "+e.Fault
		keep := false
		switch e.Kind {
		case lab.EventRun, lab.EventEnd:
			keep = true
		case lab.EventUp:
			for _, s := range e.Statuses {
				if first("status " + s.Name) {
					kept = append(kept, lab.Event{T: e.T, Wall: e.Wall, Kind: lab.EventStatus, Host: s.Name, Status: &s})
				}
			}
			e.Statuses, keep = nil, true
		case lab.EventStatus:
			keep = first("status " + e.Host)
		case lab.EventProcess:
			keep = first("process " + e.Host + " " + e.Process)
		case lab.EventApp, lab.EventAppLog:
			keep = first(e.Kind + " " + e.Host)
		case lab.EventProbe:
			keep = e.Sample != nil && first("probe "+e.Sample.Probe+" "+e.Sample.Target)
		case lab.EventLease:
			keep = first("lease " + e.Name)
		case lab.EventDone:
			seen[step] = true
		case lab.EventResolved:
			keep = !seen[step]
		case lab.EventStep: // another one before it may have its name
			keep = !seen[step]
			delete(seen, step)
		case lab.EventHealed:
			seen[fault] = true
		case lab.EventActive, lab.EventHeal, lab.EventStuck:
			keep = !seen[fault]
		case lab.EventFault:
			keep = !seen[fault]
			delete(seen, fault)
		}
		if keep {
			kept = append(kept, e)
		}
	}
	slices.Reverse(kept)
	return kept
}

// Add takes an operation that has returned.
func (p *Progress) Add(op lab.Op) {
	kind := ""
	switch op.Kind {
	case lab.OpPut, lab.OpDelete, lab.OpTxn:
		kind = "write"
	case lab.OpGet:
		kind = "read"
	}
	if kind == "" || op.Serializable || op.Client == lab.ClientCloser {
		return
	}
	ofEtcd := op.Client == lab.ClientEtcdWriteProbe || op.Client == lab.ClientEtcdReadProbe
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.waits {
		w := &p.waits[i]
		if w.kind == kind && ofEtcd == (w.client <= lab.ClientEtcdWriteProbe) {
			if op.Client == w.client && !w.probed {
				w.probed, p.asking = true, true
			}
			w.add(op, int64(p.resolution))
		}
	}
}

func (w *wait) add(op lab.Op, resolution int64) {
	if !w.begun {
		w.begun, w.begin, w.last, w.asked = true, op.Call, op.Call, math.MaxInt64
	}
	w.call = max(w.call, op.Call)
	for i := len(w.gaps) - 1; i >= 0 && op.Call < w.gaps[i].to; i-- {
		w.gaps[i].asked = min(w.gaps[i].asked, max(op.Call, w.gaps[i].from))
	}
	if op.Return <= w.last {
		return // it was recorded late
	}
	if w.asked = min(w.asked, max(op.Call, w.last)); op.Outcome != lab.OK {
		return
	}
	if op.Return-w.last > gapExplained*resolution {
		if len(w.gaps) == maxGaps {
			w.gaps = slices.Delete(w.gaps, 0, maxGaps/4)
		}
		w.gaps = append(w.gaps, gap{w.last, op.Return, w.asked})
	}
	w.last, w.asked = op.Return, math.MaxInt64
}

// requests are a record with the same gaps, for [FindOutages]. Probes never stop asking: one waits
// since the interval after the last answer, and the next one asks now.
func (w *wait) requests(now, resolution int64, asking bool) (ops []lab.Op) {
	if !w.begun {
		return nil
	}
	add := func(from, to int64, o lab.Outcome) {
		ops = append(ops, lab.Op{Client: w.client, Kind: map[string]string{"write": lab.OpPut, "read": lab.OpGet}[w.kind], Call: from, Return: to, Outcome: o})
	}
	add(w.begin, w.begin, lab.OK)
	for _, g := range w.gaps {
		add(g.from, g.from, lab.OK)
		add(g.asked, g.to-1, lab.Unknown)
		add(g.to, g.to, lab.OK)
	}
	add(w.last, w.last, lab.OK)
	if w.asked < math.MaxInt64 {
		add(w.asked, max(w.asked, w.call), lab.Unknown)
	}
	if end := max(w.call, w.last); asking && now > end {
		add(min(now, w.last+resolution), now, lab.Unknown)
		add(now, now, lab.Unknown)
	} else {
		add(end, end, lab.Unknown)
	}
	return ops
}

// Report tells what is known after so many seconds. Its events have what is needed to draw it. An
// outage that lasts is open.
func (p *Progress) Report(now float64) (*lab.Report, []lab.Event) {
	p.mu.Lock() // not for long, because clients measure meanwhile
	events, waits, resolution, asking := slices.Clone(p.events), p.waits, p.resolution, p.asking
	for i := range waits {
		waits[i].gaps = slices.Clone(waits[i].gaps)
	}
	p.mu.Unlock()
	s := readStory(events)
	for _, n := range s.open {
		s.steps[n].Verdict, s.steps[n].Reason, s.steps[n].Duration = Running, "", max(0, now-s.steps[n].Start)
	}
	rep := &lab.Report{ID: s.run.ID, Driver: s.run.Driver, Seed: s.run.Seed, Started: s.started, Duration: now, Verdict: Running,
		Steps: s.steps, Faults: s.faults, Members: s.members, Left: s.left, Repeat: s.repeat(), Environment: s.run.Environment}
	if d := s.run.Drill; d != nil {
		rep.Drill, rep.Title, rep.Why, rep.Tags = d.Name, d.Title, d.Why, d.Tags
	}
	rep.Apps, rep.Probes = s.apps, readProbes(s.run.Drill, events, now)
	var ops []lab.Op
	for i := range waits {
		if w := &waits[i]; w.probed {
			ops = append(ops, w.requests(int64(now*1e9), int64(resolution), asking)...)
		}
	}
	outages := FindOutages(newHistory(ops), s.faults, s.waits, resolution)
	for i := range s.faults {
		s.faults[i].LongestOutages = outages.Faults[i]
	}
	rep.Outages, rep.LongestOutages, rep.Resolution = outages.List, outages.Longest, resolution.Seconds()
	for i := range rep.Outages { // times of the future are not known
		rep.Outages[i].End = math.Min(rep.Outages[i].End, now)
	}
	return rep, events
}

// Statuses are the last ones of all members, by their names.
func (p *Progress) Statuses() []lab.Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	var out []lab.Status
	for _, s := range p.statuses {
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b lab.Status) int { return strings.Compare(a.Name, b.Name) })
	return out
}
