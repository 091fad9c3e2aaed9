package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"github.com/etcdrill/etcdrill/cmd/internal/triage"
	"github.com/etcdrill/etcdrill/lab"
)

// chooseSeed returns the seed in ETCDRILL_SEED, which CI keeps when it reruns a test, or a random one.
func chooseSeed() uint64 {
	if n, err := strconv.ParseUint(os.Getenv(triage.SeedVariable), 10, 64); err == nil {
		return n
	}
	return rand.Uint64N(1 << 32)
}

// settle runs a drill until it ends as judge wants it, and fails the test if it doesn't. All runs have the
// same seed. A missed time limit gets one more run, and damage that depends on a race five. Nothing else gets any.
func settle(t testing.TB, judge func(*lab.Report) triage.Outcome, run func(seed uint64) *lab.Report) (r *lab.Report, ok bool) {
	t.Helper()
	left := map[triage.Kind]int{triage.Late: 1, triage.Unlucky: 5}
	for seed := chooseSeed(); ; {
		r = run(seed)
		o := judge(r)
		if o.Kind == triage.Good {
			return r, true
		}
		o.Why = fmt.Sprintf("%s on %s, seed %d: %s", r.Drill, r.Driver, seed, o.Why)
		if left[o.Kind] == 0 {
			t.Error(o)
			return r, false
		}
		left[o.Kind]--
		t.Attr(triage.RepeatAttribute, unfolded(o.String()))
	}
}

// settle is that for `etcdrill run` with some arguments.
func (b *backend) settle(t *testing.T, judge func(*lab.Report) triage.Outcome, args ...string) (*lab.Report, bool) {
	t.Helper()
	return settle(t, judge, func(seed uint64) *lab.Report {
		var said bytes.Buffer
		cmd := b.command(append([]string{"run", "-o", "json", "--seed", fmt.Sprint(seed)}, args...)...)
		cmd.Stderr = &said
		out, err := cmd.Output()
		var reports []*lab.Report
		if jerr := json.Unmarshal(out, &reports); jerr != nil || len(reports) != 1 || triage.FindCrash(said.String()) != "" {
			t.Fatalf("%v, %v\n%s", err, jerr, said.String())
		}
		return reports[0]
	})
}

// judgeOrSkip is for drills that a machine may be unable to run.
func judgeOrSkip(r *lab.Report) triage.Outcome {
	if r.Verdict == lab.Skipped {
		return triage.Outcome{}
	}
	return triage.JudgeRun(r)
}

// spy counts what settle tells a test.
type spy struct {
	testing.TB
	errors, repeats int
}

func (s *spy) Error(...any)        { s.errors++ }
func (s *spy) Attr(string, string) { s.repeats++ }

func TestSettle(t *testing.T) {
	const good, late, unlucky, wrong = triage.Good, triage.Late, triage.Unlucky, triage.Wrong
	for _, c := range []struct {
		runs []triage.Kind
		ok   bool
	}{
		{[]triage.Kind{good}, true},
		{[]triage.Kind{wrong}, false},
		{[]triage.Kind{late, good}, true},
		{[]triage.Kind{late, wrong}, false},
		{[]triage.Kind{late, late}, false},
		{[]triage.Kind{unlucky, late, unlucky, good}, true},
		{[]triage.Kind{unlucky, unlucky, unlucky, unlucky, unlucky, unlucky}, false},
	} {
		s, seeds, n := &spy{TB: t}, map[uint64]bool{}, 0
		_, ok := settle(s, func(*lab.Report) triage.Outcome { return triage.Outcome{Kind: c.runs[n-1]} }, func(seed uint64) *lab.Report {
			seeds[seed] = true
			n++
			return &lab.Report{}
		})
		if ok != c.ok || (s.errors == 0) != c.ok || n != len(c.runs) || s.repeats != n-1 || len(seeds) != 1 {
			t.Errorf("%v: ok %v after %d runs with %d seeds, %d errors, %d repeats", c.runs, ok, n, len(seeds), s.errors, s.repeats)
		}
	}
}
