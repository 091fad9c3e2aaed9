package witness

import (
	"cmp"
	"fmt"
	"go/build"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

//test:needs witness
func TestReportsAgreeWithAWitness(t *testing.T) {
	seeds := os.Getenv("ETCDRILL_WITNESS")
	if seeds == "" {
		t.Skip("`make test-witness` runs it")
	}
	c := readCatalogue(t)
	for part := range strings.SplitSeq(seeds, ",") {
		numbers, named, _ := strings.Cut(part, ":")
		from, to, _ := strings.Cut(numbers, "-")
		first, firstErr := strconv.Atoi(from)
		last, lastErr := strconv.Atoi(cmp.Or(to, from))
		if firstErr != nil || lastErr != nil || last < first {
			t.Fatalf("seeds %q: expected numbers and ranges, which may name their fault, such as 7:crash,101-160", seeds)
		}
		if named != "" && !slices.Contains(c.listDrawnFaults(), named) {
			t.Fatalf("seeds %q: expected one of the faults %s", part, strings.Join(c.listDrawnFaults(), ", "))
		}
		for seed := first; seed <= last; seed++ {
			faults := c.chooseFaults(seed)
			if named != "" {
				faults = []string{named}
			}
			t.Run(fmt.Sprint(seed), func(t *testing.T) { checkSeed(t, c, seed, faults) })
		}
	}
}

// checkSeed ends with one line about the seed, however far it gets.
func checkSeed(t *testing.T, c *catalogue, seed int, faults []string) {
	d := c.drawDrill(t, seed, faults)
	var n tally
	defer func(began time.Time) {
		outcome := "agrees"
		if t.Failed() {
			outcome = "FAILED"
		}
		took := time.Since(began).Round(time.Second)
		t.Logf("seed %d %s in %s: %d limits, %d decided, %d false: %s", seed, outcome, took, n.all, n.decided, n.wrong, d)
	}(time.Now())

	r := startRun(t, d, seed)
	e := observe(t, d, r)
	n = checkVerdicts(t, c, r, e)
	compareOutages(t, e)
	compareTerms(t, e)
	compareMembers(t, e)
}

func TestWitnessImportsNothingOfOurs(t *testing.T) {
	p, err := build.ImportDir(".", 0)
	must(t, err)
	for _, path := range slices.Concat(p.Imports, p.TestImports, p.XTestImports) {
		if strings.Contains(path, "etcdrill") {
			t.Errorf("it imports %s", path)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
