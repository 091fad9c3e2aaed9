package drills

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/shlex"
	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/apps"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/suite"
	"github.com/etcdrill/etcdrill/reports"
)

// appTest has the flags of `etcdrill test`.
type appTest struct {
	commands
	program                       suite.Program
	probe, leader, follows, setup string
	env, files, only              []string
	tls, print                    bool
	parallel                      int
	out                           string
}

func (a commands) test() *cobra.Command {
	t := &appTest{commands: a}
	cmd := &cobra.Command{
		Use:   "test [flags] -- COMMAND [ARG...]",
		Short: "Test your application against twelve etcd faults",
		Long: `test starts your program against a new lab for each fault, and checks that it
recovers. A program that exits fails. Faults that none of your probes can judge
are skipped. The exit codes are those of run.

The program finds etcd in $ETCDCTL_ENDPOINTS. Its arguments, --env, --file and the
probes may also use ${etcd.endpoints}, ${etcd.hosts}, ${app.port} (a free port),
${app.name} and ${app.dir}. Put them in single quotes, so that your shell leaves
them alone. More: etcdrill help applications.

Faults: ` + strings.Join(caseNames(), ", ") + ".",
		RunE: func(cmd *cobra.Command, args []string) error {
			cases, err := t.check(args)
			if err != nil {
				return err
			}
			if t.print {
				return t.printDrills(cases)
			}
			return t.run(cmd.Context(), cases)
		},
	}
	f, p := cmd.Flags(), &t.program
	f.SetInterspersed(false)
	f.StringVar(&t.probe, "probe", "", "a `URL` or a command that succeeds only while the program can use etcd")
	f.StringVar(&t.leader, "leader", "", "a `URL` or a command that succeeds only for the instance that leads")
	f.StringVar(&t.follows, "follows", "", "in `KEY=URL`, the URL (or a command) must show what etcdrill last wrote to the key")
	f.StringVar(&p.Value, "value", suite.Token, "what to write to that key; "+suite.Token+" stands for the word that must show")
	f.IntVar(&p.Instances, "instances", 1, "run this many copies of the program")
	f.DurationVar(&p.TTL, "ttl", 5*time.Second, "TTL of the program's leases")
	f.DurationVar(&p.Within, "within", 0, "time that the program has to recover (default: the TTL and 15s)")
	f.StringArrayVar(&t.env, "env", nil, "set `NAME=VALUE` for the program (repeatable)")
	f.StringArrayVar(&t.files, "file", nil, "copy this `file` to ${app.dir}, with its placeholders filled (repeatable)")
	f.StringVar(&t.setup, "setup", "", "run this `command` before the program starts, such as etcdctl put")
	f.BoolVar(&t.tls, "tls", false, "use https, with $ETCDCTL_CACERT, $ETCDCTL_CERT and $ETCDCTL_KEY")
	f.BoolVar(&p.App.Login, "login", false, "the program logs in if it gets $ETCDCTL_USER and $ETCDCTL_PASSWORD")
	f.BoolVar(&p.App.Restart, "restart", false, "restart the program when it exits, instead of failing")
	f.StringSliceVar(&t.only, "only", nil, "run only these `faults`")
	f.BoolVar(&t.print, "print", false, "print the drills instead of running them")
	f.IntVar(&t.parallel, "parallel", 0, "run this many faults at once (default: 3 if the program uses ${app.port}, else 1)")
	cli.EtcdFlag(cmd, &p.Etcd)
	OutFlag(cmd, &t.out)
	_ = cmd.RegisterFlagCompletionFunc("only", cobra.FixedCompletions(caseNames(), cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

func caseNames() (names []string) {
	for _, c := range suite.Cases() {
		names = append(names, c.Name)
	}
	return names
}

// check completes the program from the flags, and returns the cases that were chosen.
func (t *appTest) check(args []string) (cases []suite.Case, err error) {
	p := &t.program
	switch {
	case len(args) == 0:
		return nil, exit.Usagef("test: expected the command that starts your program").Advise("etcdrill test --probe http://127.0.0.1:8080/health -- ./my-service")
	case t.probe+t.leader+t.follows == "":
		return nil, exit.Usagef("test: nothing would tell whether %s works", args[0]).Advise("add --probe, --leader or --follows before the command")
	case p.Instances < 1 || p.Instances > 9:
		return nil, exit.Usagef("--instances %d: expected 1 to 9", p.Instances)
	case p.TTL < time.Second || p.Within < 0 || t.parallel < 0:
		return nil, exit.Usagef("expected a --ttl of at least 1s, and no negative --within or --parallel")
	case !strings.Contains(p.Value, suite.Token):
		return nil, exit.Usagef("--value %s: expected the word %s in it", p.Value, suite.Token)
	}
	if _, err := exec.LookPath(args[0]); err != nil && !t.print {
		return nil, exit.Usagef("test: %s", err).Advise("give the program and its arguments as separate words, such as -- ./my-service --verbose")
	}
	p.App.Command, p.App.Plain, p.Within = args, !t.tls, cmp.Or(p.Within, p.TTL+15*time.Second)
	if err := t.readSettings(); err != nil {
		return nil, err
	}
	if err := t.readProbes(); err != nil {
		return nil, err
	}
	for _, name := range t.only {
		if !slices.Contains(caseNames(), strings.TrimSpace(name)) {
			return nil, exit.Usagef("--only: there is no fault %q%s", name, drill.ListChoices(name, caseNames()))
		}
	}
	return slices.DeleteFunc(suite.Cases(), func(c suite.Case) bool {
		return t.only != nil && !slices.ContainsFunc(t.only, func(name string) bool { return strings.TrimSpace(name) == c.Name })
	}), nil
}

func (t *appTest) readSettings() (err error) {
	app := &t.program.App
	app.Env, app.Files = map[string]string{}, map[string]string{}
	for _, setting := range t.env {
		name, value, ok := strings.Cut(setting, "=")
		if !ok || name == "" {
			return exit.Usagef("--env %s: expected NAME=VALUE", setting)
		}
		app.Env[name] = value
	}
	for _, file := range t.files {
		text, err := lab.ReadInput(file, 64<<10)
		if err != nil {
			return exit.Usagef("--file: %s", err)
		}
		app.Files[filepath.Base(file)] = lab.DecodeText(text)
	}
	if t.program.Setup, err = shlex.Split(t.setup); err == nil {
		err = drill.CheckPlaceholders(t.program.Setup, nil)
	}
	if err != nil {
		return exit.Usagef("--setup: %s", err)
	}
	if err := drill.CheckPlaceholders(app.Texts(), []string{"app"}); err != nil {
		return exit.Usagef("test: %s", err)
	}
	return nil
}

func (t *appTest) readProbes() error {
	p := &t.program
	key, shown, _ := strings.Cut(t.follows, "=")
	if p.Key = key; t.follows != "" && (key == "" || shown == "" || strings.Contains(key, "://")) {
		return exit.Usagef("--follows %s: expected KEY=URL, such as color=http://127.0.0.1:8080/color", t.follows)
	}
	for _, f := range []struct {
		flag, text string
		to         **lab.ProbeSpec
	}{{"--probe", t.probe, &p.Health}, {"--leader", t.leader, &p.Leader}, {"--follows", shown, &p.Follows}} {
		if f.text == "" {
			continue
		}
		words, err := shlex.Split(f.text)
		spec := &lab.ProbeSpec{Command: words}
		if text := strings.TrimSpace(f.text); strings.HasPrefix(text, "http://") || strings.HasPrefix(text, "https://") {
			spec, err = &lab.ProbeSpec{HTTP: []string{text}}, nil
		} else if err == nil && len(words) > 0 && words[0] != "etcdctl" && !t.print {
			_, err = exec.LookPath(words[0])
		}
		if err = cmp.Or(err, spec.Valid(), drill.CheckPlaceholders(spec.Texts(), []string{"app"})); err != nil {
			return exit.Usagef("%s: %s", f.flag, err).Advise("expected a URL that begins with http:// or https://, or a command")
		}
		if p.Instances > 1 && !spec.IsPerApp() {
			return exit.Usagef("%s %s: this is the same for all %d instances", f.flag, f.text, p.Instances).Advise("use '${app.port}' or '${app.name}' here and in the program's arguments")
		}
		*f.to = spec
	}
	return nil
}

func (t *appTest) printDrills(cases []suite.Case) error {
	var texts []string
	for _, c := range cases {
		if lacks := t.program.Lacks(c); lacks != "" {
			t.Say("%s is left out: it needs %s", c.Name, lacks)
		} else {
			texts = append(texts, t.program.Drill(c))
		}
	}
	if len(texts) > 1 {
		t.Say("a file holds one drill: choose it with --only, and run it with `etcdrill run --allow-commands FILE`")
	}
	return t.Print(texts, func() { fmt.Fprint(t.Out, strings.Join(texts, "---\n")) })
}

func (t *appTest) run(ctx context.Context, cases []suite.Case) error {
	p := t.program
	var work []Job
	var results []suite.Result
	byDrill := map[string]suite.Case{}
	add := func(r suite.Result) {
		if results = append(results, r); t.Output != "json" {
			t.writeResult(r)
		}
	}
	for _, c := range cases {
		if p.Lacks(c) != "" {
			add(p.Skip(c))
			continue
		}
		d, err := drill.Parse(c.Name+".yaml", []byte(p.Drill(c)), t.Parts.Catalog, nil)
		if err != nil {
			return exit.Usagef("%s", err)
		}
		byDrill[d.Name], work = c, append(work, Job{Drill: d, Seed: cli.AnySeed(), Repeat: repeatOnly(t.Args, c.Name)})
	}
	drv, err := t.OpenNew()
	if err != nil {
		return err
	}
	if t.parallel == 0 && strings.Contains(strings.Join(p.App.Texts(), " "), "${app.port}") {
		t.parallel = 3
	}
	b := &Batch{App: t.App, Driver: drv, Out: t.out, Keep: engine.KeepNever, Quiet: !t.Verbose || t.parallel > 1, Apps: apps.Start}
	b.Ended = func(r *lab.Report, dir string) {
		result := p.Explain(byDrill[r.Drill], r)
		result.Report, r.Verdict = dir, result.Verdict // for the exit code
		b.stopped = b.stopped || result.Unstarted
		add(result)
	}
	start := time.Now()
	if t.Output != "json" && len(work) > 0 {
		t.Say("running %s, %d at a time", lab.Counted(len(work), "fault"), min(len(work), max(1, t.parallel)))
	}
	ended := b.run(ctx, work, max(1, t.parallel))
	if len(work) == 0 {
		ended = &exit.Error{Code: exit.Trouble} // nothing was tested
	}
	if ctx.Err() != nil {
		ended = &exit.Error{Code: exit.Interrupted}
	}
	return cmp.Or(t.Print(results, func() { t.writeSummary(results, len(cases), time.Since(start)) }), ended)
}

// repeatOnly is the command line with --only for one fault.
func repeatOnly(args []string, fault string) []string {
	out := []string{"etcdrill"}
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "--":
			return append(out, args[i:]...)
		case arg == "--only":
			i++
		case arg == "test" && !slices.Contains(out, arg):
			out = append(out, arg, "--only", fault)
		case !strings.HasPrefix(arg, "--only="):
			out = append(out, arg)
		}
	}
	return out
}

func (t *appTest) writeResult(r suite.Result) {
	if r.Verdict == lab.Skipped {
		fmt.Fprintf(t.Out, "%-7s %-14s %s\n", r.Verdict, r.Fault, lab.Printable(r.Reason))
		return
	}
	word := string(r.Verdict)
	if r.Verdict != lab.Pass {
		word = strings.ToUpper(word)
	}
	fmt.Fprintf(t.Out, "%-7s %-14s %-46s %5.1fs\n", word, r.Fault, r.Title, r.Duration)
	if r.Verdict == lab.Pass {
		return
	}
	for _, part := range [][2]string{{"Saw:", r.Reason}, {"Usual cause:", r.Cause}, {"Fix:", r.Fix}, {"Report:", filepath.Join(r.Report, reports.FileHTML)}} {
		for _, line := range drill.Wrap(lab.Printable(part[1]), min(cli.TerminalWidth(os.Stdout, 80), 100)-16) {
			fmt.Fprintf(t.Out, "  %-13s%s\n", part[0], line)
			part[0] = ""
		}
	}
}

func (t *appTest) writeSummary(results []suite.Result, chosen int, took time.Duration) {
	counts := map[lab.Verdict]int{"": chosen - len(results)}
	for _, r := range results {
		counts[r.Verdict]++
	}
	parts := []string{fmt.Sprintf("%d passed", counts[lab.Pass])}
	for _, v := range [][2]string{{"fail", "failed"}, {"error", "could not be tested"}, {"inconclusive", "inconclusive"}, {"skipped", "skipped"}, {"", "not run"}} {
		if n := counts[lab.Verdict(v[0])]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, v[1]))
		}
	}
	fmt.Fprintf(t.Out, "\n%s in %s\n", strings.Join(parts, ", "), took.Round(time.Second))
}
