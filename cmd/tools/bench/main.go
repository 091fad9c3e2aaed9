// Command bench prints the benchmark tables of etcdrill, one for each backend:
// each figure beside its floor, taken in turn in one run, as medians. What this
// machine has no backend for is left out, and said. `make bench` calls it.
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

	"github.com/etcdrill/etcdrill/drivers"
	"github.com/etcdrill/etcdrill/drivers/docker"
	"github.com/etcdrill/etcdrill/drivers/local/tools"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
)

func main() {
	if handled, code := tools.Main(os.Args); handled {
		os.Exit(code)
	}
	n := flag.Int("n", 10, "how often each start, crash and fault is measured; what takes long is measured half as often")
	only := flag.String("only", "", "which to measure, parted by commas: backends (local, docker, ssh), large, rehearse, salvage, "+
		"statefulset, or measurements such as docker/fault and large/3.6.16; all when empty")
	keys := flag.Int("keys", 1_000_000, "how many keys the measurements of rehearse, salvage, diagnosis, large and statefulset use; "+
		"the last three begin with a tenth of that")
	binary := flag.String("binary", "bin/etcdrill", "the etcdrill to measure")
	node := flag.String("lab", "", "for statefulset: directory of a node of fixtures/statefulset/cluster to use and to keep")
	flag.Parse()
	if err := run(*n, *keys, *only, *binary, *node); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// bench is what the measurements share.
type bench struct {
	n         int
	keys      int
	dir       string // scratch
	binary    string // absolute
	inventory string // of at least three machines for drills; empty: machines makes them
	made      string // directory of machines that we made, empty when none
	node      string // of fixtures/statefulset; empty: each measurement starts one
	driver    lab.Driver
	parts     *engine.Parts
}

// measurements in their order. Those of one backend make one table.
func (b *bench) measurements() []measurement {
	return []measurement{
		{"local", "summary", b.summary}, // It comes first, because on Linux a child's peak memory is at least ours.
		{"local", "up", b.up},
		{"local", "crash", b.crash},
		{"local", "drill", func(ctx context.Context) error { return b.drill(ctx, "local") }},
		{"local", "fault", func(ctx context.Context) error { return b.fault(ctx, b.driver) }},
		{"local", "ending", func(ctx context.Context) error { return b.ending(ctx, b.driver) }},
		{"local", "apptest", b.appTest},
		{"local", "client-cut", b.clientCut},
		{"local", "playground", b.playground},
		{"local", "playgrounds", b.playgrounds},
		{"local", "load", b.load},
		{"local", "recording", b.recording},
		{"local", "snapshot", b.snapshot},
		{"local", "switch", b.switchHosts},
		{"local", "lost-control-plane", b.lostControlPlane},
		{largeGroup, "3.5.35", func(ctx context.Context) error { return b.large(ctx, "3.5.35") }},
		{largeGroup, "3.6.16", func(ctx context.Context) error { return b.large(ctx, "3.6.16") }},
		{"rehearse", "one-member", b.rehearse},
		{"rehearse", "like", b.like},
		{"salvage", "replay", b.salvage},
		{"docker", "drill", b.onDocker(func(ctx context.Context, _ lab.Driver) error { return b.drill(ctx, docker.Name) })},
		{"docker", "fault", b.onDocker(b.fault)},
		{"docker", "ending", b.onDocker(b.ending)},
		{"docker", "control-planes", b.controlPlanes},
		{"ssh", "command", b.command},
		{"ssh", "lab-command", b.labCommand},
		{"ssh", "fan-out", b.fanOut},
		{"ssh", "upload", b.upload},
		{"ssh", "drill", b.sshDrill},
		{"ssh", "fault", b.sshFault},
		{"ssh", "diagnosis", b.diagnosis},
		{"ssh", "first-write", b.firstWrite},
		{"ssh", "restore", b.firstRestore},
		{"statefulset", "first-write", func(ctx context.Context) error { return b.setFirstWrite(ctx, 1) }},
		{"statefulset", "back-off", func(ctx context.Context) error { return b.setFirstWrite(ctx, longestBackOff) }},
		{"statefulset", "memory", b.setMemory},
	}
}

// largeGroup runs on the local backend, but takes long and has tables of its own.
const largeGroup = "large"

type measurement struct {
	backend, name string
	measure       func(context.Context) error
}

// missing is the error of a measurement for which this machine lacks
// something.
type missing struct{ why error }

func (m missing) Error() string { return m.why.Error() }

func run(n, keys int, only, binary, node string) error {
	dir, err := os.MkdirTemp("", "etcdrill-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary, err = filepath.Abs(binary)
	if err != nil {
		return err
	}
	if _, err := os.Stat(binary); err != nil {
		return fmt.Errorf("%w: `make build` makes it", err)
	}
	drv, err := drivers.New("local", drivers.Options{Binary: binary, Root: filepath.Join(dir, "home")})
	if err != nil {
		return err
	}
	b := &bench{n: n, keys: keys, dir: dir, binary: binary, inventory: os.Getenv("ETCDRILL_TEST_INVENTORY"), driver: drv, parts: engine.NewParts()}
	b.node = node
	defer b.dismiss()
	chosen, err := choose(b.measurements(), only)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return measureAll(ctx, chosen)
}

// measureAll goes on after a measurement has failed, because a whole run takes over an hour.
func measureAll(ctx context.Context, chosen []measurement) error {
	var failures []error
	backend := ""
	for _, m := range chosen {
		if ctx.Err() != nil {
			break
		}
		if m.backend != backend {
			if backend != "" {
				fmt.Println()
			}
			backend = m.backend
			if backend != largeGroup {
				fmt.Printf("%-66s %10s %10s %7s  %s\n", backend, "ours", "floor", "ratio", "spread, n")
			}
		}
		err := m.measure(ctx)
		if _, ok := errors.AsType[missing](err); ok {
			fmt.Printf("%s left out: %s\n", m.name, err)
		} else if err != nil {
			fmt.Printf("%s failed: %s\n", m.name, err)
			failures = append(failures, fmt.Errorf("%s/%s: %w", m.backend, m.name, err))
		}
	}
	return errors.Join(append(failures, ctx.Err())...)
}

// choose takes the measurements that a list of words names.
func choose(all []measurement, words string) ([]measurement, error) {
	if words == "" {
		return all, nil
	}
	var out []measurement
	for w := range strings.SplitSeq(words, ",") {
		before := len(out)
		for _, m := range all {
			if w == m.backend || w == m.backend+"/"+m.name {
				out = append(out, m)
			}
		}
		if len(out) == before {
			return nil, fmt.Errorf("-only: nothing is named %q: see -help", w)
		}
	}
	return out, nil
}

// row prints a figure beside its floor; without a floor that is empty.
func row(what string, ours, floor []float64, unit string) {
	cell := func(v []float64) string {
		if len(v) == 0 {
			return "-"
		}
		return fmt.Sprintf("%.3g %s", median(v), unit)
	}
	ratio := "-"
	if len(floor) > 0 && median(floor) != 0 {
		ratio = fmt.Sprintf("%.2f", median(ours)/median(floor))
	}
	spread := fmt.Sprintf("%.3g..%.3g", slices.Min(ours), slices.Max(ours))
	if len(floor) > 0 {
		spread += fmt.Sprintf(" (floor %.3g..%.3g)", slices.Min(floor), slices.Max(floor))
	}
	fmt.Printf("%-66s %10s %10s %7s  %s, %d\n", what, cell(ours), cell(floor), ratio, spread, len(ours))
}

func median(v []float64) float64 {
	s := slices.Sorted(slices.Values(v))
	if len(s)%2 == 1 {
		return s[len(s)/2]
	}
	return (s[len(s)/2-1] + s[len(s)/2]) / 2
}

func since(t time.Time) float64 { return time.Since(t).Seconds() }

// parse reads a drill written in this program.
func (b *bench) parse(lines ...string) (*lab.Drill, error) {
	src := "apiVersion: etcdrill/v1\nkind: Drill\nname: bench\ntitle: bench\n" + strings.Join(lines, "\n") + "\n"
	return drill.Parse("bench.yaml", []byte(src), b.parts.Catalog, nil)
}

// docker is the driver with the hosts' image made, missing where there is no engine.
func (b *bench) docker(ctx context.Context) (*docker.Driver, error) {
	d := docker.New(docker.Options{Root: filepath.Join(b.dir, "home"), Binary: b.binary, Say: func(what string) { fmt.Fprintln(os.Stderr, what) }})
	if why := d.Capabilities(ctx)[lab.CapUnits]; why != "" {
		return nil, missing{errors.New(why)}
	}
	return d, d.Prepare(ctx)
}

func (b *bench) onDocker(measure func(context.Context, lab.Driver) error) func(context.Context) error {
	return func(ctx context.Context) error {
		d, err := b.docker(ctx)
		if err != nil {
			return err
		}
		return measure(ctx, d)
	}
}
