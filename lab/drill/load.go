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
	if written["warmup"] == nil {
		d.Load.Warmup = max(d.Load.Warmup, findTimeBefore(d))
	}

	l := d.Load
	if l.API && d.Cluster.Kube.ControlPlanes == 0 {
		p.Bad(n, "api: this lab has no %s in `cluster`", partsOfCluster[lab.CapKube])
	}
	p.checkThrough(d, n, nodes)
	if limit := findRequestLimit(d.Cluster); l.Size >= limit && !d.Cluster.Target().HasOutsiders {
		p.Bad(n, "size: %s: etcd refuses requests above %s. Use smaller values, or raise max-request-bytes in `flags`", l.Size, limit)
	}
}

// checkThrough refuses a `through` that names no members, and keys that have no effect with it.
func (p *parse) checkThrough(d *lab.Drill, n ast.Node, nodes []string) {
	l := d.Load
	if l.IsBalanced() && slices.Contains(nodes, lab.ThroughBalanced) {
		l.Through.Names = []string{lab.ThroughBalanced}
		if members, isSite := d.Cluster.Sites[lab.ThroughBalanced]; isSite {
			l.Through.Names = members
		}
	}
	if l.IsBalanced() {
		if l.API {
			p.Bad(n, "through: balanced: not possible with `api`, whose clients talk to the API servers and not to etcd. Remove one of them")
		}
		return
	}

	p.checkSelector(&l.Through, nodes)
	if _, isRole := lab.Selectors[l.Through.Text]; isRole && l.Through.Text != "all" {
		p.Bad(n, "through: %s: expected member names, such as m1, or balanced, because clients don't follow a role", l.Through.Text)
	}
	if l.Keepalive > 0 {
		p.Bad(n, "keepalive: only balanced clients take it. Add `through: balanced`, or remove it")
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
	case l.ClientsMeasureLatency() && slices.ContainsFunc(ListTerms(d), dependsOnTimeout):
		l.EtcdTimeoutFor = lab.ProbesAndClients
	default:
		l.EtcdTimeoutFor = lab.OnlyProbes
	}
}

func isLatency(e lab.Expect) bool { return e.Term == "latency" || e.Term == "read-latency" }

// dependsOnTimeout tells whether a term would measure the clients' default timeout instead of etcd.
func dependsOnTimeout(e lab.Expect) bool {
	return isLatency(e) || slices.Contains([]string{"failed", "unanswered", "read-unanswered", "throughput"}, e.Term)
}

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
	source := lab.FindTerm(e.Term).Source
	needsProbes := source == lab.FromProbes || source == lab.FromEtcdProbes
	switch e.Term {
	case "latency", "unanswered", "watch-delay":
		needsProbes = l.Reads == 1
	case "read-latency", "read-unanswered":
		needsProbes = l.Reads == 0
	}
	if e.Term == "throughput" && l.Reads == 1 {
		p.Bad(n, "%s: the clients only read. Lower `reads` in `load`", e.Text)
	}
	if source == lab.FromEtcdProbes && !l.API {
		p.Bad(n, "%s: needs `api: true` in `load`. Without it, leave out `etcd-`", e.Text)
	}
	if needsProbes && l.Probe == 0 {
		p.Bad(n, "%s: nothing measures it. Remove `probe: 0` from `load`", e.Text)
	}
	if source == lab.FromWatchers && !l.Watch {
		p.Bad(n, "%s: nothing measures it. Remove `watch: false` from `load`", e.Text)
	}
}
