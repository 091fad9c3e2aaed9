package drill

import (
	"slices"
	"strconv"
	"time"

	"github.com/goccy/go-yaml/ast"

	"github.com/etcdrill/etcdrill/lab"
)

// apiProbe is the default interval of probes through API servers. Each request costs them as much
// as ten cost etcd.
const apiProbe = 50 * time.Millisecond

// checkLoad completes a load, and refuses one that the cluster can't get.
func (p *parse) checkLoad(d *lab.Drill, n ast.Node, nodes []string) {
	entries, _ := p.Pairs(n, "load: expected keys with values")
	written := map[string]ast.Node{}
	for _, kv := range entries {
		written[KeyOf(kv)] = kv.Value
	}
	completeLoad(d, written)

	l := d.Load
	if l.API && d.Cluster.Kube.ControlPlanes == 0 {
		p.Bad(n, "api: this lab has no %s in `cluster`", partsOfCluster[lab.CapKube])
	}
	p.checkSelector(&l.Through, nodes)
	if _, isRole := lab.Selectors[l.Through.Text]; isRole && l.Through.Text != "all" {
		p.Bad(n, "through: %s: expected member names, such as m1, because clients stay with their members", l.Through.Text)
	}
	if limit := findRequestLimit(d.Cluster); l.Size >= limit && !d.Cluster.Target().HasOutsiders {
		p.Bad(n, "size: %s: etcd refuses requests above %s. Use smaller values, or raise max-request-bytes in `flags`", l.Size, limit)
	}
}

// completeLoad sets what depends on which keys were written.
func completeLoad(d *lab.Drill, written map[string]ast.Node) {
	l := d.Load
	if l.API && written["probe"] == nil {
		l.Probe = apiProbe
	}
	l.NoMinRate = written["min-rate"] != nil && l.MinRate == 0

	switch {
	case written["timeout"] != nil:
	case l.ClientsMeasureLatency() && slices.ContainsFunc(ListTerms(d), isLatency):
		l.EtcdTimeoutFor = lab.ProbesAndClients
	default:
		l.EtcdTimeoutFor = lab.OnlyProbes
	}
}

func isLatency(e lab.Expect) bool { return e.Term == "latency" || e.Term == "read-latency" }

func findRequestLimit(spec lab.Spec) lab.Bytes {
	const etcdDefault = 1536 << 10
	if n, err := strconv.ParseInt(spec.Flags["max-request-bytes"], 10, 64); err == nil {
		return lab.Bytes(n)
	}
	return etcdDefault
}

// checkMeasured refuses an expectation about something that the load has turned off.
func (p *parse) checkMeasured(n ast.Node, e lab.Expect, d *lab.Drill) {
	l := d.Load
	if _, _, isOfApp := SplitProbeTerm(d, e); l == nil || isOfApp {
		return
	}
	needsProbes := false
	switch e.Term {
	case "outage", "read-outage":
		needsProbes = true
	case "latency":
		needsProbes = l.Reads == 1
	case "read-latency":
		needsProbes = l.Reads == 0
	}
	if needsProbes && l.Probe == 0 {
		p.Bad(n, "%s: nothing measures it. Remove `probe: 0` from `load`", e.Text)
	}
	if e.Term == "watch" && !l.Watch {
		p.Bad(n, "%s: nothing measures it. Remove `watch: false` from `load`", e.Text)
	}
}
