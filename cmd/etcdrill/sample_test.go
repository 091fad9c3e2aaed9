package main

import (
	"hash/crc32"
	"os/exec"
	"slices"
	"strconv"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/scenarios"
)

// drawDrill chooses a drill by the commit, or by the seed outside a repository.
func drawDrill(t *testing.T, driver string) string {
	t.Helper()
	var names []string
	for _, f := range scenarios.All() {
		if f.NeedsOutside() {
			continue
		}
		d, err := drill.Parse(f.Path, f.Source, engine.NewCatalog(), nil)
		failOn(t, err)
		if fitsSample(d) {
			names = append(names, d.Name)
		}
	}

	commit, err := exec.Command("git", "rev-parse", "HEAD").Output()
	if err != nil {
		commit = strconv.AppendUint(nil, chooseSeed(), 10)
	}
	name := names[int(crc32.ChecksumIEEE(append(commit, driver...)))%len(names)]
	t.Logf("drew %s of %d drills", name, len(names))
	return name
}

// fitsSample tells whether a drill passes on a local lab and on the four machines of test-ssh, while other tests run.
func fitsSample(d *lab.Drill) bool {
	isLocal := !needsMachines(d) && !slices.Contains(d.AllNeeds(), lab.CapKube)
	isSmall := len(d.Cluster.NodeNames()) <= 4 && !d.Has("self-test")
	return isLocal && isSmall && !d.Has("damage") && !promisesLatency(d)
}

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
