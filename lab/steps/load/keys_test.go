package load_test

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// observed is what a load has left behind.
type observed struct {
	ops    []lab.Op
	report *lab.Report
	sizes  map[string]int // of the stored values, by key
}

func (o observed) count(is func(lab.Op) bool) (n int) {
	for _, op := range o.ops {
		if is(op) {
			n++
		}
	}
	return n
}

func hasOp(is func(lab.Op) bool) func(observed) bool {
	return func(o observed) bool { return o.count(is) > 0 }
}

func hasOnly(kind string) func(observed) bool {
	return func(o observed) bool {
		return o.count(func(op lab.Op) bool { return op.Client > 0 && op.Kind != kind }) == 0
	}
}

// observe runs the load of a drill file until a number of requests of its clients have returned.
func observe(t *testing.T, c *labtest.Lab, keys string, requests int, meanwhile func()) observed {
	t.Helper()
	text := "{apiVersion: etcdrill/v1, kind: Drill, name: d, title: D, steps: [{check: writes}], load: {" + keys + "}}"
	d, err := drill.Parse("d.yaml", []byte(text), engine.NewCatalog(), nil)
	if err != nil {
		t.Fatal(err)
	}
	r := newRecord(t)
	enough := make(chan struct{})
	r.history.Tell(func(op lab.Op) {
		if op.Client <= 0 {
			return
		}
		if requests--; requests == 0 {
			close(enough)
		}
	})
	l := start(t, c, *d.Load, r)
	if meanwhile != nil {
		until(t, "a first write", func() bool { return l.Acked() > 0 })
		meanwhile()
	}
	<-enough
	stop(t, l)
	ops, events := r.read(t)
	events[0].Run.Drill = d
	return observed{ops: ops, report: judge.Report(t.Context(), events, ops), sizes: takeSizes(t, c)}
}

// takeSizes deletes the keys of the load, and returns how large their values were.
func takeSizes(t *testing.T, c *labtest.Lab) map[string]int {
	t.Helper()
	client := labtest.Connect(t, c.Cluster, c.Nodes[0])
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	deleted, err := client.Delete(ctx, "load/", clientv3.WithPrefix(), clientv3.WithPrevKV())
	if err != nil {
		t.Fatal(err)
	}
	sizes := map[string]int{}
	for _, kv := range deleted.PrevKvs {
		sizes[strings.Split(string(kv.Key), "/")[2]] = len(kv.Value)
	}
	return sizes
}

// hasSizes holds if the clients have stored values of a size, and all other values are small.
func hasSizes(size int) func(observed) bool {
	return func(o observed) bool {
		found := false
		for key, n := range o.sizes {
			if key[0] != 'k' && n > 64 {
				return false
			}
			found = found || n == size
		}
		return found
	}
}

// isPaced holds if the first client has never been ahead of one request in each interval.
func isPaced(interval time.Duration) func(observed) bool {
	return func(o observed) bool {
		own := slices.DeleteFunc(slices.Clone(o.ops), func(op lab.Op) bool { return op.Client != 1 })
		return own[len(own)-1].Call >= int64(len(own)-1)*int64(interval)
	}
}

//test:needs labs
func TestEachKeyOfLoadHasItsEffect(t *testing.T) {
	c := up(t, 1, nil)
	// A second name for the member shows where requests go, and no election can disturb the test.
	c.Nodes = append(c.Nodes, &lab.Node{Name: "m2", Etcd: c.Nodes[0].Etcd})
	c.Spec.Members = 2
	never := func(is func(lab.Op) bool) func(observed) bool {
		return func(o observed) bool { return o.count(is) == 0 }
	}
	cases := map[string]struct {
		keys   string
		effect func(observed) bool
		// timed says that a busy machine may have the effect without the key.
		timed bool
	}{
		"clients":  {keys: "clients: 1", effect: never(func(op lab.Op) bool { return op.Client > 1 })},
		"rate":     {keys: "clients: 1, rate: 100/s", effect: isPaced(10 * time.Millisecond), timed: true},
		"keys":     {keys: "keys: 1", effect: never(func(op lab.Op) bool { return op.Client > 0 && !strings.HasSuffix(op.Key, "/k0") })},
		"size":     {keys: "size: 8KiB", effect: hasSizes(8 << 10)},
		"reads":    {keys: "reads: 1, deletes: 0, txns: 0", effect: hasOnly(lab.OpGet)},
		"deletes":  {keys: "reads: 0, deletes: 1, txns: 0", effect: hasOnly(lab.OpDelete)},
		"txns":     {keys: "reads: 0, deletes: 0, txns: 1", effect: hasOnly(lab.OpTxn)},
		"watch":    {keys: "watch: false", effect: never(func(op lab.Op) bool { return op.Kind == lab.OpEvent })},
		"probe":    {keys: "probe: 0s", effect: never(func(op lab.Op) bool { return op.Client == lab.ClientWriteProbe })},
		"through":  {keys: "through: m2", effect: never(func(op lab.Op) bool { return op.Kind == lab.OpPut && op.Member != "m2" })},
		"min-rate": {keys: "min-rate: 900000/s", effect: func(o observed) bool { return o.report.TooSlow != "" }},
	}
	elsewhere := map[string]string{
		"timeout":   "TestProbesOutwaitTheClientsUnlessTimeoutIsWritten",
		"backoff":   "TestRefusedClientsBackOffAndAreAnError",
		"api":       "TestKubernetesAndEtcd",
		"keepalive": "TestBalancedClientsLeaveAHungMemberOnlyWithKeepalive",
		"warmup":    "TestWarmupComesBeforeTheFirstStep, in package engine",
	}
	usual := observe(t, c, "", 300, nil)
	for field := range reflect.TypeFor[lab.LoadSpec]().Fields() {
		key := field.Tag.Get("yaml")
		test, ok := cases[key]
		switch {
		case key == "-" || elsewhere[key] != "":
		case !ok:
			t.Errorf("no test observes the effect of %q", key)
		case !test.effect(observe(t, c, test.keys, 30, nil)):
			t.Errorf("%s has no effect", test.keys)
		case !test.timed && test.effect(usual):
			t.Errorf("the effect of %s is also seen without it", test.keys)
		}
	}
}

//test:needs labs
func TestProbesOutwaitTheClientsUnlessTimeoutIsWritten(t *testing.T) {
	c := up(t, 1, nil)
	pause := func() {
		signal(t, c.Nodes[0], "STOP")
		time.Sleep(1500 * time.Millisecond)
		signal(t, c.Nodes[0], "CONT")
	}
	gaveUp := hasOp(func(op lab.Op) bool { return op.Client == lab.ClientWriteProbe && op.Error == "no answer within 1s" })
	if o := observe(t, c, "rate: 20/s", 1, pause); gaveUp(o) || o.report.Latency["write"].Max < 1 {
		t.Errorf("the probes were not sent in time, or did not wait for the paused member: %+v", o.report.Latency)
	}
	if !gaveUp(observe(t, c, "rate: 20/s, timeout: 1s", 1, pause)) {
		t.Error("no probe gave up in time")
	}
}

//test:needs labs
func TestRefusedClientsBackOffAndAreAnError(t *testing.T) {
	c := up(t, 1, map[string]string{"max-request-bytes": "1024"})
	o := observe(t, c, "clients: 1, size: 2KiB, reads: 0, deletes: 0, txns: 0, backoff: 100ms, timeout: 1m", 4, nil)
	if !isPaced(100 * time.Millisecond)(o) {
		t.Error("the client did not back off")
	}
	if o.report.Verdict != lab.Error || !strings.Contains(o.report.Reason, "request is too large") {
		t.Errorf("%s: %s; want an error with etcd's reason", o.report.Verdict, o.report.Reason)
	}
}

//test:needs labs
func TestValuesUpToTheLimitOfEtcdWork(t *testing.T) {
	o := observe(t, up(t, 1, nil), "clients: 1, keys: 8, size: 1535KiB, reads: 0, deletes: 0, txns: 0.5, timeout: 1m", 24, nil)
	if o.report.Verdict != lab.Pass || !hasSizes(1535<<10)(o) {
		t.Errorf("%s: %s; sizes %v", o.report.Verdict, o.report.Reason, o.sizes)
	}
	swaps := o.count(func(op lab.Op) bool { return op.Swapped && op.Prev != "" })
	failed := o.count(func(op lab.Op) bool { return op.Client > 0 && op.Outcome != lab.OK })
	if swaps == 0 || failed > 0 {
		t.Errorf("%d values were swapped, and %d requests failed", swaps, failed)
	}
}
