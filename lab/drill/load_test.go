package drill_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

const headWithStep = head + "steps: [{ask: Why}]\n"

func TestLoadThatCannotWorkIsRefusedBeforeTheRun(t *testing.T) {
	for _, c := range []struct{ text, bad, good, says string }{
		{text: "load: {through: X}", bad: "leader", good: "all", says: "expected member names"},
		{text: "load: {through: X, keepalive: 10s}", bad: "m1", good: "balanced", says: "Add `through: balanced`"},
		{text: "load: {through: balanced, keepalive: X}", bad: "9s", good: "10s", says: "at most every 10s"},
		{text: "load: {through: balanced, keepalive: X}", bad: "-1s", good: "0s", says: "keepalive"},
		{text: "load: {through: X, api: true}\ncluster: {kubernetes: {control-planes: 1}}",
			bad: "balanced", good: "m1", says: "not possible with `api`"},
		{text: "load: {reads: X, deletes: 0, txns: 0}\nexpect: [throughput > 5/s]", bad: "1", good: "0.9", says: "the clients only read"},
		{text: "load: {watch: X}\nexpect: [watch-delay.p99 < 1s]", bad: "false", good: "true", says: "Remove `watch: false`"},
		{text: "load: {}\nexpect: [X < 1s]", bad: "etcd-outage", good: "outage", says: "needs `api: true`"},
		{text: "load: {}\nexpect: [throughput > X]", bad: "fast", good: "500/s", says: "a rate such as 200/s"},
		{text: "load: {}\nexpect: [latency.p99 < X]", bad: "2x befor", good: "2x before", says: "no step injects a fault named"},
		{text: "load: {}\nexpect: [latency.p99 < X]", bad: "2x", good: "2 × before", says: "such as 2x before"},
		{text: "load: {}\nexpect: [latency.p99 < X]", bad: "0x before", good: "0.5X before", says: "a factor above 0"},
		{text: "load: {}\nexpect: [latency.p99 X 2x before]", bad: "==", good: "<=", says: "never measure exactly the same"},
		{text: "load: {}\nexpect: [X < 2x before]", bad: "failed.before", good: "failed", says: "with itself"},
		{text: "load: {}\nexpect: [X < 2x before]", bad: "acked", good: "elections", says: "only measured for the whole run"},
		{text: "load: {size: X}", bad: "2MiB", good: "1MiB", says: "max-request-bytes"},
		{text: "load: {size: 2MiB}\ncluster: {flags: {max-request-bytes: X}}", bad: "2000000", good: "3000000", says: "etcd refuses"},
		{text: "load: {probe: X}\nexpect: [outage < 1s]", bad: "0s", good: "1s", says: "Remove `probe: 0`"},
		{text: "load: {probe: 0s, reads: X}\nexpect: [read-latency.max < 1s]", bad: "0", good: "0.1", says: "Remove `probe: 0`"},
		{text: "load: {watch: X}\nexpect: [watch]", bad: "false", good: "true", says: "Remove `watch: false`"},
		{text: "load: {}\nexpect: [latency.X < 1s]", bad: "mean", good: "p99", says: "latency.p50"},
	} {
		if _, err := parse(t, headWithStep+strings.Replace(c.text, "X", c.good, 1), nil); err != nil {
			t.Errorf("%s with %s: %v", c.text, c.good, err)
		}
		_, err := parse(t, headWithStep+strings.Replace(c.text, "X", c.bad, 1), nil)
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s with %s: %v, want %q", c.text, c.bad, err, c.says)
		}
	}
}

func TestLoadRemembersWhatWasWritten(t *testing.T) {
	for text, want := range map[string]lab.LoadSpec{
		"load: {}":                                      {EtcdTimeoutFor: lab.OnlyProbes},
		"load: {timeout: 1s, min-rate: 0/s}":            {NoMinRate: true},
		"load: {size: 8KiB}\nexpect: [failed < 1%]":     {EtcdTimeoutFor: lab.ProbesAndClients},
		"load: {size: 8KiB}\nexpect: [outage < 1s]":     {EtcdTimeoutFor: lab.OnlyProbes},
		"load: {}\nexpect: [failed < 1%]":               {EtcdTimeoutFor: lab.OnlyProbes},
		"load: {probe: 0s}\nexpect: [latency.max < 1s]": {EtcdTimeoutFor: lab.ProbesAndClients},
	} {
		d, err := parse(t, headWithStep+text, nil)
		if err != nil {
			t.Fatal(err)
		}
		if d.Load.EtcdTimeoutFor != want.EtcdTimeoutFor || d.Load.NoMinRate != want.NoMinRate {
			t.Errorf("%s: %+v", text, d.Load)
		}
	}
}

func TestSiteNamedBalancedStillMeansItsMembers(t *testing.T) {
	d, err := parse(t, headWithStep+"cluster: {sites: {balanced: [m1, m2], west: [m3]}}\nload: {through: balanced}", nil)
	if err != nil {
		t.Fatal(err)
	}
	if d.Load.IsBalanced() || !slices.Equal(d.Load.Through.Names, []string{"m1", "m2"}) {
		t.Errorf("through %s, want the site's members", d.Load.Through)
	}
}
