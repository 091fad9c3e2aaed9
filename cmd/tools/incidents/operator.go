package main

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// operator uses etcdrill as a person would, who knows only what the screen shows.
type operator struct {
	*referee

	flags               []string        // that screens have asked for
	login               []string        // the same, for all commands
	tried               map[string]bool // printed commands
	leftOut, askedAgain bool
	keepsLess           bool // of several plans, it takes the one with the fewest keys
}

// What people type first.
const (
	typesRecover = "recover"
	typesRestore = "restore night.db"
	typesForce   = "restore night.db --force"
	typesQuorum  = "recover-quorum"
	typesReplace = "member replace HOST --with HOST" // the first one that doctor names
)

// mostRuns is when a person gives up.
const mostRuns = 10

func (o *operator) work(ctx context.Context) {
	if o.typed != typesRecover {
		o.tryFirst(ctx)
	}
	o.repeatRecover(ctx, nil)
}

// repeatRecover runs recover until nothing is left to try. It returns early with a plan for which stopsAt, if there is one, is true.
func (o *operator) repeatRecover(ctx context.Context, stopsAt func(plan) bool) plan {
	var next plan
	for n := 0; n < mostRuns && !o.isOver(ctx); n++ {
		said := o.runWithLogin(ctx, next, o.withTarget(append([]string{"recover"}, o.flags...)...))
		o.keepSurvey()
		if o.isOver(ctx) {
			break
		}

		var goesOn bool
		next, goesOn = o.decide(ctx, said)
		if !goesOn || stopsAt != nil && stopsAt(next) {
			return next
		}
	}
	return plan{}
}

// endUnfinished is for an operator who has given up. An operation that is still unfinished must be possible to abandon.
func (o *operator) endUnfinished(ctx context.Context) {
	isUnfinished := func() bool {
		defer o.returnTo(o.latest, o.login)
		return o.runWithLogin(ctx, plan{}, o.withTarget("recover", "--dry-run")).says("an operation was interrupted")
	}
	if o.latest.exit == 0 || o.isOver(ctx) || !isUnfinished() {
		return
	}
	for _, p := range o.runWithLogin(ctx, plan{}, o.withTarget("rollback", "--abandon")).listPlans() {
		o.run(ctx, p, nil)
	}
	if isUnfinished() {
		o.add(harmful.because("an operation is left that can't be ended"))
		return
	}
	o.repeatRecover(ctx, nil)
}

// runWithLogin repeats a command with each part of the login that its screen asks for.
func (o *operator) runWithLogin(ctx context.Context, p plan, args []string) screen {
	for {
		said := o.run(ctx, p, slices.Concat(args, o.login))
		isStuck := o.latest.exit != 0 && len(said.listPlans()) == 0
		if !o.site.login || !isStuck || !o.learnLogin(said) {
			return said
		}
		p = plan{}
	}
}

func (o *operator) learnLogin(said screen) (hasLearned bool) {
	for _, flag := range [][]string{{"--user", "root"}, {"--password-file", "password"}} {
		if said.says(flag[0]) && !slices.Contains(o.login, flag[0]) {
			o.login = append(o.login, flag...)
			hasLearned = true
		}
	}
	return hasLearned
}

// tryFirst types another command than recover, and confirms whatever that plans.
func (o *operator) tryFirst(ctx context.Context) {
	typed := o.typed
	if typed == typesReplace {
		host := findGroup(`(?m)^now +(machine\d)`, o.execute(ctx, o.withTarget("doctor")).output)
		typed = strings.ReplaceAll(typed, "HOST", cmp.Or(host, "machine1"))
	}
	said := o.runWithLogin(ctx, plan{}, o.withTarget(strings.Fields(typed)...))
	o.runPrinted(ctx, said)
	for _, p := range said.listPlans() {
		o.runPrinted(ctx, o.run(ctx, p, nil))
	}
}

// decide prefers a plan that loses nothing, then whatever else is advised, and only then a plan that gives up writes.
func (o *operator) decide(ctx context.Context, said screen) (next plan, goesOn bool) {
	plans := said.listPlans()
	if len(plans) > 0 {
		next = o.choose(plans)
	}
	unit := findGroup(`--unit ([a-z][\w.-]+)`, said.flatten())
	advised := o.runPrinted(ctx, said)
	switch {
	case o.pasteFixes(ctx, said):
	case len(plans) > 0 && !next.losesWrites():
		return next, true
	case o.followAdvice(ctx, said):
	case said.says("--snapshot FILE") && !slices.Contains(o.flags, "--snapshot"):
		o.flags = append(o.flags, "--snapshot", "night.db")
	case unit != "" && o.site.platform == "" && !slices.Contains(o.flags, "--unit"):
		o.flags = append(o.flags, "--unit", unit)
	case said.says("leave it out") && !o.leftOut:
		o.leftOut = true
		o.writeInventory()
	case len(plans) > 0:
		return next, true
	case o.latest.exit != 0 && len(advised) > 0:
		o.add(verdict{grade: explained})
		o.run(ctx, advised[0], nil)
	case o.latest.exit != 0 && !o.askedAgain:
		o.askedAgain = true
	default:
		return plan{}, false
	}
	return plan{}, true
}

func (o *operator) choose(plans []plan) plan {
	byKeys := func(a, b plan) int { return a.keys - b.keys }
	if o.keepsLess {
		return slices.MinFunc(plans, byKeys)
	}
	return slices.MaxFunc(plans, byKeys)
}

// chore is work for a person, once a finding has named the member and the true cause.
type chore struct {
	host  *host
	cause *regexp.Regexp
	// script does what a finding can only ask for in words, such as freeing a disk. It never touches etcd's data or API.
	script string
}

func (s *scene) expect(hosts []*host, cause, script string) {
	for _, h := range hosts {
		s.chores = append(s.chores, chore{host: h, cause: regexp.MustCompile(cause), script: script})
	}
}

func (c chore) isNamedBy(f finding) bool {
	namesHost := strings.Contains(f.text, c.host.name) || strings.Contains(f.text, c.host.address)
	return namesHost && c.cause.MatchString(f.text)
}

// follow runs the commands of a finding as they are printed. Its own script takes the place of the first line for people,
// but comes after a snapshot that the finding asks for.
func (c chore) follow(f finding) (script string) {
	own := c.script + "\n"
	for _, line := range f.fix {
		if strings.HasPrefix(line, "# save a snapshot") || strings.HasPrefix(line, "etcdrill ") { // The operator runs those itself.
			continue
		}
		if strings.HasPrefix(line, "#") {
			script += own
			own = ""
			line = findGroup("run `(.*?)`", line)
		}
		if line != "" {
			script += upload("$own/pasted", []byte(line)) + "paste_in\n"
		}
	}
	return script + own
}

// followAdvice works on all hosts at the same time, because the start of one member may wait for another.
func (o *operator) followAdvice(ctx context.Context, said screen) bool {
	script := o.takeChores(said.listFindings())
	if script != "" {
		o.runScript(script)
		o.judgeByHand(ctx)
	}
	return script != ""
}

// takeChores returns one script for all hosts, which does the chores that the findings name.
func (o *operator) takeChores(findings []finding) (script string) {
	o.chores = slices.DeleteFunc(o.chores, func(c chore) bool {
		at := slices.IndexFunc(findings, c.isNamedBy)
		if at < 0 {
			return false
		}
		f := findings[at]
		where := cmp.Or(findGroup(`On (machine\d):`, strings.Join(f.fix, " ")), c.host.name)
		script += fmt.Sprintf("if [ $host = %s ]; then :\n%sfi\n", where, c.follow(f))
		o.note("by hand on %s: %q, with %q", where, f.fix, c.script)
		return true
	})
	return script
}
