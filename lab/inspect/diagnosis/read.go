package diagnosis

import (
	"context"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// hostLimit is how long each part of reading a host may take. It may be very busy.
const hostLimit = 2 * time.Minute

// Examine reads hosts, asks their etcd servers, and says what is wrong. access has a login and a unit, as far as they were
// given. If a unit is named, only its cluster counts.
func Examine(ctx context.Context, hosts []lab.Host, access lab.Adopt) ([]found.Host, []Finding, Evidence) {
	unit := access.Unit
	seen := make([]found.Host, len(hosts))
	onEach := func(do func(ctx context.Context, i int)) {
		bound, cancel := context.WithTimeout(ctx, hostLimit)
		defer cancel()
		_ = lab.Each(hosts, func(i int, _ lab.Host) error {
			do(bound, i)
			return nil
		})
	}
	onEach(func(ctx context.Context, i int) { seen[i] = found.Read(ctx, hosts[i], found.UnitName(unit)) })
	found.FindUses(seen)
	found.KeepUnit(seen, unit)
	wantOnlyCluster(seen)
	found.Ask(ctx, seen, hosts)
	onEach(func(ctx context.Context, i int) { seen[i].ReadDetails(ctx, hosts[i]) })
	findings := Explain(seen, ReadUpgrades(ctx, seen, hosts), time.Now())

	var evidence Evidence
	if !isBroken(findings) {
		findings = evidence.proveOnHosts(ctx, seen, hosts, access, findings)
	}
	return seen, findings, evidence
}

// wantOnlyCluster makes stopped units count that don't start at boot, if the hosts have nothing else that could be meant.
func wantOnlyCluster(hosts []found.Host) {
	var servers []*found.Server
	for _, h := range hosts {
		if h.Product != nil || slices.ContainsFunc(h.Servers, func(s *found.Server) bool { return s.Wanted }) {
			return
		}
		servers = append(servers, h.Servers...)
	}
	for _, s := range servers {
		s.Wanted = true
	}
}
