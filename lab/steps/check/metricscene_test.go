package check_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
)

// metricsHost is a host whose member only serves metrics.
type metricsHost struct {
	cannedHost
	page atomic.Value
}

func (*metricsHost) Name() string { return "host" }

func (h *metricsHost) ServeHTTP(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, h.page.Load()) }

func (h *metricsHost) show(errors, quickSyncs, slowSyncs int) {
	h.page.Store(fmt.Sprintf(`size_bytes 2048
# TYPE errors_total counter
errors_total{kind="a"} %d
# TYPE sync_seconds histogram
sync_seconds_bucket{le="0.01"} %d
sync_seconds_bucket{le="0.1"} %[2]d
sync_seconds_bucket{le="+Inf"} %d
sync_seconds_count %[3]d
`, errors, quickSyncs, quickSyncs+slowSyncs))
}

// recordFakeMetrics lets m1 count 2 errors during "calm", and restart and count 3 more during "slow". Nothing happens on m2.
func recordFakeMetrics(t *testing.T, s *stage) {
	const slower = 20 // No scrape times out on a busy machine.
	recorded := &lab.Cluster{Spec: lab.Spec{Members: 2, Slower: slower}}
	m1 := &metricsHost{}
	for i, host := range []*metricsHost{m1, {}} {
		host.show(100, 0, 0)
		server := httptest.NewServer(host)
		t.Cleanup(server.Close)
		recorded.Nodes = append(recorded.Nodes, &lab.Node{Name: fmt.Sprint("m", i+1), Host: host, Etcd: lab.Etcd{HealthURL: server.URL}})
	}
	ctx := t.Context()
	recorder := metrics.StartRecorder(ctx, recorded, []metrics.Query{
		{Name: "errors_total"},
		{Name: "sync_seconds", During: "calm"},
		{Name: "sync_seconds", During: "slow", IsQuantile: true},
	}, time.Now(), io.Discard)
	s.Env = &lab.Env{Cluster: &lab.Cluster{Nodes: recorded.Nodes}, Held: &lab.Held{}}
	s.Held.Put(metrics.HeldName, recorder)
	t.Cleanup(s.Held.Close)

	recorder.Begin(ctx, metrics.AllSteps)
	recorder.Begin(ctx, "calm")
	m1.show(102, 90, 0)
	recorder.End(ctx, "calm")
	recorder.Begin(ctx, "slow")
	m1.show(3, 50, 0) // These quick syncs come before the fault has its effect.
	recorder.Begin(ctx, metrics.NameActivePart("slow"))
	m1.show(3, 50, 10)
}

func newMetricScene() scene {
	const errors, syncs = "metric member=m1 name=errors_total", "metric member=m1 name=sync_seconds below=50ms"
	return scene{name: "metrics", setUp: recordFakeMetrics, pairs: []pair{
		{step: "metric member=m1 is=3", key: "name", holds: `errors_total{kind="a"}`, fails: "size_bytes", says: "got 2KiB on m1"},
		{step: "metric name=errors_total is=3", key: "member", holds: "m1", fails: "m1,m2", says: "got 100 on m2"},
		{step: "metric member=m1 name=size_bytes", key: "below", holds: "3KiB", fails: "2KiB", says: "less than 2KiB"},
		{step: errors, key: "above", holds: "0", fails: "3", says: "more than 3"},
		{step: errors, key: "is", holds: "3", fails: "0", says: "exactly 0"},
		{step: errors + " is=5", key: "increase", holds: "true", fails: "false", says: "got 3 on m1"},
		{step: errors + " is=2 increase=true", key: "during", holds: "calm", fails: "slow", says: "got 3 on m1"},
		{step: syncs, key: "quantile", holds: "0.5", fails: "p99", says: "over 100ms"},
		{step: syncs + " quantile=p50", key: "during", holds: "calm", fails: "slow", says: "p50 of sync_seconds during slow"},
	}}
}

func TestAMetricThatWasNotMeasuredNeverHolds(t *testing.T) {
	s := &stage{bench: &bench{Lab: &labtest.Lab{}}}
	recordFakeMetrics(t, s)
	for arguments, want := range map[string]string{
		"member=m1 name=erors_total":            `error: no member has the metric erors_total (did you mean "errors_total"?)`,
		"member=m1 name=errors_total{job=etcd}": "error: no member has a series with the labels",
		"member=m1 name=grpc_server_handling_seconds": "error: no member has the metric grpc_server_handling_seconds: " +
			"etcd exports it only with `metrics: extensive`",
		"member=m1 name=sync_seconds":               "error: sync_seconds is a histogram",
		"member=m1 name=size_bytes quantile=0.5":    "error: size_bytes is not a histogram",
		"member=m2 name=sync_seconds quantile=0.5":  "inconclusive: m2 has no observation",
		"member=m1 name=sync_seconds quantile=0.99": "inconclusive: p99 of sync_seconds is over 100ms on m1",
	} {
		err := s.call(t, "metric below=9999 "+arguments)
		if got := fmt.Sprintf("%s: %v", lab.VerdictOf(err), err); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", arguments, got, want)
		}
	}
}

func TestAMetricCheckThatCannotWorkIsInvalid(t *testing.T) {
	for arguments, says := range map[string]string{
		"":                                   "expected above, below or is",
		"below: 5ms":                         "expected a number",
		"above: 2, below: 1":                 "can't hold",
		"is: 1, below: 2":                    "alone",
		"is: 1, quantile: 99":                "such as 0.99",
		"is: 1, quantile: 1, increase: true": "not both",
		"is: 1, during: x":                   "needs increase or quantile",
		"is: 1, during: x, increase: true":   "no earlier fault or step",
	} {
		if _, err := parseStep("check: metric, name: errors_total, " + arguments); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: got %v, want %q", arguments, err, says)
		}
	}
}

// recordOneMember records the increase of a metric during "step", on a member whose metrics come from a handler.
func recordOneMember(t *testing.T, name string, handler http.Handler) (*stage, *metrics.Recorder) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	node := &lab.Node{Name: "m1", Host: &metricsHost{}, Etcd: lab.Etcd{HealthURL: server.URL}}
	const slower = 100 // No scrape times out, and the recorder's own ones are rare.
	cluster := &lab.Cluster{Spec: lab.Spec{Members: 1, Slower: slower}, Nodes: []*lab.Node{node}}
	query := metrics.Query{Name: name, During: "step", IsAboutChanges: true}
	recorder := metrics.StartRecorder(t.Context(), cluster, []metrics.Query{query}, time.Now(), io.Discard)
	s := &stage{bench: &bench{Lab: &labtest.Lab{}}}
	s.Env = &lab.Env{Cluster: cluster, Held: &lab.Held{}}
	s.Held.Put(metrics.HeldName, recorder)
	t.Cleanup(s.Held.Close)
	return s, recorder
}

func TestAnIncreaseIncludesWhatWasCountedRightBeforeARestart(t *testing.T) {
	for _, name := range []string{"etcd_disk_wal_write_bytes_total", "etcd_debugging_mvcc_total_put_size_in_bytes"} {
		host := &metricsHost{}
		show := func(value int) { host.page.Store(fmt.Sprintf("# TYPE %s gauge\n%[1]s %d\n", name, value)) }
		show(100)
		s, recorder := recordOneMember(t, name, host)
		recorder.Begin(t.Context(), "step")
		show(5100)
		recorder.CatchUp(t.Context())
		show(20)
		must(t, s.call(t, "metric member=m1 increase=true during=step is=5020 name="+name))
	}
}

func TestAnIncreaseNeedsAScrapeAtBothEndsOfItsPeriod(t *testing.T) {
	for _, failsAtBegin := range []bool{true, false} {
		var isBroken atomic.Bool
		s, recorder := recordOneMember(t, "errors_total", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if isBroken.Load() {
				w.WriteHeader(http.StatusInternalServerError)
			}
			fmt.Fprint(w, "# TYPE errors_total counter\nerrors_total 1\n")
		}))
		recorder.CatchUp(t.Context())
		isBroken.Store(failsAtBegin)
		recorder.Begin(t.Context(), "step")
		isBroken.Store(!failsAtBegin)
		recorder.End(t.Context(), "step")
		isBroken.Store(false)
		if err := s.call(t, "metric member=m1 name=errors_total increase=true during=step is=0"); lab.VerdictOf(err) != lab.Inconclusive {
			t.Errorf("a scrape fails at the beginning: %t: got %v", failsAtBegin, err)
		}
	}
}
