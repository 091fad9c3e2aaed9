// Command mutants measures the tests. It draws one-line changes in the packages that its arguments name, and
// counts how many of them the tests of these packages catch. Run it in the module's root, or use
// `make test-mutants`. docs/contributing/project-ci.md describes the method.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/etcdrill/etcdrill/cmd/tools/mutants/toggle"
)

// requiredPercent of a sample must be caught.
const requiredPercent = 85

var errTooFewCaught = errors.New("too many mutants survived")

type options struct {
	root     string
	out      string
	patterns []string
	seed     uint64
	size     int
	launch   launcher
	report   io.Writer
	progress io.Writer
}

func main() {
	log.SetFlags(0)
	o := options{root: ".", launch: launchInSandbox, report: os.Stdout, progress: os.Stderr}
	flag.Uint64Var(&o.seed, "seed", 1, "chooses the sample")
	flag.IntVar(&o.size, "n", 100, "size of the sample; 0 only lists what no test reaches")
	flag.StringVar(&o.out, "out", "bin/mutants", "directory for the test binaries and their results")
	limit := flag.Duration("for", 24*time.Hour, "stop after this time; the same command continues")
	flag.Parse()
	o.patterns = flag.Args()
	if len(o.patterns) == 0 || o.size < 0 {
		log.Fatal("usage: mutants [-seed N] [-n SIZE] [-for TIME] [-out DIR] PACKAGE...")
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, *limit)
	defer cancel()

	err := o.run(ctx)
	if err != nil && ctx.Err() != nil {
		log.Fatal("stopped before the end; run the same command to continue")
	}
	if err != nil {
		log.Fatal(err)
	}
}

func (o options) run(ctx context.Context) error {
	all, r, err := o.prepare(ctx)
	if err != nil {
		return err
	}
	unreached := filepath.Join(o.out, "unreached.txt")
	if err := writeFile(unreached, r.listUnreached(all)); err != nil {
		return err
	}
	fmt.Fprintf(o.report, "The tests reach %d of %d mutants. The others are in %s.\n", len(r.reaching), len(all), unreached)
	if o.size == 0 {
		return nil
	}

	var outcomes []outcome
	sample := drawSample(all, o.seed, o.size)
	for i, m := range sample {
		catcher, err := r.findCatcher(ctx, m)
		if err != nil {
			return err
		}
		outcomes = append(outcomes, outcome{mutant: m, reached: len(r.reaching[m.id]) > 0, catcher: catcher})
		fmt.Fprintf(o.progress, "%d/%d %s %s\n", i+1, len(sample), m.place, outcomes[i].verdict())
	}

	printReport(o.report, outcomes)
	caught := countCaught(outcomes)
	fmt.Fprintf(o.report, "\nSeed %d: caught %d of %d mutants.\n", o.seed, caught, len(sample))
	if 100*caught < requiredPercent*len(sample) {
		return fmt.Errorf("%w: at least %d%% must be caught", errTooFewCaught, requiredPercent)
	}
	return nil
}

// prepare does the work that all samples share: it compiles the mutants, and finds the tests that reach each.
func (o options) prepare(ctx context.Context) ([]mutant, round, error) {
	r := round{run: o.launch.run, reaching: map[int][]passingTest{}}
	root, rootErr := filepath.Abs(o.root)
	out, outErr := filepath.Abs(o.out)
	if err := errors.Join(rootErr, outErr); err != nil {
		return nil, r, err
	}

	fmt.Fprintln(o.progress, "Compiling the mutants")
	p, err := loadProject(ctx, root, o.patterns)
	if err != nil {
		return nil, r, err
	}
	if len(p.mutants) == 0 || len(p.mutants) > toggle.MaxID {
		return nil, r, fmt.Errorf("these packages have %d mutants; choose packages with 1 to %d", len(p.mutants), toggle.MaxID)
	}
	if err := p.buildTests(ctx, out); err != nil {
		return nil, r, err
	}

	for _, pkg := range p.packages {
		if !pkg.hasTests() {
			continue
		}
		fmt.Fprintln(o.progress, "Testing the original", pkg.dir())
		binary, err := findBinary(root, out, pkg)
		if err != nil {
			return nil, r, err
		}
		if err := r.addTests(ctx, binary); err != nil {
			return nil, r, err
		}
	}
	return p.mutants, r, nil
}
