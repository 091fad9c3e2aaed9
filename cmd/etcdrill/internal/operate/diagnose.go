package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// hostFinder is a driver that finds the hosts of a cluster without a lab. leave removes what it
// needed there.
type hostFinder interface {
	FindHosts(ctx context.Context, cluster string) (hosts []lab.Host, leave func() error, err error)
}

// explainCluster prints what is wrong with a cluster that exists.
func (a commands) explainCluster(ctx context.Context, name string) (err error) {
	a.Interrupts.Set(cli.Temporary)
	hosts, leave, err := a.findHosts(ctx, name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, leave()) }()
	described := readHosts(ctx, hosts)
	findings := diagnosis.Explain(described, diagnosis.ReadUpgrades(ctx, described, hosts), time.Now())
	if err := a.Print(findings, func() { writeFindings(a.Out, findings, len(hosts)) }); err != nil {
		return err
	}
	switch {
	case len(findings) > 0 && findings[0].Urgency == diagnosis.Now:
		return &exit.Error{Code: exit.Fail, Text: ""}
	case len(findings) > 0 && findings[0].Urgency == diagnosis.Unknown:
		return &exit.Error{Code: exit.Unknown, Text: ""}
	}
	return nil
}

// readHosts describes all hosts, and asks their etcds.
func readHosts(ctx context.Context, hosts []lab.Host) []found.Host {
	out := make([]found.Host, len(hosts))
	lab.Each(hosts, func(i int, h lab.Host) error {
		bound, cancel := context.WithTimeout(ctx, 2*time.Minute) // a host may be very busy
		defer cancel()
		out[i] = found.Read(bound, h)
		return nil
	})
	found.FindUses(out)
	found.Ask(ctx, out, hosts)
	_ = lab.Each(hosts, func(i int, h lab.Host) error {
		bound, cancel := context.WithTimeout(ctx, 2*time.Minute)
		defer cancel()
		out[i].ReadDetails(bound, h)
		return nil
	})
	return out
}

func (a commands) findHosts(ctx context.Context, name string) ([]lab.Host, func() error, error) {
	drv, err := a.OpenFor(name)
	if err != nil {
		return nil, nil, err
	}
	if drv.Name() == local.Name {
		return nil, nil, exit.Usagef("--cluster %s: expected a cluster on hosts of its own: --driver ssh --inventory FILE, or --driver kind", name).Advise("`etcdrill status` shows a lab on this machine")
	}
	return findHosts(ctx, drv, name)
}

// findHosts finds the hosts of a lab of this name, or else those that the driver knows. Of an adopted
// cluster these are all, also hosts that the lab leaves out.
func findHosts(ctx context.Context, drv lab.Driver, name string) ([]lab.Host, func() error, error) {
	finder, ok := drv.(hostFinder)
	if c, err := drv.Open(ctx, name); err == nil && (!c.Spec.IsAdopted() || !ok) {
		return c.Hosts(), func() error { return nil }, nil
	}
	if !ok {
		return nil, nil, exit.Usagef("--cluster %s: there is no lab of that name, and --driver %s finds no other clusters", name, drv.Name())
	}
	return finder.FindHosts(ctx, name)
}

func writeFindings(w io.Writer, findings []diagnosis.Finding, hosts int) {
	if len(findings) == 0 {
		fmt.Fprintf(w, "nothing is wrong on the %d hosts\n", hosts)
		return
	}
	for _, f := range findings {
		what := f.What
		if f.Host != "" {
			what = f.Host + ": " + what
		}
		cli.PrintColumns(w, string(f.Urgency), 8, what)
		for _, command := range f.Fix {
			fmt.Fprintf(w, "          %s\n", command)
		}
	}
}
