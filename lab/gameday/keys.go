package gameday

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// A restore takes all keys back to one revision. The newest value that has survived shows how far the restored state
// reaches at least. Whatever is older than that value and gone was not lost by going back.

// baseline is all keys at one revision.
type baseline map[string]version

type version struct {
	created, modified int64
	sum               uint64
	leased            bool
}

func readBaseline(ctx context.Context, e *lab.Env) (baseline, error) {
	ctx, cancel := e.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	up, err := etcd.FindAnswering(ctx, e)
	if err != nil {
		return nil, err
	}
	cli, err := etcd.Local(e.Cluster, up[0])
	if err != nil {
		return nil, err
	}
	defer func() { _ = cli.Close() }()

	keys := baseline{}
	_, err = etcd.EachKey(ctx, cli, "", 0, func(kv *mvccpb.KeyValue) {
		keys[string(kv.Key)] = version{created: kv.CreateRevision, modified: kv.ModRevision, sum: etcd.Sum(kv.Value), leased: kv.Lease != 0}
	})
	return keys, err
}

// comparison is that of the keys before a disaster with those after the repair.
type comparison struct {
	lab.KeyComparison
	present   int      // the cluster's own keys now
	related   int      // they are in both, and have one history
	equal     int      // they have the same value and other revisions, as after an import, or if a client has written them again
	lastEqual int64    // the newest former revision of those
	alien     int      // they have the same name and another history
	continues bool     // a key of the load has survived, so the data is this cluster's
	lastKept  int64    // the restored state reaches at least this revision
	firstLost int64    // and ends before this one
	holes     []string // going back in time doesn't explain their loss
}

// keyRules say which keys are not held against a repair.
type keyRules struct {
	loadPrefix string
	routine    routine
}

func (r keyRules) isOurs(key string) bool {
	return strings.HasPrefix(key, r.loadPrefix) || strings.HasPrefix(key, lab.OwnPrefix)
}

func (r keyRules) isTransient(key string, v version) bool {
	remade := []string{"pods", "events", "leases", "endpointslices", "jobs", "certificatesigningrequests", "volumeattachments"}
	return v.leased || r.routine.covers(key) || slices.Contains(remade, kube.ParseKey(key).Resource)
}

func (r keyRules) compare(before, after baseline) comparison {
	c := comparison{firstLost: math.MaxInt64}
	for key, now := range after {
		if was := before[key]; was.modified == now.modified && was.sum == now.sum {
			c.lastKept = max(c.lastKept, now.modified)
			c.continues = c.continues || strings.HasPrefix(key, r.loadPrefix)
		}
	}
	for key, now := range after {
		if r.isOurs(key) {
			continue
		}
		c.present++
		if _, known := before[key]; !known && now.modified <= c.lastKept {
			c.Returned++
		}
	}

	for _, key := range slices.Sorted(maps.Keys(before)) {
		if r.isOurs(key) {
			continue
		}
		was := before[key]
		now, there := after[key]
		c.Before++
		switch {
		case there:
			c.addPresent(key, was, now)
		case r.isTransient(key, was):
			c.Transient++
		default:
			c.Missing++
			c.addLoss(key, was.created)
		}
	}
	return c
}

func (c *comparison) addPresent(key string, was, now version) {
	switch {
	case now.created == was.created && (now.sum == was.sum || now.modified != was.modified):
		c.related++
	case now.sum == was.sum:
		c.equal++
		c.lastEqual = max(c.lastEqual, was.modified)
	default:
		c.alien++
	}
	switch {
	case now.sum == was.sum:
		c.Same++
	case now.modified > was.modified:
		c.Rewritten++
	default:
		c.Older++
		c.addLoss(key, was.modified)
	}
}

func (c *comparison) addLoss(key string, revision int64) {
	const mostExamples = 5
	if len(c.Examples) < mostExamples {
		c.Examples = append(c.Examples, lab.ShowKey(key))
	}
	if revision <= c.lastKept {
		c.holes = append(c.holes, lab.ShowKey(key))
	} else {
		c.firstLost = min(c.firstLost, revision)
	}
}

// resembles tells that most keys that are in both have one history or one value.
func (c comparison) resembles() bool { return c.related+c.equal >= max(1, c.alien) }

// isOwn needs matching revisions, or every key back. An equal value alone proves nothing: a service registers in any cluster.
func (c comparison) isOwn() bool {
	return c.continues || c.resembles() && (c.related > 0 || c.Missing+c.Older == 0)
}

// explainDoubt says why the data can be called neither the cluster's own nor foreign. It is empty if it can.
func (c comparison) explainDoubt() string {
	switch {
	case c.isOwn():
		return ""
	case c.Before == c.Transient:
		return "it had no lasting keys"
	case c.resembles() && c.lastEqual < c.firstLost: // it may be an import of an earlier state
		return "no key has its former revision, and not all keys are back"
	}
	return ""
}

// findMistakes says why this is not the cluster's own data at some earlier time.
func (c comparison) findMistakes() []lab.Mistake {
	had := lab.Counted(c.Before, "key")
	switch {
	case c.explainDoubt() != "":
		return nil
	case c.present == 0 && c.Missing > 0:
		return newMistake(emptyCluster, "the cluster is empty. It had %s", had)
	case !c.isOwn():
		return newMistake(foreignData, "the cluster has other data: only %d of its former %s can be recognised", c.related+c.equal, had)
	case len(c.holes) > 0:
		return newMistake(keysMissing, "%s went missing or back, although newer ones are there: %s",
			lab.Counted(len(c.holes), "key"), lab.JoinFirst(c.holes, 5))
	}
	return nil
}
