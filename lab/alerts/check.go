package alerts

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Alert asks whether monitoring has noticed the last fault. Alerts that were pending or firing before it don't count.
// Rules often wait for minutes, so give it a long `within`. On a kept lab, any alert that fires counts.
type Alert struct {
	lab.Zeros
	Source
	Name     string `doc:"name of the alert (default: any)"`
	Resolved bool   `doc:"it must have fired, and must have stopped since (a kept lab has no history: it must not fire now); false: it must still fire"`
}

func (*Alert) Doc() string { return "Check that an alert has fired since the last fault" }

func (c *Alert) Holds(ctx context.Context, e *lab.Env) error {
	m := c.Monitor(e)
	if m == nil {
		m = &Monitor{}
		alerts, err := c.Read(ctx)
		m.update(alerts, err, time.Now())
	}
	firings, err := m.Since(e.LastFault)
	if err != nil {
		return err
	}

	firings = slices.DeleteFunc(firings, func(f Firing) bool { return !f.IsNamed(c.Name) })
	if len(firings) == 0 && (e.Held != nil || !c.Resolved) {
		return lab.Failf("no new alert %s", strings.TrimSpace(c.Name+" has fired"))
	}
	if c.HasZero("resolved") && !slices.ContainsFunc(firings, func(f Firing) bool { return f.Resolved.IsZero() }) {
		return lab.Failf("alert %q is resolved", firings[0].Name)
	}
	for _, f := range firings {
		if c.Resolved && f.Resolved.IsZero() {
			return lab.Failf("alert %q is still firing", f.Name)
		}
	}
	return nil
}
