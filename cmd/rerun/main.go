// Command rerun runs tests, and runs again those that only missed a time limit.
//
//	rerun 'PACKAGES' gotestsum [FLAG...] -- [FLAG OF go test...]
//
// A test runs again alone, with the same seed, twice at most. If anything else has failed, nothing
// runs again. Package triage tells the two apart. The lines that begin with RERUN say what was
// repeated and why, and the last of them how often. The Makefile uses it when RERUN=1, as in CI.
package main

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/cmd/internal/triage"
	"github.com/etcdrill/etcdrill/lab"
)

const (
	maxReruns = 2  // of one test
	maxLate   = 10 // more late tests than this are no bad luck
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: rerun 'PACKAGES' gotestsum [FLAG...] -- [FLAG OF go test...]")
		os.Exit(2)
	}
	r := &runner{command: os.Args[2:], seed: os.Getenv(triage.SeedVariable), out: os.Stdout, sources: sources{root: "."}}
	if r.seed == "" {
		r.seed = fmt.Sprint(rand.Uint32())
	}
	if err := r.run(strings.Fields(os.Args[1])); err != nil {
		fmt.Fprintf(os.Stderr, "rerun: %s (%s=%s)\n", err, triage.SeedVariable, r.seed)
		os.Exit(1)
	}
}

type runner struct {
	command []string
	seed    string
	out     io.Writer
	sources sources
	reruns  int // of tests, and of drills within tests
}

func (r *runner) run(packages []string) error {
	defer func() {
		if r.reruns > 0 {
			fmt.Fprintf(r.out, "RERUN total: %s, %s=%s\n", lab.Counted(r.reruns, "rerun"), triage.SeedVariable, r.seed)
		}
	}()
	_, late, err := r.test(packages)
	for round := 1; err == nil && len(late) > 0; round++ {
		switch {
		case round > maxReruns:
			return fmt.Errorf("%s failed %d times in a row", late[0].id, round)
		case len(late) > maxLate:
			return fmt.Errorf("%d tests missed a time limit, and at most %d run again", len(late), maxLate)
		}
		late, err = r.repeat(late)
	}
	return err
}

// repeat runs each test alone, and returns those that are late again.
func (r *runner) repeat(tests []failure) (late []failure, err error) {
	for _, f := range tests {
		r.announce(f.id, f.outcome.String())
		res, again, err := r.test([]string{f.id.pkg}, "-run", matchOnly(f.id.name))
		if err != nil {
			return nil, err
		}
		if t := res.tests[f.id]; len(again) == 0 && (t == nil || t.action != "pass") {
			return nil, fmt.Errorf("%s did not run again", f.id)
		}
		late = append(late, again...)
	}
	return late, nil
}

func (r *runner) announce(id testID, why string) {
	r.reruns++
	fmt.Fprintf(r.out, "RERUN %s: %s\n", id, firstLine(why))
}

// test runs the command once, and returns the tests that may run again. Any other failure is an error.
func (r *runner) test(packages []string, flags ...string) (_ *results, late []failure, err error) {
	events, err := os.CreateTemp("", "rerun-*.json")
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, events.Close(), os.Remove(events.Name())) }()
	// go test gives everything after a flag that it doesn't know to the tests, so packages come first.
	at := slices.Index(r.command, "--") + 1
	if at == 0 {
		return nil, nil, errors.New("the command has no -- before the flags of go test")
	}
	cmd := exec.Command(r.command[0], slices.Concat(r.command[1:at], packages, []string{"-fullpath"}, r.command[at:], flags)...)
	cmd.Env = append(os.Environ(), "GOTESTSUM_JSONFILE="+events.Name(), triage.SeedVariable+"="+r.seed)
	cmd.Stdout, cmd.Stderr = r.out, os.Stderr
	ended := cmd.Run()
	res, err := readResults(events)
	if err != nil {
		return nil, nil, errors.Join(ended, err)
	}
	for _, again := range res.repeats {
		r.announce(again.id, again.why)
	}
	var wrong []error
	for _, f := range res.listFailures(r.sources) {
		if f.outcome.Kind.MayRepeat() {
			late = append(late, f)
		} else {
			wrong = append(wrong, fmt.Errorf("%s is not run again: %s", f.id, firstLine(f.outcome.String())))
		}
	}
	if len(wrong)+len(late) == 0 {
		return res, nil, ended
	}
	return res, late, errors.Join(wrong...)
}

// matchOnly is the value of -run for one test or subtest.
func matchOnly(name string) string {
	parts := strings.Split(name, "/")
	for i, p := range parts {
		parts[i] = "^" + regexp.QuoteMeta(p) + "$"
	}
	return strings.Join(parts, "/")
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return fmt.Sprintf("%.300s", line)
}
