package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// operator runs recover as a user would. It knows which data it needs, and nothing else that recover has not printed.
type operator struct {
	*scene
	seen *outcome

	hasSnapshot, leftOut, askedAgain bool
}

// plan is one that recover offers.
type plan struct {
	text    string
	confirm []string
}

func (p plan) losesWrites() bool { return p.confirm[0] == "--lose-writes" }

// mostRuns is when a person gives up.
const mostRuns = 10

func (o *operator) work(ctx context.Context) {
	if o.disaster.name == noDisaster {
		o.run(ctx, "doctor")
		o.seen.falseAlarm = o.seen.exit == 1
	}

	var confirm []string
	for range mostRuns {
		args := append([]string{"recover"}, confirm...)
		if o.site.login {
			args = append(args, "--user", "root", "--password-file", "password")
		}
		if o.hasSnapshot {
			args = append(args, "--snapshot", "night.db")
		}
		said := o.run(ctx, args...)
		o.keepSurvey()

		var goesOn bool
		confirm, goesOn = o.decide(said)
		if !goesOn || ctx.Err() != nil {
			return
		}
	}
}

// decide prefers a plan that loses nothing, then whatever else is advised, and only then a plan that gives up writes.
func (o *operator) decide(said string) (confirm []string, goesOn bool) {
	best, hasPlan := o.choose(parsePlans(said))
	switch {
	case hasPlan && !best.losesWrites():
	case o.doChores(said):
		o.seen.byHand = true
		return nil, true
	case !o.hasSnapshot && strings.Contains(said, "--snapshot FILE"):
		o.hasSnapshot = true
		return nil, true
	case !o.leftOut && len(o.hosts) < o.site.members && strings.Contains(said, "leave it out"):
		o.leftOut = true
		o.writeInventory()
		return nil, true
	case hasPlan:
		o.seen.lossConfirmed = true
	case o.seen.exit != 0 && !o.askedAgain:
		o.askedAgain = true
		return nil, true
	default:
		return nil, false
	}
	o.seen.confirmed = true
	return best.confirm, true
}

// run returns the output as one line.
func (o *operator) run(ctx context.Context, args ...string) string {
	ctx, cancel := context.WithTimeout(ctx, 6*time.Minute)
	defer cancel()

	cmd := o.newCommand(ctx, append(args, "--inventory", "hosts.yaml"))
	o.note("etcdrill %s", strings.Join(args, " "))
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		o.err = err
	}
	o.seen.exit = cmd.ProcessState.ExitCode()
	o.seen.failed = o.seen.failed || o.seen.exit == 3
	o.transcript.Write(out)
	o.note("exit %d", o.seen.exit)

	said := strings.Join(strings.Fields(string(out)), " ")
	o.seen.wrongClaim = cmp.Or(o.seen.wrongClaim, o.findWrongClaim(said))
	return said
}

func (o *operator) newCommand(ctx context.Context, args []string) *exec.Cmd {
	binary, _ := filepath.Abs(o.binary)
	argv := []string{"env", "ETCDRILL_HOME=" + filepath.Join(o.dir, "home"), "ETCDRILL_ETCD_MIRROR=off"}
	switch o.wayIn {
	case withPassword:
		argv = append(argv, "ETCDRILL_SUDO_PASSWORD_FILE=sudo-password")
	case onTheHost:
		containers, _ := os.ReadFile(filepath.Join(o.machines, "containers"))
		argv = append([]string{"docker", "exec", "-w", o.dir, strings.Fields(string(containers))[o.last()[0].number-1]}, argv...)
		binary = "/opt/etcdrill"
	}

	argv = slices.Concat(argv, []string{"ETCDRILL_BINARY=" + binary, binary}, args)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir = o.dir
	return cmd
}

func (o *operator) keepSurvey() {
	surveys, _ := filepath.Glob(filepath.Join(o.dir, "home", "*", "*", "incidents", "survey.json"))
	kept := filepath.Join(o.dir, "survey.json")
	if len(surveys) > 0 && !exists(kept) {
		o.err = cmp.Or(o.err, os.Rename(surveys[0], kept))
	}
}

// parsePlans finds the plans that the last screen offers.
func parsePlans(said string) (plans []plan) {
	said = said[max(0, strings.LastIndex(said, "What is wrong")):]
	for _, match := range regexp.MustCompile(`(?:--lose-writes )?--confirm (\w+)`).FindAllStringSubmatch(said, -1) {
		_, text, _ := strings.Cut(said, "with the code "+match[1])
		text, _, _ = strings.Cut(text, "Data loss:")
		plans = append(plans, plan{text: text, confirm: strings.Fields(match[0])})
	}
	return plans
}

// choose takes the plan whose source has the most batches, and of these the first.
func (o *operator) choose(plans []plan) (best plan, found bool) {
	source := regexp.MustCompile(`(?:data of|copy) ((?:machine\d(?:, )?)+)(?::(/\S+))?`)
	most := -1
	for _, p := range plans {
		hosts := o.hosts
		dirs := "$data/member $wal"
		if match := source.FindStringSubmatch(p.text); match != nil {
			hosts = slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return !strings.Contains(match[1], h.name) })
			dirs = cmp.Or(match[2], dirs)
		}
		if n := len(o.findBatches(hosts, dirs)); n > most {
			most = n
			best = p
		}
	}
	return best, len(plans) > 0
}

func (o *operator) doChores(said string) bool {
	before := len(o.chores)
	o.chores = slices.DeleteFunc(o.chores, func(c chore) bool {
		match := c.cause.FindStringSubmatch(said)
		if match == nil {
			return false
		}
		_, err := o.ask(c.hosts, fmt.Sprintf("set -- %q\n%s", append(match, "")[1], c.script))
		o.note("by hand: %s: %v", c.script, err)
		return true
	})
	if len(o.chores) == before {
		return false
	}
	o.settle()
	return true
}
