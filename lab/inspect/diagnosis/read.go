package diagnosis

import (
	"context"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// hostLimit is how long each part of reading a host may take. It may be very busy.
const hostLimit = 2 * time.Minute

// Examine reads hosts, asks their etcd servers, and says what is wrong. If a unit is named, only its cluster counts.
func Examine(ctx context.Context, hosts []lab.Host, unit string) ([]found.Host, []Finding) {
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
	found.Ask(ctx, seen, hosts)
	onEach(func(ctx context.Context, i int) { seen[i].ReadDetails(ctx, hosts[i]) })
	return seen, Explain(seen, ReadUpgrades(ctx, seen, hosts), time.Now())
}
