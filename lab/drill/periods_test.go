package drill_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab/drill"
)

func TestAnyPercentileAndNameAreReadBack(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		percent := float64(1+r.IntN(10000)) / 100
		name := []string{"", "a", "2nd", "to-3.6", "p50", "max"}[r.IntN(6)]
		text := strings.TrimSuffix(fmt.Sprintf("latency.%c%g.%s", "pP"[r.IntN(2)], percent, name), ".")
		e, err := drill.ParseExpect(text + "<2 ms")
		if err != nil || math.Abs(100*e.Quantile()-percent) > 1e-9 || e.Period() != name {
			t.Fatalf("%s: quantile %g of %q, %v", text, e.Quantile(), e.Period(), err)
		}
	}
}

func TestSharesAndSizesAreReadAsPeopleWriteThem(t *testing.T) {
	for text, want := range map[string]float64{
		"failed < 1%": 0.01, "failed.x<0.5 %": 0.005, "failed == 0": 0, "failed < 0.01": 0.01,
		"memory < 2GiB": 2 << 30, "memory < 2Gi": 2 << 30, "memory.x ≤ 500 mb": 5e8,
	} {
		if e, err := drill.ParseExpect(text); err != nil || e.Value != want {
			t.Errorf("%s: got %g, %v", text, e.Value, err)
		}
	}
	for _, text := range []string{"failed < 1", "failed < 101%", "failed < NaN%", "memory < 2s", "latency.p999 < 1s", "latency.x.p99 < 1s"} {
		if _, err := drill.ParseExpect(text); err == nil {
			t.Errorf("%s was accepted", text)
		}
	}
}

func TestANameBelongsToOneStep(t *testing.T) {
	for steps, says := range map[string]string{
		"{parallel: [{check: look}], as: x}":            "",
		"{break: hurt}, {heal: hurt, as: x}":            "",
		"{check: look, as: y}":                          "or has `as: x`",
		"{check: look, as: x}, {check: look, as: x}":    "already the name",
		"{check: look, as: x}, {break: hurt, as: x}":    "already the name",
		"{check: look, as: x}, {heal: x}":               "no earlier step injects",
		"{check: look, as: x}, {check: look, as: 9 am}": "begins with a letter",
	} {
		_, err := parse(t, head+"load: {}\nexpect: [latency.p99.x < 1s, failed.before == 0]\nsteps: ["+steps+"]\n", nil)
		if (err == nil) != (says == "") || !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("%s: got %v, want %q", steps, err, says)
		}
	}
}

func TestALimitRelativeToBeforeGetsEnoughWarmUp(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"load: {}\nexpect: [latency.p99 < 1s]":                  500 * time.Millisecond,
		"load: {}\nexpect: [throughput > 0.5x before]":          2 * time.Second,
		"load: {}\nexpect: [latency.p99.9 < 2x before]":         20 * time.Second,
		"load: {warmup: 1s}\nexpect: [latency.p99 < 2x before]": time.Second,
	} {
		d, err := parse(t, headWithStep+text, nil)
		if err != nil {
			t.Fatal(err)
		}
		if d.Load.Warmup != want {
			t.Errorf("%s: %s, want %s", text, d.Load.Warmup, want)
		}
	}
}
