package repairs

import (
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// layout has the patterns of an application's keys. The % stands for an ID.
type layout struct {
	name            string
	config, records string // they are never deleted
	jobs, otherJobs string
	sessions        string // with a lease
	service         string // registers again and again
	leases          int
}

func listLayouts() []layout {
	return []layout{{
		name: "flat", config: "config:%", records: "user:%", jobs: "job:%", otherJobs: "mail:%", sessions: "session:%", service: "web",
	}, {
		name: "nested", config: "/shop/config/%", records: "/shop/orders/%/total", jobs: "/shop/work/job-%", otherJobs: "/shop/work/mail-%",
		sessions: "/shop/locks/%", service: "/services/web", leases: 3,
	}, {
		name: "kubernetes", config: "/registry/deployments/shop/web-%", records: "/registry/secrets/shop/tls-%",
		jobs: "/registry/replicasets/shop/web-%", otherJobs: "/registry/pods/shop/web-%", sessions: "/registry/events/shop/web.%",
		service: "/registry/services/endpoints/default/kubernetes", leases: 10,
	}, {
		name: "leases", config: "config/%", records: "routes/%", jobs: "tasks/%/state", otherJobs: "tasks/%/log", sessions: "instances/%",
		service: "gateway", leases: 60,
	}}
}

func prefixOf(pattern string) string { return pattern[:strings.Index(pattern, "%")] }

// The applications differ in when they delete keys.
const (
	idle     = "idle"
	nightly  = "nightly" // before the game day and after the repair
	busy     = "busy"
	mixed    = "mixed"    // as busy, and after the repair also another kind of job
	declared = "declared" // only after the repair, so the user names the prefix
)

func (d *day) put(key, value string, options ...clientv3.OpOption) {
	d.check(d.client.Put(d.ctx, key, value, options...))
}

func (d *day) add(pattern string, count int, options ...clientv3.OpOption) {
	for range count {
		d.lastID++
		id := fmt.Sprint(d.lastID)
		if d.randomIDs {
			id = fmt.Sprintf("%08x", d.rand.Uint32())
		}
		d.put(strings.Replace(pattern, "%", id, 1), fmt.Sprint(d.rand.Uint64()), options...)
	}
}

// deleteOldest sends a request for each key.
func (d *day) deleteOldest(pattern string, count int64) {
	found, err := d.client.Get(d.ctx, prefixOf(pattern), clientv3.WithPrefix(), clientv3.WithLimit(count),
		clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend))
	d.must(err)
	for _, kv := range found.Kvs {
		d.check(d.client.Delete(d.ctx, string(kv.Key)))
	}
}

// install writes the first keys.
func (d *day) install() {
	d.lastID = 0
	d.put(d.service, "up")
	d.add(d.config, 5+d.rand.IntN(20))
	d.add(d.records, 30+d.rand.IntN(60))
	d.add(d.jobs, 12)
}

// work is what the application does in some hours.
func (d *day) work(deletes bool, now time.Time) {
	d.put(d.service, "up")
	d.put("counter", fmt.Sprint(d.rand.Uint64()))
	d.add(d.records, 1+d.rand.IntN(8))
	d.add(d.jobs, 3)
	if deletes {
		d.deleteOldest(d.jobs, 2+d.rand.Int64N(3))
	}

	if d.lease == 0 || d.rand.IntN(2) == 0 {
		_, _ = d.client.Revoke(d.ctx, d.lease) // a restore may have removed it
		lease, err := d.client.Grant(d.ctx, 3600)
		d.must(err)
		d.lease = lease.ID
		d.add(d.sessions, d.leases, clientv3.WithLease(d.lease))
	}
	if d.layout.name == "kubernetes" {
		d.put("/registry/leases/kube-node-lease/node", fmt.Sprintf(`{"spec":{"renewTime":%q}}`, now.Format(time.RFC3339Nano)))
	}
}
