// Command matrix runs the shipped drills on every driver that this machine has
// and prints the table drill × driver, in Markdown, made from the reports of
// the runs. `make matrix` calls it. A drill about Kubernetes runs on only one of docker and ssh.
//
// A drill that ended as expected is not run again, so an interrupted pass
// continues. A drill whose damage depends on a race, and didn't show, is run once more
// with the same seed, and the table says so. With -continue, a pass also continues
// on a machine that has only the table and not the reports.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/etcdrill/etcdrill/cmd/internal/outcome"
	"github.com/etcdrill/etcdrill/drivers"
	"github.com/etcdrill/etcdrill/drivers/docker"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/reports/results"
	"github.com/etcdrill/etcdrill/scenarios"
)

func main() {
	m := &matrix{out: "bin/matrix", binary: "bin/etcdrill"}
	only := flag.String("drivers", "", "drivers to run on, parted by commas: "+strings.Join(drivers.Names(), ", ")+"; all when empty")
	groups := flag.String("groups", "quorum,membership,security,faults", "groups of drills, parted by commas; all when empty")
	flag.StringVar(&m.inventory, "inventory", os.Getenv("ETCDRILL_TEST_INVENTORY"), "file with the machines of the ssh driver")
	flag.IntVar(&m.parallel, "parallel", 1, "how many drills to run side by side, except over ssh")
	flag.BoolVar(&m.continues, "continue", false, "don't run again what ended as it must according to the file of -readme")
	readme := flag.String("readme", "", "a file to write the table into, between its lines "+begin+" and "+end)
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := m.run(ctx, words(*only), words(*groups), *readme); err != nil {
		fmt.Fprintln(os.Stderr, "matrix:", err)
		os.Exit(1)
	}
}

// words parts a list.
func words(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == ',' })
}

type matrix struct {
	out       string // directory for the records of the runs, one directory per driver; what is there counts
	binary    string // the etcdrill to run
	inventory string
	parallel  int
	continues bool // the good cells of the old table count too
}

// drill is one of `etcdrill list -o json`.
type drill struct {
	Name    string            `json:"name"`
	Group   string            `json:"group"`
	Drivers map[string]string `json:"drivers"` // "" = it can run there
	turn    int               // its place among all drills, whatever groups are chosen
}

func (m *matrix) run(ctx context.Context, only, groups []string, readme string) error {
	for _, w := range only {
		if !slices.Contains(drivers.Names(), w) {
			return fmt.Errorf("-drivers: no driver %q: expected some of %s", w, strings.Join(drivers.Names(), ", "))
		}
	}
	drills, err := m.drills(ctx, groups)
	if err != nil {
		return err
	}
	// The driver that every machine has comes first.
	columns := append([]string{local.Name}, slices.DeleteFunc(drivers.Names(), func(name string) bool { return name == local.Name })...)
	t, err := m.readResults(ctx, drills, readme)
	if err != nil {
		return err
	}
	var use []string
	for _, driver := range columns {
		if why := unusable(drills, driver); why != "" {
			t.absent[driver] = why
		} else if len(only) == 0 || slices.Contains(only, driver) {
			use = append(use, driver)
		}
	}
	for _, driver := range use {
		if err := m.pass(ctx, driver, t.choose(driver, use)); err != nil {
			return fmt.Errorf("%s: %w", driver, err)
		}
		if t.runs[driver], err = m.reports(ctx, driver); err != nil {
			return err
		}
	}
	for _, driver := range columns {
		if slices.ContainsFunc(drills, func(d drill) bool { return t.ownCell(d, driver).tries > 0 }) {
			t.drivers = append(t.drivers, driver)
			delete(t.absent, driver)
		}
	}
	if len(t.drivers) == 0 {
		return fmt.Errorf("no report in %s, so there is no table", m.out)
	}
	var text bytes.Buffer
	t.write(&text)
	if readme != "" {
		err = insert(readme, text.Bytes())
	} else {
		_, err = os.Stdout.Write(text.Bytes())
	}
	return errors.Join(err, m.saveSummary(ctx), t.unsettled())
}

// readResults makes a table of what is known before anything runs.
func (m *matrix) readResults(ctx context.Context, drills []drill, readme string) (table, error) {
	t := table{drills: drills, runs: map[string][]*lab.Report{}, absent: map[string]string{}}
	for _, driver := range drivers.Names() {
		runs, err := m.reports(ctx, driver)
		if err != nil {
			return t, err
		}
		t.runs[driver] = runs
	}
	if !m.continues {
		return t, nil
	}
	page, err := os.ReadFile(readme)
	if err != nil {
		return t, fmt.Errorf("-continue needs the table in the file of -readme: %w", err)
	}
	t.earlier = readGoodCells(string(page))
	return t, nil
}

// choose returns the drills that a driver still has to run.
func (t *table) choose(driver string, use []string) []drill {
	return slices.DeleteFunc(slices.Clone(t.drills), func(d drill) bool {
		c := t.cell(d, driver)
		if c.good {
			return true
		}
		return c.tries == 0 && d.isLeftToSSH(driver, use)
	})
}

// isLeftToSSH is true for every second drill that ssh can run instead of this driver.
func (d drill) isLeftToSSH(driver string, use []string) bool {
	if d.standIn(driver) != ssh.Name || d.turn%2 == 0 {
		return false
	}
	return slices.Contains(use, ssh.Name) && d.Drivers[ssh.Name] == ""
}

// standIn is the driver whose run of the drill will do for this one too, or empty.
func (d drill) standIn(driver string) string {
	if d.Group != kubernetes {
		return ""
	}
	return map[string]string{docker.Name: ssh.Name, ssh.Name: docker.Name}[driver]
}

// kubernetes is the group whose drills take minutes each.
const kubernetes = "kubernetes"

// unsettled names the drills that did not end as they must.
func (t *table) unsettled() error {
	var errs []error
	for _, d := range t.drills {
		not := slices.DeleteFunc(slices.Clone(t.drivers), func(driver string) bool { return d.Drivers[driver] != "" || t.cell(d, driver).good })
		if len(not) > 0 {
			errs = append(errs, fmt.Errorf("%s on %s did not end as it must", d.Name, strings.Join(not, " and ")))
		}
	}
	return errors.Join(errs...)
}

// drills asks the binary for its drills of some groups, all when there are
// none, and where each can run. Those that need something from outside are
// left out.
func (m *matrix) drills(ctx context.Context, groups []string) ([]drill, error) {
	cmd := m.command(ctx, "list", "-o", "json")
	cmd.Stderr = os.Stderr
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s list: %w: `make build` makes it", m.binary, err)
	}
	var all []drill
	if err := json.Unmarshal(text, &all); err != nil {
		return nil, fmt.Errorf("%s list: %w", m.binary, err)
	}
	for _, f := range groups {
		if !slices.ContainsFunc(all, func(d drill) bool { return d.Group == f }) {
			return nil, fmt.Errorf("-groups: no drill is in %q", f)
		}
	}
	all = slices.DeleteFunc(all, func(d drill) bool {
		f, err := scenarios.Find(d.Name)
		return err == nil && f.NeedsOutside()
	})
	for i := range all {
		all[i].turn = i
	}
	return slices.DeleteFunc(all, func(d drill) bool { return len(groups) > 0 && !slices.Contains(groups, d.Group) }), nil
}

func (m *matrix) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, m.binary, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it heals and takes its lab down
	cmd.Env = append(os.Environ(), "ETCDRILL_INVENTORY="+m.inventory)
	return cmd
}

// unusable is why no drill at all can run with a driver here, empty when one
// can.
func unusable(drills []drill, driver string) string {
	why := ""
	for _, d := range drills {
		if d.Drivers[driver] == "" {
			return ""
		}
		why = d.Drivers[driver]
	}
	return why
}

// pass runs the drills that have no run yet, and then again those that may.
func (m *matrix) pass(ctx context.Context, driver string, drills []drill) error {
	rs, err := m.reports(ctx, driver)
	if err != nil {
		return err
	}
	var beside, alone []string
	for _, d := range drills {
		switch {
		case len(of(rs, d.Name)) > 0:
		case d.Group == kubernetes, // an API server uses all cores while it starts
			driver == ssh.Name: // a power cut would hit the other labs on that host
			alone = append(alone, d.Name)
		default:
			beside = append(beside, d.Name)
		}
	}
	if err := errors.Join(m.perform(ctx, driver, m.parallel, beside), m.perform(ctx, driver, 1, alone)); err != nil {
		return err
	}
	if rs, err = m.reports(ctx, driver); err != nil {
		return err
	}
	for _, d := range drills {
		runs := of(rs, d.Name)
		if len(runs) != 1 || settled(runs) {
			continue
		}
		if errors.Is(outcome.Check(runs[0]), outcome.ErrRaceMissed) {
			fmt.Fprintf(os.Stderr, "%s on %s runs again: %s\n", d.Name, driver, outcome.ErrRaceMissed)
			if err := m.perform(ctx, driver, 1, []string{d.Name}, "--seed", fmt.Sprint(runs[0].Seed)); err != nil {
				return err
			}
		}
	}
	return nil
}

// perform runs drills, so many side by side. That one fails is no error, but is for the table.
func (m *matrix) perform(ctx context.Context, driver string, parallel int, names []string, flags ...string) error {
	if len(names) == 0 {
		return nil
	}
	fmt.Fprintf(os.Stderr, "%s: %d drills, %d at once\n", driver, len(names), parallel)
	cmd := m.command(ctx, slices.Concat([]string{"run", "--driver", driver, "--out", filepath.Join(m.out, driver), "--parallel", fmt.Sprint(parallel), "-q"}, flags, names)...)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	err := cmd.Run()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return err
	}
	rs, rerr := m.reports(ctx, driver)
	if rerr != nil {
		return rerr
	}
	for _, n := range names {
		if len(of(rs, n)) == 0 {
			return errors.Join(err, fmt.Errorf("no report of %s in %s", n, m.out))
		}
	}
	return nil
}

// settled tells whether the last run of a drill ended as it must, or could not
// be.
func settled(runs []*lab.Report) bool {
	if len(runs) == 0 {
		return false
	}
	last := runs[len(runs)-1]
	return last.Verdict == lab.Skipped || outcome.Check(last) == nil
}

// reports reads what is there of a driver, in order of start. A run that was killed has none, and
// one that was interrupted doesn't count.
func (m *matrix) reports(ctx context.Context, driver string) ([]*lab.Report, error) {
	saved, err := results.Read(ctx, []string{filepath.Join(m.out, driver)}, nil)
	var out []*lab.Report
	for _, run := range saved.Runs {
		if !run.Interrupted {
			out = append(out, run.Report())
		}
	}
	return out, err
}

// saveSummary writes the page that leads to the runs on all drivers. Unlike the table, it shows intended damage as a failure.
func (m *matrix) saveSummary(ctx context.Context) error {
	saved, err := results.Read(ctx, []string{m.out}, nil)
	if err != nil || len(saved.Runs) == 0 {
		return err
	}
	fmt.Fprintln(os.Stderr, "all runs:", filepath.Join(m.out, reports.FileSummary))
	return reports.SaveResult(m.out, results.New(results.Input{Runs: saved.Runs, Notes: saved.Unread}))
}

// of are the runs of one drill.
func of(rs []*lab.Report, drill string) []*lab.Report {
	return slices.DeleteFunc(slices.Clone(rs), func(r *lab.Report) bool { return r.Drill != drill })
}
