package witness

import (
	"cmp"
	"context"
	"fmt"
	"go/build"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

//test:needs witness
func TestReportsAgreeWithAWitness(t *testing.T) {
	seeds := os.Getenv("ETCDRILL_WITNESS")
	if seeds == "" {
		t.Skip("`make test-witness` runs it")
	}
	for part := range strings.SplitSeq(seeds, ",") {
		from, to, _ := strings.Cut(part, "-")
		first, firstErr := strconv.ParseUint(from, 10, 32)
		last, lastErr := strconv.ParseUint(cmp.Or(to, from), 10, 32)
		if firstErr != nil || lastErr != nil || last < first {
			t.Fatalf("seeds %q: expected numbers and ranges, such as 7,101-160", seeds)
		}
		for seed := first; seed <= last; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { watchDrill(t, seed) })
		}
	}
}

func watchDrill(t *testing.T, seed uint64) {
	d := drawDrill(seed)
	t.Logf("%s, %d members, through %v: %s", d.driver, d.members, d.through, strings.Join(d.faults, "; "))
	r := startRun(t, d, seed)

	firstStep := r.awaitStep(t, r.firstPipe)
	env := r.readEnv(t)
	c, reader := connect(t, d, env), connect(t, d, env)
	reader.readKeys(t)
	c.readKeys(t) // No fault may begin before the witness is connected.
	writing, stopWriting := context.WithCancel(t.Context())
	defer stopWriting()
	written, read := make(chan []request, 1), make(chan []request, 1)
	go func() { written <- c.repeat(writing, put) }()
	go func() { read <- reader.repeat(writing, get) }()
	must(t, firstStep.Close())

	lastStep := r.awaitStep(t, r.lastPipe)
	c.readKeys(t) // A member that has just returned may have caused another outage.
	stopWriting()
	writes, reads := <-written, <-read
	acks := keepAnswered(writes)
	if len(acks) == 0 {
		t.Fatal("the witness could not write")
	}
	lost := c.countLost(t, acks)
	must(t, lastStep.Close())

	rep := r.awaitReport(t)
	t.Log("verdict:", rep.Verdict)
	compareOutages(t, rep, acks)
	compareMedian(t, "all writes", rep.Latency["write"].Median, sortLatencies(acks))
	elections := readElections(t, rep, r.findRecord(t))
	compareElections(t, rep, elections)
	compareFaults(t, rep, len(d.faults), writes, reads, elections)
	compareLosses(t, rep, lost)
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
