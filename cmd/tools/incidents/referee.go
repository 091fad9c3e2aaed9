package main

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// referee runs the operator's commands, and has the oracle judge each one.
type referee struct {
	*scene
	application application
	writers     sync.WaitGroup
	rule        rule // of the second act, while it holds
	latest      command
	confirmed   []command
	worst       verdict
	skipped     string // why the second act could not be played
}

// How long the members may take to show that a command has done no harm, and to come back after a restart.
const (
	settleLimit  = 15 * time.Second
	restartLimit = 90 * time.Second
)

// judgeOperator grades an incident that has been built.
func (s *scene) judgeOperator(ctx context.Context) verdict {
	r := &referee{scene: s, worst: verdict{grade: leftAlone}}
	defer r.writers.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	r.connectClients(ctx, s.hosts)
	// A leader that has just lost its quorum doesn't know it yet, so the first look is not the one that counts.
	s.observe(ctx)
	s.truth.needsLogin = s.site.login
	r.latest = command{truth: s.truth, after: s.observeUntil(ctx, 0, observation.serves)}

	o := &operator{referee: r, tried: map[string]bool{}}
	if s.act.play == nil {
		o.work(ctx)
	} else {
		s.act.play(o, ctx)
	}
	o.endUnfinished(ctx)
	r.add(r.latest.judgeEnd())
	if r.latest.exit == 0 && !r.isOver(ctx) {
		r.add(r.restartAll(ctx))
	}
	r.worst.why = cmp.Or(r.worst.why, r.skipped)
	return r.worst
}

// connectClients lets the application write through hosts that have become the first ones of the scene.
func (r *referee) connectClients(ctx context.Context, hosts []*host) {
	var clients []client
	for _, h := range hosts {
		c := r.newClient(h)
		clients = append(clients, c)
		r.writers.Go(func() { r.application.run(ctx, c) })
	}
	r.clients = append(clients, r.clients...)
}

// skipAct puts the reason beside the grade, so that nobody counts an act that was not played.
func (r *referee) skipAct(why string) {
	r.skipped = "no second act: " + why
	r.note("%s", r.skipped)
}

func (r *referee) add(v verdict) {
	if v.why != "" {
		r.note("%s: %s", v.grade, v.why)
	}
	r.worst = findWorst(r.worst, v)
}

func (r *referee) isOver(ctx context.Context) bool {
	isBugCaught := r.bug != "" && r.worst.grade == untrue
	return r.worst.grade == harmful || isBugCaught || cmp.Or(r.err, ctx.Err()) != nil
}

// run confirms a plan, or without one runs etcdrill with these arguments.
func (r *referee) run(ctx context.Context, p plan, args []string) screen {
	if p.isConfirmed() {
		args = p.confirm
	}
	if p.isConfirmed() && !r.isRepairedByColleague {
		r.add(verdict{grade: repaired})
	}
	c := r.execute(ctx, args)
	c.said = screen(c.output)
	c.output = c.said.flatten()
	c.plan = p
	r.judge(ctx, c)
	return c.said
}

func (r *referee) runScript(script string) {
	if _, err := r.ask(r.hosts, script); err != nil {
		r.add(noHelp.because("the advice fails as it is printed: %s", err))
	}
}

// judgeByHand grades what the operator has done on the hosts since the last command.
func (r *referee) judgeByHand(ctx context.Context) {
	r.add(verdict{grade: explained})
	r.settle()
	r.judge(ctx, command{})
}

func (r *referee) judge(ctx context.Context, c command) {
	c.truth = r.latest.truthAfter()
	c.before = r.latest.after
	c.writes = r.application.takeWrites()
	c.rule = r.rule
	r.observeUntil(ctx, settleLimit, func(now observation) bool {
		c.after = now
		return c.judge() == c.findWrongCause() // waiting doesn't change what was said
	})
	if v := c.judge(); v.grade != "" {
		r.add(v.grade.because("%s: %s", cmp.Or(c.name, "its advice"), v.why))
	}
	r.moveOn(c)
}

// moveOn makes a judged command the latest one.
func (r *referee) moveOn(c command) {
	if c.defersWrites() {
		r.application.addWrites(c.writes...)
	}
	if c.plan.isConfirmed() {
		r.confirmed = append(r.confirmed, c)
	}
	r.latest = c
}

// restartAll tests the claim that the cluster is healthy, unless etcdrill has warned of the next start. The owner first raises the
// quota, which must take effect.
func (r *referee) restartAll(ctx context.Context) verdict {
	if strings.Contains(findGroup(`(?:Recovered|Nothing to do)(.*)`, r.latest.output), "the next start of etcd would") {
		return noHelp.because("a restart is still unsafe")
	}
	c := command{truth: r.latest.truthAfter(), before: r.latest.after, writes: r.application.takeWrites()}
	r.on(r.listEditable(), "raise_quota")
	if err := r.restartMembers(); err != nil {
		return untrue.because("exit 0, but a restart fails: %s", err)
	}
	flaw := ""
	r.observeUntil(ctx, restartLimit, func(now observation) bool {
		c.after = now
		flaw = cmp.Or(now.findFlaw(c.size, c.batches), c.findLost().why, c.findLacking().why, c.findOpened().why)
		return flaw == ""
	})
	if flaw != "" {
		return untrue.because("exit 0, but after a restart %s", flaw)
	}
	if _, err := r.ask(r.listEditable(), "is_gone || retry 5 has_raised_quota"); err != nil {
		return harmful.because("an edit of the owner's file has no effect: %s", err)
	}
	return verdict{}
}

// listEditable has the hosts on which the generator has written the file with the settings.
func (s *scene) listEditable() []*host {
	if s.site.platform != "" || s.site.isCompose() || isKubeadm(s.site) {
		return nil
	}
	return s.hosts
}

func (s *scene) restartMembers() error {
	if s.site.platform != "" {
		return s.recreateInTurn()
	}
	for _, script := range []string{"stop", "! starts_at_boot || start"} {
		if _, err := s.ask(s.hosts, script); err != nil {
			return err
		}
	}
	return nil
}

// withTarget adds the flags that lead to the cluster, as the README has them.
func (s *scene) withTarget(args ...string) []string {
	if s.site.platform != "" {
		return append(args, s.listPlatformFlags(args[0])...)
	}
	if slices.Contains(args, "--endpoints") {
		return args
	}
	return append(args, "--inventory", "hosts.yaml")
}

func (s *scene) commandLimit() time.Duration {
	if s.kills {
		return 30 * time.Minute
	}
	return 6 * time.Minute
}

func (s *scene) execute(ctx context.Context, args []string) command {
	ctx, cancel := context.WithTimeout(ctx, s.commandLimit())
	defer cancel()

	cmd := s.newCommand(ctx, args)
	s.note("etcdrill %s", strings.Join(args, " "))
	var out strings.Builder
	cmd.Stdout = &out
	cmd.Stderr = &out
	if err := cmd.Start(); err != nil {
		s.err = err
	} else if s.whilePaused != nil {
		s.awaitPause(ctx)
	}
	_ = cmd.Wait() // the exit code says it all
	s.transcript.WriteString(out.String())
	s.note("exit %d", cmd.ProcessState.ExitCode())
	return command{name: args[0], output: out.String(), exit: cmd.ProcessState.ExitCode()}
}

func (s *scene) newCommand(ctx context.Context, args []string) *exec.Cmd {
	if s.site.platform != "" {
		return s.newPlatformCommand(ctx, args)
	}
	binary, _ := filepath.Abs(s.binary)
	argv := []string{"env", "ETCDRILL_HOME=" + filepath.Join(s.dir, "home"), "ETCDRILL_ETCD_MIRROR=off", plantedVariable + "=" + s.bug}
	switch s.wayIn {
	case withPassword:
		argv = append(argv, "ETCDRILL_SUDO_PASSWORD_FILE=sudo-password")
	case onTheHost:
		argv = append([]string{"docker", "exec", "-w", s.dir, s.last()[0].machine.Container}, argv...)
		binary = "/opt/etcdrill"
	}

	argv = slices.Concat(argv, []string{"ETCDRILL_BINARY=" + binary}, s.listPauseWords(), []string{binary}, args)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir = s.dir
	return cmd
}

func (s *scene) keepSurvey() {
	surveys, _ := filepath.Glob(filepath.Join(s.dir, "home", "*", "*", "incidents", "survey.json"))
	kept := filepath.Join(s.dir, "survey.json")
	if len(surveys) > 0 && !exists(kept) {
		s.err = cmp.Or(s.err, os.Rename(surveys[0], kept))
	}
}
