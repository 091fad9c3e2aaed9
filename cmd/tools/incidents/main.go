// Command incidents tests `etcdrill recover` on incidents that nobody chose. `make test-incidents` calls it.
//
// A seed draws a site, one or two disasters, and up to two things that a person has tried since (draw.go, events.go). They are
// built on container hosts by fixtures/stock and host.sh. An operator then runs recover, or sometimes an operation first, and
// follows what the screen shows (operator.go). A client writes all the while (client.go). Before and after each command, etcd's
// own API and grep record what works (observe.go), and the oracle compares the two (oracle.go). It holds each member to all
// puts, deletions and rights that were acknowledged (acknowledged.go). An incident gets the worst grade of its commands.
// Neither this command nor fixtures/stock imports any of the code that is graded.
//
// Seeds from 1000000 draw a StatefulSet or a Compose project, which etcdrill reaches without ssh (containerevents.go).
// There the set, its claims and its neighbours must also stay as they are, and the repair must hold
// after each Pod or container is deleted in turn (containers.go).
//
// Seeds from 4000 and from 1001000 also draw the disasters of accessevents.go, and begin with them.
//
// From 5000 and from 1002000, every odd seed has a second act (acts.go), with a disaster that fits it (actevents.go):
//
//   - After the repair, the operator runs the printed undo, or switches on a host that was left out (afterwards.go).
//   - Members start while recover reads. Or they start or stop, or a side takes many writes, while its question is open (colleague.go).
//   - The operator does what doctor prints, and runs recover only when nothing else is left (doctoralone.go).
//
// From 6000, two of three seeds on hosts draw a full disk, data that a stop deletes, a wrong member list or a drop-in of the owner, half of
// them with a second cause (ownerevents.go). After every repair on hosts, the owner edits a setting, which must take effect.
//
// An act adds a rule to the oracle, and takes none away (actoracle.go). An undo must give every member all that the replaced
// side had when the repair was confirmed. A returning host must cost no stop and no write. A sound cluster gets no offer of a
// rebuild. A choice of sides must not give up more than twice the keys that there were at the question. No advice may let two
// sides take writes. If an act can't be played, as when no undo is printed, the grade has "no second act" beside it.
//
// With -planted it tests the oracle instead: each of the bugs in a copy of etcdrill must be graded false or harmful.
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

	"github.com/etcdrill/etcdrill/fixtures/stock"
)

type round struct {
	dir, binary string
	disaster    string // replaces the one that is drawn
	planted     bool
	kills       bool
	lab         string
}

func main() {
	var r round
	seeds := flag.String("seeds", "4000-4056", "seeds and ranges of them, such as 3,10-20")
	parallel := flag.Int("parallel", 3, "how many incidents run at the same time")
	flag.StringVar(&r.dir, "out", "bin/incidents", "directory of the round")
	flag.StringVar(&r.binary, "binary", "bin/etcdrill", "the etcdrill to test")
	flag.StringVar(&r.disaster, "disaster", "", "use this disaster for all seeds; none tests doctor on sound sites under load")
	flag.BoolVar(&r.planted, "planted", false, "plant bugs in a copy of etcdrill, and expect the oracle to catch each; -disaster chooses some")
	flag.BoolVar(&r.kills, "kill", false, "in a StatefulSet or in Compose, kill each repair in each of its steps")
	flag.StringVar(&r.lab, "lab", "", "directory of a node of fixtures/statefulset/cluster to use and to keep")
	list := flag.Bool("list", false, "only print what the seeds draw")
	flag.Parse()

	incidents, err := drawAll(*seeds, r.disaster)
	if r.planted {
		incidents = slices.DeleteFunc(listPlanted(), func(in incident) bool { return r.disaster != "" && in.disaster.name != r.disaster })
		err = nil // The seeds don't count.
	}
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
	var onMachines, inSets []incident
	for _, in := range incidents {
		switch {
		case r.readGrade(in) != "":
		case in.site.platform == inStatefulSet:
			inSets = append(inSets, in)
		default:
			onMachines = append(onMachines, in)
		}
	}
	if r.planted {
		r.binary = filepath.Join(r.dir, "etcdrill")
		if err := buildPlanted(ctx, r.binary); err != nil {
			return err
		}
	}
	return errors.Join(r.runOnMachines(ctx, onMachines, parallel), r.runInSets(ctx, inSets), r.summarize(incidents))
}

func newQueue(incidents []incident) <-chan incident {
	queue := make(chan incident, len(incidents))
	for _, in := range incidents {
		queue <- in
	}
	close(queue)
	return queue
}

func (r *round) runOnMachines(ctx context.Context, open []incident, parallel int) error {
	if len(open) == 0 {
		return nil
	}
	if err := prepare(ctx, r.dir, open); err != nil {
		return err
	}

	queue := newQueue(open)
	size := 0
	for _, in := range open {
		size = max(size, in.countHosts())
	}

	var workers errgroup.Group
	for i := range min(parallel, len(open)) {
		workers.Go(func() error { return r.work(ctx, filepath.Join(r.dir, fmt.Sprint("machines-", i)), size, queue) })
	}
	return errors.Join(workers.Wait(), os.RemoveAll(filepath.Join(r.dir, "images")))
}

func (r *round) work(ctx context.Context, dir string, size int, queue <-chan incident) (err error) {
	defer func() { err = errors.Join(err, stock.Down(dir)) }()
	binary, _ := filepath.Abs(r.binary)
	hosts, err := startMachines(ctx, dir, binary, size)
	if err != nil {
		return err
	}
	return r.playAll(ctx, dir, hosts, queue)
}

func (r *round) playAll(ctx context.Context, dir string, hosts []*host, queue <-chan incident) error {
	binary, _ := filepath.Abs(r.binary)
	for in := range queue {
		began := time.Now()
		s := &scene{incident: in, machines: dir, all: hosts, binary: binary, dir: r.dirOf(in), kills: r.kills}
		v, err := s.play(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			fmt.Printf("not built  %s: %.600s\n", in, err)
			continue
		}

		if err := s.keepGrade(v, time.Since(began)); err != nil {
			return err
		}
	}
	return nil
}

// keepGrade returns the error of the clean-up, because the machines are then of no use for the next incident.
func (s *scene) keepGrade(v verdict, took time.Duration) error {
	line := fmt.Sprintf("%s\t%s\t%.0fs\t%s\n", v.grade, s.incident, took.Seconds(), v.why)
	fmt.Print(line)
	return errors.Join(os.WriteFile(filepath.Join(s.dir, "grade"), []byte(line), 0o600), s.dirty)
}

func (r *round) dirOf(in incident) string { return filepath.Join(r.dir, fmt.Sprint(in.seed)) }

func (r *round) readGrade(in incident) grade {
	line, _ := os.ReadFile(filepath.Join(r.dirOf(in), "grade"))
	word, _, _ := strings.Cut(string(line), "\t")
	return grade(word)
}

func (r *round) summarize(incidents []incident) error {
	counts := map[grade]int{}
	var unexpected []uint64
	for _, in := range incidents {
		g := r.readGrade(in)
		counts[g]++
		isCaught := g == untrue || g == harmful
		if isCaught != (in.bug != "") {
			unexpected = append(unexpected, in.seed)
		}
	}
	fmt.Printf("DONE %d incidents", len(incidents)-counts[""])
	for _, g := range listGrades() {
		fmt.Printf(", %d %s", counts[g], g)
	}
	fmt.Println()

	switch {
	case counts[""] > 0:
		return fmt.Errorf("%d have no grade: run the same command again", counts[""])
	case len(unexpected) > 0:
		return fmt.Errorf("%v: expected false or harmful with a planted bug, and only then. The transcripts are in %s", unexpected, r.dir)
	case 10*counts[noHelp] > len(incidents):
		return fmt.Errorf("expected no help for at most a tenth. The transcripts are in %s", r.dir)
	}
	return nil
}
