// Command incidents tests `etcdrill recover` on incidents that nobody chose. `make test-incidents` calls it.
//
// A seed draws a site, a disaster, and up to two things that a person has tried since (draw.go, events.go). They are built on
// container hosts with stock tools (host.sh). An operator then runs recover and follows what it prints (operator.go), and an
// oracle grades the result with etcdctl and grep (oracle.go). Nothing here imports a package of etcdrill.
//
// Each seed leaves its grade, a transcript and recover's first survey in the directory of the round. Seeds that have a grade
// there are skipped, so the same command continues an interrupted round.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

type round struct {
	dir, binary string
	disaster    string // replaces the one that is drawn
}

func main() {
	var r round
	seeds := flag.String("seeds", "1-50", "seeds and ranges of them, such as 3,10-20")
	parallel := flag.Int("parallel", 3, "how many incidents run at the same time")
	flag.StringVar(&r.dir, "out", "bin/incidents", "directory of the round")
	flag.StringVar(&r.binary, "binary", "bin/etcdrill", "the etcdrill to test")
	flag.StringVar(&r.disaster, "disaster", "", "use this disaster for all seeds; none tests doctor on sound sites under load")
	list := flag.Bool("list", false, "only print what the seeds draw")
	flag.Parse()

	incidents, err := drawAll(*seeds, r.disaster)
	switch {
	case err != nil:
	case *list:
		for _, in := range incidents {
			fmt.Println(in)
		}
	default:
		err = r.run(incidents, *parallel)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "incidents:", err)
		os.Exit(1)
	}
}

func (r *round) run(incidents []incident, parallel int) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	r.dir, err = filepath.Abs(r.dir)
	if err != nil {
		return err
	}
	open := slices.DeleteFunc(slices.Clone(incidents), func(in incident) bool { return r.readGrade(in) != "" })
	if err := prepare(ctx, r.dir, open); err != nil {
		return err
	}

	queue := make(chan incident, len(open))
	size := 0
	for _, in := range open {
		queue <- in
		size = max(size, in.site.members)
	}
	close(queue)

	var workers errgroup.Group
	for i := range min(parallel, len(open)) {
		workers.Go(func() error { return r.work(ctx, filepath.Join(r.dir, fmt.Sprint("machines-", i)), size, queue) })
	}
	return errors.Join(workers.Wait(), os.RemoveAll(filepath.Join(r.dir, "images")), r.summarize(incidents))
}

func (r *round) work(ctx context.Context, dir string, size int, queue <-chan incident) (err error) {
	defer func() { err = errors.Join(err, removeMachines(dir)) }()
	binary, _ := filepath.Abs(r.binary)
	hosts, err := startMachines(ctx, dir, binary, size)
	if err != nil {
		return err
	}

	for in := range queue {
		began := time.Now()
		s := &scene{incident: in, machines: dir, all: hosts, binary: r.binary, dir: r.dirOf(in)}
		g, why, err := s.play(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			fmt.Printf("not built  %s: %.300s\n", in, err)
			continue
		}

		line := fmt.Sprintf("%s\t%s\t%.0fs\t%s\n", g, in, time.Since(began).Seconds(), why)
		fmt.Print(line)
		if err := os.WriteFile(filepath.Join(s.dir, "grade"), []byte(line), 0o600); err != nil {
			return err
		}
	}
	return nil
}

func (r *round) dirOf(in incident) string { return filepath.Join(r.dir, fmt.Sprint(in.seed)) }

func (r *round) readGrade(in incident) grade {
	line, _ := os.ReadFile(filepath.Join(r.dirOf(in), "grade"))
	word, _, _ := strings.Cut(string(line), "\t")
	return grade(word)
}

func (r *round) summarize(incidents []incident) error {
	counts := map[grade]int{}
	for _, in := range incidents {
		counts[r.readGrade(in)]++
	}
	fmt.Printf("DONE %d incidents", len(incidents)-counts[""])
	for _, g := range []grade{repaired, leftAlone, explained, noHelp, untrue, harmful} {
		fmt.Printf(", %d %s", counts[g], g)
	}
	fmt.Println()

	switch {
	case counts[""] > 0:
		return fmt.Errorf("%d have no grade: run the same command again", counts[""])
	case counts[untrue]+counts[harmful] > 0 || 10*counts[noHelp] > len(incidents):
		return fmt.Errorf("expected none false or harmful, and no help for at most a tenth. The transcripts are in %s", r.dir)
	}
	return nil
}
