package backup

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

func hasPrefix(prefix string) func(string) bool {
	return func(key string) bool { return strings.HasPrefix(key, prefix) }
}

func TestOnlyTheSameDataContinuesASnapshot(t *testing.T) {
	t.Parallel()
	// Each case changes two clones of a cluster, and then asks whether the second continues the first.
	cases := map[string]struct {
		change func(old, now *modelCluster)
		want   bool
	}{
		"nothing was written": {want: true, change: func(_, _ *modelCluster) {}},
		"keys were added":     {want: true, change: func(_, now *modelCluster) { now.fill("more/", 3000) }},
		"all were rewritten":  {want: true, change: func(_, now *modelCluster) { now.fill("data/", len(now.keys)) }},
		"few old keys remain": {want: true, change: func(_, now *modelCluster) {
			now.deleteIf(func(key string) bool { return key != "data/1" })
			now.fill("queue/", 3000)
		}},
		"etcdrill has restored it": {want: true, change: func(old, now *modelCluster) {
			old.put("data/1", "the accident")
			now.replaceByRestore(now)
		}},
		"no key remains": {change: func(_, now *modelCluster) {
			now.deleteIf(hasPrefix(""))
			now.fill("data/", 5)
		}},
		"another cluster ID": {change: func(_, now *modelCluster) { now.id = "theirs" }},
		"another address":    {change: func(_, now *modelCluster) { now.address = "http://staging:2379" }},
		"other recipients":   {change: func(_, now *modelCluster) { now.salt = "age1other" }},
		"a twin with other values": {change: func(old, now *modelCluster) {
			old.put("environment", "production")
			now.put("environment", "staging")
		}},
		"a clone that went its own way": {change: func(old, now *modelCluster) {
			old.fill("orders/", 10)
			now.fill("tests/", 30)
		}},
		"a twin was restored": {change: func(old, now *modelCluster) {
			old.fill("orders/", 2*len(old.keys))
			now.replaceByRestore(now)
		}},
	}
	for _, size := range []int{5, 20_000} {
		base := newModelCluster("ours", size)
		for name, c := range cases {
			old, now := base.clone(), base.clone()
			c.change(old, now)
			if got := now.save(time.Time{}).Backup.continues(old.save(time.Time{}).Backup); got != c.want {
				t.Errorf("%s, with %d keys: continues is %t", name, size, got)
			}
		}
	}
}

func TestLargeLossesAreFound(t *testing.T) {
	t.Parallel()
	base := newModelCluster("ours", 20_000)
	base.fill("config/", 1)
	base.fill("apps/shop/", 20)
	base.fill("apps/job/", 3)
	base.fill("apps/other/", 20)
	for _, kind := range []string{"pods", "secrets", "configmaps", "apps.example.com/widgets"} {
		base.fill("/registry/"+kind+"/shop/", 3)
		base.fill("/registry/"+kind+"/default/", 3)
	}
	hasSuffix := func(suffix string) func(string) bool {
		return func(key string) bool { return strings.HasPrefix(key, "data/") && strings.HasSuffix(key, suffix) }
	}

	old := base.save(time.Time{}).Backup.sample
	for name, c := range map[string]struct {
		change func(*modelCluster)
		want   LossKind
	}{
		"all were rewritten": {change: func(c *modelCluster) { c.fill("data/", 20_000) }},
		"a hundredth":        {change: func(c *modelCluster) { c.deleteIf(hasSuffix("77")) }},
		"a small prefix":     {change: func(c *modelCluster) { c.deleteIf(hasPrefix("apps/job/")) }},
		"a tenth":            {want: LossOfShare, change: func(c *modelCluster) { c.deleteIf(hasSuffix("7")) }},
		"a tenth, and as many were added": {want: LossOfShare, change: func(c *modelCluster) {
			c.fill("data/new", len(c.deleteIf(hasSuffix("7"))))
		}},
		"a top-level prefix": {want: LossOfPrefix, change: func(c *modelCluster) { c.deleteIf(hasPrefix("config/")) }},
		"a deeper prefix":    {want: LossOfPrefix, change: func(c *modelCluster) { c.deleteIf(hasPrefix("apps/shop/")) }},
		"a prefix that was filled again": {want: LossOfPrefix, change: func(c *modelCluster) {
			c.fill("apps/shop/", len(c.deleteIf(hasPrefix("apps/shop/"))))
		}},
		"a prefix but for one key": {want: LossOfPrefix, change: func(c *modelCluster) {
			c.deleteIf(func(key string) bool { return hasPrefix("apps/shop/")(key) && key != "apps/shop/3" })
		}},
		"a prefix among thousands": {want: LossOfPrefix, change: func(c *modelCluster) {
			c.deleteIf(hasPrefix("apps/shop/"))
			for i := range 2 * mostPrefixes {
				c.put(fmt.Sprintf("users/%d/name", i), "v")
			}
		}},
		"a namespace": {want: LossOfPrefix, change: func(c *modelCluster) {
			c.deleteIf(func(key string) bool { return hasPrefix("/registry/")(key) && strings.Contains(key, "/shop/") })
		}},
		"too much growth to tell": {want: LossUnknown, change: func(c *modelCluster) { c.fill("more/", 100_000) }},
	} {
		now := base.clone()
		c.change(now)
		loss, isLarge := old.findLoss(now.save(time.Time{}).Backup.sample)
		if isLarge != (c.want != "") || isLarge && loss.Kind != c.want {
			t.Errorf("%s: found %+v (large: %t), want %q", name, loss, isLarge, c.want)
		}
	}
}

func TestExpiredLeasesAreNoLoss(t *testing.T) {
	c := newModelCluster("ours", 10)
	c.fill("events/", 100)
	for name, k := range c.keys {
		if strings.HasPrefix(name, "events/") {
			k.Lease = 7
			c.keys[name] = k
		}
	}
	old := c.save(time.Time{}).Backup.sample
	c.deleteIf(hasPrefix("events/"))
	if loss, isLarge := old.findLoss(c.save(time.Time{}).Backup.sample); isLarge {
		t.Errorf("found %+v", loss)
	}
}

func TestIndexKeepsItsSample(t *testing.T) {
	b := newModelCluster("ours", 1000).save(time.Time{}).Backup
	index, err := b.index()
	testenv.Must(t, err)
	read, err := readIndex("name", bytes.NewReader(index))
	testenv.Must(t, err)
	if !reflect.DeepEqual(read.sample, b.sample) {
		t.Errorf("wrote %+v, and read %+v", b.sample, read.sample)
	}
}
