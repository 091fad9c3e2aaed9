package main

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// needsMachines tells whether a drill has what no process can suffer.
func needsMachines(d *lab.Drill) bool {
	ofMachines := []lab.Capability{
		lab.CapClock, lab.CapPower, lab.CapSmall, lab.CapUnits, lab.CapAdopt, lab.CapPods, lab.CapStacked, lab.CapAddress, lab.CapKeepalived,
	}
	return slices.ContainsFunc(d.AllNeeds(), func(c lab.Capability) bool { return slices.Contains(ofMachines, c) })
}

// promisesLatency tells whether a drill's result depends on what else the machine does.
func promisesLatency(d *lab.Drill) bool {
	return slices.ContainsFunc(d.Expect, func(e lab.Expect) bool { return e.Term == "latency" })
}
