package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/cmd/internal/outcome"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// raceTries is how often a drill runs at most whose damage depends on a race in etcd. `make verify` chooses no such drill.
const raceTries = 6

// settle runs a drill, and fails the test unless check accepts the report. Only a missed race gets another run.
func settle(t testing.TB, check func(*lab.Report) error, run func(seed uint64) *lab.Report) (r *lab.Report, ok bool) {
	t.Helper()
	var err error
	for range raceTries {
		r = run(testenv.Seed())
		err = check(r)
		if !errors.Is(err, outcome.ErrRaceMissed) {
			break
		}
	}
	if err != nil {
		t.Errorf("%s on %s, seed %d: %v", r.Drill, r.Driver, testenv.Seed(), err)
	}
	return r, err == nil
}

// settle is that for `etcdrill run` with some arguments.
func (b *backend) settle(t *testing.T, check func(*lab.Report) error, args ...string) (*lab.Report, bool) {
	t.Helper()
	return settle(t, check, func(seed uint64) *lab.Report {
		var said bytes.Buffer
		cmd := b.command(append([]string{"run", "-o", "json", "--seed", fmt.Sprint(seed)}, args...)...)
		cmd.Stderr = &said
		out, err := cmd.Output()
		var reports []*lab.Report
		if jerr := json.Unmarshal(out, &reports); jerr != nil || len(reports) != 1 || strings.Contains(said.String(), "DATA RACE") {
			t.Fatalf("%v, %v\n%s", err, jerr, said.String())
		}
		return reports[0]
	})
}

// judgeOrSkip is for drills that a machine may be unable to run.
func judgeOrSkip(r *lab.Report) error {
	if r.Verdict == lab.Skipped {
		return nil
	}
	return outcome.Check(r)
}

// spy notes whether settle fails a test.
type spy struct {
	testing.TB
	failed bool
}

func (s *spy) Errorf(string, ...any) { s.failed = true }

func TestOnlyAMissedRaceRunsAgain(t *testing.T) {
	late, missed := context.DeadlineExceeded, outcome.ErrRaceMissed
	for _, runs := range [][]error{{nil}, {late}, {missed, missed, nil}, {missed, late}, slices.Repeat([]error{missed}, raceTries)} {
		s, n := &spy{TB: t}, 0
		_, ok := settle(s, func(*lab.Report) error { return runs[n-1] }, func(uint64) *lab.Report {
			n++
			return &lab.Report{}
		})
		if want := runs[len(runs)-1] == nil; ok != want || s.failed == want || n != len(runs) {
			t.Errorf("%v: ok %v after %d runs, and the test has failed: %v", runs, ok, n, s.failed)
		}
	}
}
