package drill

import (
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
)

// CheckAdopted lists everything in a drill that is not done to the cluster that it
// adopts, as Problems; nil when it may be performed.
func CheckAdopted(d *lab.Drill) error {
	target := d.Cluster.Target()
	if target.CanDestroy {
		return nil
	}
	a := target.Adopt
	var out Problems
	add := func(line int, err error) {
		if err != nil {
			out = append(out, Problem{File: d.File, Line: line, Col: 1, What: err.Error()})
		}
	}
	add(1, a.Valid())
	commands := len(d.Apps) > 0
	for _, p := range d.Probes {
		commands = commands || len(p.Command) > 0
	}
	if commands {
		add(1, fmt.Errorf("apps and probes with a command: not allowed on the adopted cluster %q: what they write can't be undone. Use a lab", a.Name))
	}
	if d.Load != nil && a.ReadOnly() {
		add(1, fmt.Errorf("load: writes keys, but %s is adopted read-only. To allow it: --confirm %s", a.Name, a.Name))
	}
	for s := range d.Each {
		if len(s.Steps) == 0 { // what holds others is as good as they are
			add(s.Line, a.CheckStep(s))
		}
	}
	if out == nil {
		return nil
	}
	return out
}
