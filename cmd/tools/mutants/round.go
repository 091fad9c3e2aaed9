package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// cleanTimeout limits a test of the original code.
const cleanTimeout = 10 * time.Minute

// A passingTest is a top-level test that passes on the original code.
type passingTest struct {
	binary testBinary
	name   string
	took   time.Duration
}

func (t passingTest) String() string { return t.binary.dir + "." + t.name }

// A round tries mutants. It stores the result of each trial, so repeating it costs only what has not run yet.
type round struct {
	run      func(context.Context, trial) (result, error)
	reaching map[int][]passingTest // by the mutant's ID
}

// findBinary names the directory of results after the binary and its testdata, so results never outlive a change.
func findBinary(root, out string, pkg goPackage) (testBinary, error) {
	name := path.Base(pkg.ImportPath)
	binary := testBinary{root: root, dir: pkg.dir(), file: filepath.Join(out, "tests", name+".test")}
	sum := sha256.New()
	addFile := func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(file)
		sum.Write(data)
		return err
	}
	for _, input := range []string{binary.file, filepath.Join(root, binary.dir, "testdata")} {
		if err := filepath.WalkDir(input, addFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return binary, err
		}
	}
	binary.results = filepath.Join(out, "results", fmt.Sprintf("%s-%x", name, sum.Sum(nil)[:8]))
	return binary, os.Chmod(binary.file, 0o755) // for the tests' user, whatever the umask is
}

// addTests runs each test of a binary on the original code, and notes the mutants that it reaches.
func (r round) addTests(ctx context.Context, binary testBinary) error {
	list, err := r.runClean(ctx, binary, "list", "-test.list=^(Test|Fuzz|Example)")
	if err != nil {
		return err
	}
	for name := range strings.FieldsSeq(list.Output) {
		clean, err := r.runClean(ctx, binary, name, selectTest(name))
		if err != nil {
			return err
		}
		slices.Sort(clean.Reached)
		for _, id := range slices.Compact(clean.Reached) {
			r.reaching[id] = append(r.reaching[id], passingTest{binary: binary, name: name, took: clean.Took})
		}
	}
	return nil
}

func selectTest(name string) string { return "-test.run=^" + name + "$" }

// runClean stores no failure, so the next round tries again.
func (r round) runClean(ctx context.Context, binary testBinary, name, flag string) (result, error) {
	return remember(filepath.Join(binary.results, name+".json"), func() (result, error) {
		clean, err := r.run(ctx, trial{binary: binary, flag: flag, timeout: cleanTimeout})
		if err == nil && !clean.Passed {
			err = fmt.Errorf("%s: %s fails without a mutant:\n%s", binary.dir, flag, clean.Output)
		}
		return clean, err
	})
}

// findCatcher returns the name of the quickest test that catches a mutant, or "" if it survives.
func (r round) findCatcher(ctx context.Context, m mutant) (string, error) {
	tests := r.reaching[m.id]
	slices.SortStableFunc(tests, func(a, b passingTest) int { return cmp.Compare(a.took, b.took) })
	for _, test := range tests {
		caught, err := r.catches(ctx, test, m)
		if err != nil {
			return "", err
		}
		if caught {
			return test.String(), nil
		}
	}
	return "", nil
}

// catches reports whether a test fails with the mutant, then passes without it, and then fails with it again.
// A single failure or timeout may be due to a busy machine.
func (r round) catches(ctx context.Context, test passingTest, m mutant) (bool, error) {
	usual := test.took
	for attempt, id := range []int{m.id, 0, m.id} {
		t := trial{binary: test.binary, flag: selectTest(test.name), mutantID: id, timeout: 5*time.Second + 4*usual}
		file := filepath.Join(test.binary.results, fmt.Sprintf("%d-%s-%d.json", m.id, test.name, attempt))
		got, err := remember(file, func() (result, error) { return r.run(ctx, t) })
		isOriginal := id == 0
		if err != nil || got.Passed != isOriginal {
			return false, err
		}
		if isOriginal {
			usual = max(usual, got.Took)
		}
	}
	return true, nil
}
