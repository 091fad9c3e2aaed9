package witness

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// drill is what a seed has drawn.
type drill struct {
	driver        string
	cluster, load values
	faults        []fault
	expect        []string
}

type fault struct {
	name string
	args values
}

// values are the keys of a part of a drill file.
type values map[string]string

func (v values) String() string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(v)) {
		pairs = append(pairs, name+": "+v[name])
	}
	return strings.Join(pairs, ", ")
}

func (v values) getDuration(name string, otherwise time.Duration) time.Duration {
	if d, err := time.ParseDuration(v[name]); err == nil {
		return d
	}
	return otherwise
}

func (v values) getNumber(name string, otherwise float64) float64 {
	if n, err := strconv.ParseFloat(v[name], 64); err == nil {
		return n
	}
	return otherwise
}

func newPlainDrill(faults ...fault) drill {
	return drill{driver: "local", cluster: values{"members": "3"}, load: values{"rate": "10/s"}, faults: faults}
}

func (d drill) String() string {
	var b strings.Builder
	for _, f := range d.faults {
		fmt.Fprintf(&b, "%s {%s}, ", f.name, f.args)
	}
	return fmt.Sprintf("%s%s {%s}, load {%s}", &b, d.driver, d.cluster, d.load)
}

// format returns the drill file. Before the load begins and before it ends, it waits until the witness has closed a named pipe.
func (d drill) format(firstPipe, lastPipe string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "apiVersion: etcdrill/v1\nkind: Drill\nname: witness\ntitle: A generated drill\n")
	fmt.Fprintf(&b, "cluster: {%s}\nload: {%s}\n", d.cluster, d.load)
	fmt.Fprintf(&b, "prepare:\n  - {do: run, command: [cat, %q]}\nsteps:\n  - {do: wait, for: 500ms}\n", firstPipe)
	for i, f := range d.faults {
		fmt.Fprintf(&b, "  - {break: %s, as: fault-%d, within: 30s, %s}\n", f.name, i+1, f.args)
		fmt.Fprintf(&b, "  - {check: writes, through: all, within: 30s}\n  - {do: wait, for: 500ms}\n")
	}
	fmt.Fprintf(&b, "  - {do: run, command: [cat, %q]}\n", lastPipe)
	// The clients wait longer in a drill that has a limit for latency, and the witness will add some.
	fmt.Fprintf(&b, "expect: [%s]\n", strings.Join(append([]string{"latency.p50 < 1h"}, d.expect...), ", "))
	return b.String()
}

// The following methods know the defaults that docs/drill-file.md states.

func (d drill) getElectionTimeout() time.Duration {
	return d.cluster.getDuration("election", time.Second)
}

func (d drill) getProbeInterval() time.Duration {
	return d.load.getDuration("probe", 10*time.Millisecond)
}

func (d drill) getProbeTimeout() time.Duration {
	return d.load.getDuration("timeout", 5*time.Second+2*d.getElectionTimeout())
}

func (d drill) getBackoff() time.Duration { return d.load.getDuration("backoff", 10*time.Millisecond) }

// getRate returns requests per second. Each drawn load has a rate.
func (d drill) getRate() float64 {
	rate, _ := strconv.ParseFloat(strings.TrimSuffix(d.load["rate"], "/s"), 64)
	return rate
}

// hasLargeValues tells whether the clients measure beside the probes, with larger requests than the witness.
func (d drill) hasLargeValues() bool { return d.load["size"] == "2KiB" }

func (d drill) isBalanced() bool { return d.load["through"] == "balanced" }

// usesMember tells whether the load sends requests to a member, such as m1.
func (d drill) usesMember(name string) bool {
	through := cmp.Or(d.load["through"], "all")
	return through == "all" || d.isBalanced() || strings.Contains(through, name)
}

// hasUnevenClientLinks tells whether a fault gives each connection of a client its own backlog, or its own lost packets.
func (d drill) hasUnevenClientLinks() bool {
	return slices.ContainsFunc(d.faults, func(f fault) bool {
		return f.args["clients"] == "true" && (f.args["rate"] != "" || f.args["loss"] != "")
	})
}

func (d drill) hasFault(name string) bool {
	return slices.ContainsFunc(d.faults, func(f fault) bool { return f.name == name })
}
