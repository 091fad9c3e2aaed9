package operate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/endpoint"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/trial"
)

// hostFinder is a driver that finds the hosts of a cluster without a lab. leave removes what it
// needed there.
type hostFinder interface {
	FindHosts(ctx context.Context, cluster string) (hosts []lab.Host, leave func() error, err error)
}

// explainCluster prints what is wrong with a cluster. name is empty for that of --inventory.
func (a commands) explainCluster(ctx context.Context, name string) error {
	a.Interrupts.Set(cli.Temporary)
	x, err := a.examine(ctx, name)
	if err != nil {
		return err
	}
	recovering := a.Aim(x.recovering)
	shown := x.Diagnosis
	shown.Findings = a.aimFixes(x.Findings, recovering, name)
	if err := a.Print(shown.Findings, func() { a.writeDiagnosis(a.Out, shown) }); err != nil {
		return err
	}
	if len(x.injected) > 0 && !a.Quiet && !a.JSON() {
		sentence := "this lab has active faults, which may be the cause: " + strings.Join(x.injected, ", ") + ". To end them:"
		writeNext(a.Err, "Note:", sentence, a.AimAtLab(lab.Etcdrill("heal", "--all"), name))
	}
	if x.Verdict != lab.Pass {
		return a.endDiagnosis(x.Diagnosis, &recovering, lab.Here(a.Repeating()))
	}
	if x.reach != "" && a.Verbose {
		cli.PrintColumns(a.Err, "", 0, x.reach)
	}
	return nil
}

// explainEndpoints prints what is wrong with a cluster, as far as its client port shows that.
func (a commands) explainEndpoints(ctx context.Context, c *endpoint.Cluster) error {
	d := plan.Advise(diagnosis.Take(ctx, diagnosis.Endpoints{Cluster: c}, diagnosis.Options{}).Diagnose())
	d.Findings = a.aimFixes(d.Findings, diagnosis.Recover(), "")
	findings := d.Findings
	err := a.Print(findings, func() {
		if findings[0].Urgency == diagnosis.Advice {
			_, _ = fmt.Fprintln(a.Out, "etcd has a quorum and a leader, and no alarms")
		}
		a.writeDiagnosis(a.Out, d)
	})
	if err != nil || d.Verdict == lab.Pass {
		return err
	}
	return a.endDiagnosis(d, nil, a.Aim(lab.Etcdrill("doctor"))) // What was typed may have a password.
}

// aimFixes returns the findings with commands that reach this cluster. labName is empty unless it was typed.
func (a commands) aimFixes(findings []diagnosis.Finding, recovering lab.Advice, labName string) []diagnosis.Finding {
	aimed := slices.Clone(findings)
	for i, f := range findings {
		aimed[i].Fix = nil
		for _, line := range f.Fix {
			if line.Equal(diagnosis.Recover()) {
				line = recovering
			}
			aimed[i].Fix = append(aimed[i].Fix, a.AimAtLab(line, labName))
		}
	}
	return aimed
}

// endDiagnosis says how to go on with a cluster that is not known to be healthy, and returns the exit code. recovering is nil
// if recover has no way to it.
func (a commands) endDiagnosis(d diagnosis.Diagnosis, recovering *lab.Advice, again lab.Advice) error {
	if cause, found := findCause(a.mergeFindings(d.Findings)); found && !a.Quiet && !a.JSON() {
		fmt.Fprintln(a.Err)
		if d.Verdict == lab.Fail && recovering != nil {
			writeCause(a.Err, cause)
			writeNext(a.Err, "Next:", "see what etcdrill can repair. It asks before it changes anything", *recovering)
		} else {
			a.writeFix(a.Err, cause, "", again)
		}
	}
	if d.Verdict == lab.Inconclusive {
		return &exit.Error{Code: exit.Unknown}
	}
	return &exit.Error{Code: exit.Fail}
}

// examination is what doctor has found.
type examination struct {
	diagnosis.Diagnosis
	recovering lab.Advice // recover, with the flag that names the cluster
	reach      string     // how far back it could go
	injected   []string   // the active faults of a lab
}

// listActiveFaults names what `break` has injected into a lab, and nobody has healed.
func listActiveFaults(c *lab.Cluster) (names []string) {
	open, _ := engine.OpenCleanupLog(c.Dir).Pending() // The diagnosis holds without them.
	for _, fault := range open {
		names = append(names, fault.Name)
	}
	return names
}

// thorough is for the surveys of doctor and recover.
func (a commands) thorough() diagnosis.Options {
	return diagnosis.Options{Try: trial.New(func(text string) { cli.PrintColumns(a.Err, "", 0, text) })}
}

// takeSurvey reads the members a second time if the quorum has returned or was lost during the first reading.
func (a commands) takeSurvey(ctx context.Context, locate func() diagnosis.Places) *diagnosis.Survey {
	taken := diagnosis.Take(ctx, locate(), a.thorough())
	if !taken.IsOutdated(ctx) {
		return taken
	}
	a.Say(diagnosis.ReadingAgain)
	return diagnosis.Take(ctx, locate(), a.thorough())
}

func (a commands) examineHosts(ctx context.Context, see func(context.Context) []found.Host, hosts []lab.Host, recovering lab.Advice,
	access lab.Adopt) examination {
	taken := a.takeSurvey(ctx, func() diagnosis.Places { return diagnosis.Hosts{Ways: hosts, Seen: see(ctx), Login: access} })
	x := examination{Diagnosis: plan.Advise(taken.Diagnose()), recovering: recovering}
	for i, h := range taken.Hosts {
		at := slices.IndexFunc(h.Servers, func(s *found.Server) bool { return s.PID != 0 && s.Data == survey.Present })
		if at >= 0 && x.reach == "" && a.Verbose {
			x.reach = datadir.DescribeReach(ctx, hosts[i], h.Servers[at].WALDir)
		}
	}
	return x
}

func (a commands) examine(ctx context.Context, name string) (x examination, err error) {
	site, err := a.Site(ctx, name)
	if err != nil {
		return x, err
	}
	if site != nil {
		if len(site.Bare().Nodes) == 0 { // No inventory lists them.
			if err := site.Identify(ctx); err != nil {
				return x, err
			}
		}
		c := site.Bare()
		return a.examineHosts(ctx, site.Seen, c.Hosts(), c.Etcdrill("recover"), *c.Spec.Adopt), nil
	}
	if a.HasTypedInventory() && !a.Root.PersistentFlags().Changed("driver") {
		a.Driver = ssh.Name // unless a lab of that name has another one
	}
	drv, err := a.OpenFor(name)
	if err != nil {
		return x, err
	}
	if drv.Name() == local.Name {
		c, err := a.Cluster(ctx, name)
		if err != nil {
			return x, err
		}
		m := c.Nodes[0]
		taken := a.takeSurvey(ctx, func() diagnosis.Places { return diagnosis.Nodes{Cluster: c, Look: a.Parts.Look(ctx, c)} })
		x.Diagnosis = plan.Advise(taken.Diagnose())
		x.recovering = c.Etcdrill("recover")
		x.injected = listActiveFaults(c)
		x.reach = datadir.DescribeReach(ctx, m.Host, path.Join(m.Etcd.DataDir, "member", "wal"))
		return x, nil
	}
	all, injected, leave, err := findHosts(ctx, drv, name)
	if err != nil {
		return x, err
	}
	recovering := lab.Etcdrill("recover", "--lab", name)
	if drv.Name() == ssh.Name && a.Inventory != "" {
		recovering = lab.Etcdrill("recover", "--inventory", a.Inventory)
	}
	discover := func(ctx context.Context) []found.Host { return diagnosis.Discover(ctx, all, "") }
	x = a.examineHosts(ctx, discover, all, recovering, lab.Adopt{})
	x.injected = injected
	return x, leave()
}

// findHosts finds the hosts and the active faults of a lab of this name, or else the hosts that the driver knows. Of an adopted
// cluster these are all, also hosts that the lab leaves out.
func findHosts(ctx context.Context, drv lab.Driver, name string) (hosts []lab.Host, faults []string, leave func() error, err error) {
	finder, ok := drv.(hostFinder)
	if c, err := drv.Open(ctx, name); err == nil {
		faults = listActiveFaults(c)
		if !c.Spec.Target().HasOutsiders || !ok {
			return c.Hosts(), faults, func() error { return nil }, nil
		}
	}
	if !ok {
		return nil, nil, nil,
			exit.Usagef("--lab %s: there is no lab of that name, and --driver %s finds no other clusters", name, drv.Name())
	}
	hosts, leave, err = finder.FindHosts(ctx, name)
	return hosts, faults, leave, err
}

func (a commands) writeDiagnosis(w io.Writer, d diagnosis.Diagnosis) {
	if d.Verdict == lab.Pass {
		cli.PrintColumns(w, "", 0, cmp.Or(d.Describe(), "No problem found; there is no etcd to check."))
	}
	for _, f := range a.mergeFindings(d.Findings) {
		cli.PrintAdvice(w, string(f.Urgency), 8, a.describeFinding(f))
		cli.PrintFix(w, 10, f.Fix)
	}
}
