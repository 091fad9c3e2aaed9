package alerts

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Monitor polls a source, and journals the alerts that begin or end.
type Monitor struct {
	journal *lab.Journal
	stop    func()

	mu      sync.Mutex
	listed  map[string]time.Time // since when, by labels; pending ones too
	firings []*Firing
	err     error // of the last poll
}

// Firing is the time in which an alert with one set of labels fired.
type Firing struct {
	Name     string
	Fired    time.Time
	Resolved time.Time // zero while it fires

	labels string
	listed time.Time // zero if it was there from the beginning
}

// IsNamed is true for an empty name too.
func (f Firing) IsNamed(name string) bool { return name == "" || strings.EqualFold(f.Name, name) }

// Prepare starts the monitor, unless the drill has one for this source.
func (s Source) Prepare(ctx context.Context, e *lab.Env) error {
	if s.Monitor(e) != nil {
		return nil
	}
	from, alerts, err := s.findAPI(ctx)
	if err != nil {
		return err
	}
	m := &Monitor{journal: e.Journal}
	m.update(alerts, nil, time.Time{})

	ctx, cancel := context.WithCancel(ctx)
	var polling sync.WaitGroup
	polling.Go(func() {
		for lab.Sleep(ctx, time.Second) == nil {
			alerts, err := s.readFrom(ctx, from)
			m.update(alerts, err, time.Now())
		}
	})
	m.stop = func() {
		cancel()
		polling.Wait()
	}
	e.Held.Put(s.monitorName(), m)
	return nil
}

// Monitor is nil outside of a drill.
func (s Source) Monitor(e *lab.Env) *Monitor {
	if e.Held == nil {
		return nil
	}
	m, _ := e.Held.Get(s.monitorName()).(*Monitor)
	return m
}

func (s Source) monitorName() string { return fmt.Sprintf("alerts of %q at %s", s.Tenant, s.URL) }

// Close ends the polling.
func (m *Monitor) Close() error {
	m.stop()
	return nil
}

func (m *Monitor) update(alerts []Active, err error, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.err = err
	if err != nil {
		return
	}

	before := m.listNewNames()
	listed := map[string]time.Time{}
	firing := map[string]string{} // names by labels
	for _, a := range alerts {
		labels := fmt.Sprintf("%q %q", a.name(), a.Labels)
		listed[labels] = now
		if since, known := m.listed[labels]; known {
			listed[labels] = since
		}
		if a.isFiring() {
			firing[labels] = a.name()
		}
	}
	m.listed = listed

	for _, f := range m.firings {
		if !f.Resolved.IsZero() {
			continue
		}
		if _, still := firing[f.labels]; !still {
			f.Resolved = now
		}
		delete(firing, f.labels)
	}
	for labels, name := range firing {
		m.firings = append(m.firings, &Firing{Name: name, Fired: now, labels: labels, listed: listed[labels]})
	}

	after := m.listNewNames()
	m.record(lab.AlertFiring, after, before)
	m.record(lab.AlertResolved, before, after)
}

// listNewNames names what fires now, and was not there from the beginning.
func (m *Monitor) listNewNames() map[string]bool {
	names := map[string]bool{}
	for _, f := range m.firings {
		if f.Resolved.IsZero() && !f.listed.IsZero() {
			names[f.Name] = true
		}
	}
	return names
}

func (m *Monitor) record(state string, names, except map[string]bool) {
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if !except[name] {
			m.journal.Add(lab.Event{Kind: lab.EventAlert, Name: name, Text: state})
		}
	}
}

// Since lists the alerts that were not even pending at a time, and have fired. After an error there may be more.
func (m *Monitor) Since(t time.Time) (firings []Firing, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, f := range m.firings {
		if f.listed.After(t) {
			firings = append(firings, *f)
		}
	}
	return firings, m.err
}
