package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// healthWindows is how long all members have to be connected before etcd lets three of
// them be added or removed, one after the other (FE21).
const healthWindows = 15.0

// switchHosts measures the switch of a cluster to three other hosts, under load,
// against the time that etcd itself wants to pass.
func (b *bench) switchHosts(ctx context.Context) error {
	d, err := b.parse("cluster: {members: 3, spares: 3, quota: 1GiB}", "load: {clients: 4, rate: 100/s}", "steps:",
		"- do: seed", "  count: 100000", "  size: 1KiB",
		"- do: wait", "  for: 6s", // else etcd refuses the first one too
		"- do: switch", "  to: [m4, m5, m6]", "  within: 5m")
	if err != nil {
		return err
	}
	var took, floor, gap []float64
	lost := 0
	for n := range 3 {
		r, err := engine.Run(ctx, d, b.driver, engine.Options{Parts: b.parts, Out: filepath.Join(b.dir, "switch"), ID: fmt.Sprintf("bench-switch-%d", n), Seed: uint64(n)})
		if err != nil {
			return err
		}
		if r.Verdict != lab.Pass || r.NoWrites == nil || r.LostWrites == nil {
			return fmt.Errorf("the drill ended %s: %s", r.Verdict, r.Reason)
		}
		if r.NoWrites.AtMost == nil {
			return fmt.Errorf("the longest gap between writes has no upper bound: %s", r.NoWrites)
		}
		i := slices.IndexFunc(r.Steps, func(s lab.StepReport) bool { return s.Name == "switch" })
		took = append(took, r.Steps[i].Duration)
		floor = append(floor, healthWindows)
		gap = append(gap, 1000**r.NoWrites.AtMost)
		lost += *r.LostWrites
	}
	row("switch of 3 to 3 members, 110 MB, load (what etcd waits)", took, floor, "s")
	row(fmt.Sprintf("  longest gap between writes, at most; %d lost", lost), gap, nil, "ms")
	return nil
}
