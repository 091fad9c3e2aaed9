package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const sampleCode = `package votes

const most = 3 * 3

func HasQuorum(up, all int) bool { return up > all/2 }

func Sum(to int) (sum int) {
	for i := 0; i <= to && (i >= 0); i++ {
		sum += []int{0, 1, 2}[i]
	}
	return sum
}

func Untested(name string, ok bool) string {
	if ok {
		return name + "!"
	}
	return name
}
`

const sampleTests = `package votes

import "testing"

func TestHalfIsNoQuorum(t *testing.T) {
	if HasQuorum(2, 4) || !HasQuorum(3, 4) {
		t.Fail()
	}
}

func TestSumChecksNothing(t *testing.T) { Sum(2) }
`

func TestOnlyATestThatChecksTheResultCatchesAMutant(t *testing.T) {
	var report bytes.Buffer
	o := options{root: t.TempDir(), out: t.TempDir(), patterns: []string{"."}, size: 100, report: &report, progress: io.Discard}
	for name, text := range map[string]string{"go.mod": "module votes\ngo 1.27\n", "a.go": sampleCode, "a_test.go": sampleTests} {
		if err := writeFile(filepath.Join(o.root, name), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	launches := 0
	o.launch = func(ctx context.Context, binary testBinary) *exec.Cmd { // This code needs no sandbox.
		launches++
		return exec.CommandContext(ctx, binary.file)
	}

	if err := o.run(t.Context()); !errors.Is(err, errTooFewCaught) {
		t.Fatalf("got %v\n%s", err, &report)
	}
	for _, want := range []string{
		"a.go:8:16: `i <= to` has < for <= (survived)",
		"`i++` has -- for ++ (survived)",
		"`ok` is always false (not reached)",
		"caught 4 of 13 mutants",
	} {
		if !strings.Contains(report.String(), want) {
			t.Errorf("want %q in\n%s", want, &report)
		}
	}

	launches = 0
	if err := o.run(t.Context()); !errors.Is(err, errTooFewCaught) || launches > 0 {
		t.Errorf("the second round has started %d tests: %v", launches, err)
	}
}

func TestAFailureOnABusyMachineIsNoCatch(t *testing.T) {
	for results, isCaught := range map[string]bool{"pass": false, "fail fail": false, "fail pass pass": false, "fail pass fail": true} {
		left := strings.Fields(results)
		var ids []int
		r := round{run: func(_ context.Context, t trial) (result, error) {
			ids = append(ids, t.mutantID)
			return result{Passed: left[len(ids)-1] == "pass"}, nil
		}}
		caught, err := r.catches(t.Context(), passingTest{binary: testBinary{results: t.TempDir()}}, mutant{id: 7})
		if err != nil || caught != isCaught || !slices.Equal(ids, []int{7, 0, 7}[:len(left)]) {
			t.Errorf("%s: caught: %t, after the mutants %v: %v", results, caught, ids, err)
		}
	}
}

func TestAnInterruptedOrFailingRunIsNotStored(t *testing.T) {
	binary := testBinary{results: t.TempDir()}
	failing := launcher(func(ctx context.Context, _ testBinary) *exec.Cmd { return exec.CommandContext(ctx, "false") })
	r := round{run: failing.run}
	if err := r.addTests(t.Context(), binary); !strings.Contains(fmt.Sprint(err), "fails without a mutant") {
		t.Errorf("with failing tests: %v", err)
	}
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := r.catches(interrupted, passingTest{binary: binary}, mutant{id: 1}); !errors.Is(err, context.Canceled) {
		t.Errorf("after an interrupt: %v", err)
	}
	if stored, err := os.ReadDir(binary.results); err != nil || len(stored) > 0 {
		t.Errorf("stored %v: %v", stored, err)
	}
}

func TestEveryMutantHasTheSameChance(t *testing.T) {
	all := []mutant{{id: 0}, {id: 1}, {id: 2}, {id: 3}}
	drawn := make([]int, len(all))
	for seed := range uint64(4000) {
		sample := drawSample(all, seed, 2)
		if sample[0].id == sample[1].id || sample[0].id != drawSample(all, seed, 1)[0].id {
			t.Fatalf("seed %d draws a mutant twice, or another one next time", seed)
		}
		drawn[sample[0].id]++
	}
	if slices.Min(drawn) < 900 || slices.Max(drawn) > 1100 {
		t.Errorf("drawn first: %v times", drawn)
	}
}
