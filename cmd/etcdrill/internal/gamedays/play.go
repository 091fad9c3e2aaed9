package gamedays

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/drivers/apps"
	"github.com/etcdrill/etcdrill/drivers/existing"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/gameday"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
	"github.com/etcdrill/etcdrill/reports"
)

// play is one run of the drill.
type play struct {
	*command
	site *existing.Site
	id   string

	console *gameday.Console // nil with a runbook
	struck  bool
}

// run fits the drill to a cluster that was found to be like this.
func (p *play) run(ctx context.Context, found lab.Spec) error {
	driver, spec, err := p.site.ForGameDay(ctx)
	if err != nil {
		return err
	}
	spec.Election = found.Election
	d, err := drill.Parse("gameday.yaml", []byte(p.WriteDrill(p.seed, spec)), p.Parts.Catalog, nil)
	if err != nil {
		return err
	}
	d.Cluster = spec
	if times := max(p.slow, found.Slower); times > 1 { // the window and the objectives stay as they were given
		d.Cluster.Slower = times
		d.Load.Probe *= time.Duration(times)
		d.Load.Timeout *= time.Duration(times)
	}
	p.connectSteps(d)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	b := &drills.Batch{App: p.App, Driver: driver, Out: p.out, Keep: engine.KeepNever, Apps: apps.Start,
		Json: p.JSON(), Quiet: p.Quiet || p.JSON() || p.surprise, Tell: func(e lab.Event) { p.follow(ctx, e) }}
	b.One(ctx, drills.Job{ID: p.id, Drill: d, Seed: p.seed, Repeat: p.repeatCommand(), Cluster: p.nameCluster()})
	return b.Finish()
}

// nameCluster says what the report calls the cluster.
func (p *play) nameCluster() string {
	if p.practice != nil {
		return "practice lab"
	}
	return p.cmd.Flags().Lookup("inventory").Value.String()
}

// connectSteps gives the steps what no drill file can say.
func (p *play) connectSteps(d *lab.Drill) {
	if len(p.Runbook) == 0 {
		p.console = &gameday.Console{In: os.Stdin, Out: p.Err}
		if p.practice != nil {
			p.console.Shell = p.practice.Shell
		}
	}
	for s := range d.Each {
		switch step := s.Args.(type) {
		case *gameday.Recovered:
			step.Hosts = p.site.Bare().Hosts()
		case *gameday.Runbook:
			step.Person = p.console
			step.Secret = p.surprise
			if p.console != nil || p.surprise {
				step.Advise = p.askRecover
			}
			if p.practice != nil {
				step.Env = []string{"ETCDRILL_HOME=" + p.practice.Dir}
				step.Guide = p.practice.Guide
			}
		}
	}
}

// follow shows as much of a surprise as gives nothing away.
func (p *play) follow(ctx context.Context, e lab.Event) {
	isMilestone := e.Kind == lab.EventMilestone
	if isMilestone && e.Name == lab.MilestoneDisaster {
		p.struck = true
		if p.console != nil {
			p.console.Strike()
		}
	}
	switch {
	case !p.surprise:
	case e.Kind == lab.EventPhase && e.Text == "steps":
		p.Say("Something will happen within %s. This screen won't say when.", p.Window)
		if p.console != nil {
			p.console.Open(ctx)
		}
	case e.Kind == lab.EventOutput && !p.Quiet:
		fmt.Fprint(p.Err, reports.PlainOutput(e.Output))
	case isMilestone && e.Name == lab.MilestoneFinished:
		p.Say("judging the cluster")
	}
}

// askRecover changes nothing.
func (p *play) askRecover(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(p.slow)*time.Minute)
	defer cancel()
	r := incident.Recovery{Target: p.site, NewEnv: p.Parts.NewEnv, Tell: func(lab.Event) {}}
	a, err := r.Assess(ctx)
	if err := errors.Join(err, p.site.Leave(ctx)); err != nil {
		return "Not known: " + err.Error()
	}
	switch {
	case len(a.Plans) > 0:
		return a.Plans[0].Summary + ". Data loss: " + a.Plans[0].DescribeLoss()
	case a.Refusal != "":
		return "Stop and say: " + a.Refusal
	case len(a.Findings) > 0:
		return "Change nothing, and say: " + a.Findings[0].Headline()
	}
	return "Change nothing"
}

// repeatCommand lacks the code, which is another one after a restore.
func (p *play) repeatCommand() []string {
	own, runbook := cli.SplitAtDashes(p.Args)
	argv := append([]string{"etcdrill"}, cli.WithoutFlag(cli.WithoutFlag(own, "--confirm"), "--seed")...)
	return slices.Concat(argv, []string{"--seed", fmt.Sprint(p.seed)}, runbook)
}
