package drill

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/etcdrill/etcdrill/lab"
)

// Plan writes what a drill would do, in order: what is provisioned, every step
// with the members that it concerns. It changes nothing. lacks says why the drill would be skipped,
// nil when it would run.
func Plan(w io.Writer, d *lab.Drill, driver string, lacks []string) {
	p := &printer{w: w}
	p.line("drill    %s: %s", d.Name, d.Title)
	for i, l := range Wrap(d.Why, 90) {
		p.line("%-8s %s", map[bool]string{true: "why", false: ""}[i == 0], l)
	}
	s := d.Cluster
	if target := s.Target(); target.IsConfined {
		p.contained(target)
	} else if a := s.Adopt; a != nil {
		p.adopted(a, driver)
	} else {
		p.line("cluster  %d members%s on driver %s, TLS %s%s, heartbeat %s, election %s: quorum %d, %d may be lost", s.Members,
			map[bool]string{true: fmt.Sprintf(" and %d spare hosts", s.Spares)}[s.Spares > 0], driver, s.TLS, map[bool]string{true: ", found by DNS"}[s.ByDNS()], s.Heartbeat, s.Election, lab.Quorum(s.Members), lab.Tolerates(s.Members))
	}
	if len(s.Flags) > 0 {
		p.line("flags    %s", lab.Printable(FindValue(&s, "flags")))
	}
	for _, text := range DescribeSetting(s.Setting()) {
		p.line("setting  %s", lab.Printable(text))
	}
	if d.Load != nil {
		rate := "as fast as they can"
		if d.Load.Rate > 0 {
			rate = fmt.Sprintf("%g/s", d.Load.Rate)
		}
		p.line("load     %d clients, %s, on %d keys; outage resolution %s", d.Load.Clients, rate, d.Load.Keys, d.Load.Probe+d.Load.Backoff)
	}
	for i, l := range d.ListCommands() {
		if i == 0 {
			p.line("commands on this machine, which need --allow-commands:")
		}
		p.line("         %s", l)
	}
	for _, l := range lacks {
		p.line("SKIPPED  %s", l)
	}
	if err := CheckAdopted(d); err != nil && !s.Target().IsConfined { // Containers need no mark, and `run` has checked the rest.
		for l := range strings.SplitSeq(err.Error(), "\n") {
			p.line("REFUSED  %s", l)
		}
	}
	p.line("")
	if len(d.Prepare) > 0 {
		p.steps(d.Prepare, "p", "")
		p.line("         measuring begins here")
	}
	p.steps(d.Steps, "", "")
	if d.End.Skip == "" {
		p.line("end      heal what is left; then %s voters, %d learners, one leader, no alarm, equal hashes", describeVoters(d), d.End.Learners)
	} else {
		p.line("end      heal what is left; final state not checked: %s", d.End.Skip)
	}
	for _, e := range ListExpectations(d) {
		p.line("expect   %s%s", e.Text, map[bool]string{true: "  (in every drill)"}[e.Standard])
	}
}

func describeVoters(d *lab.Drill) string {
	voters, mayReturn := ExpectedVoters(d, d.Cluster.Members)
	switch {
	case voters == 0:
		return "as many"
	case mayReturn:
		return fmt.Sprintf("%d or %d", voters, d.Cluster.Members)
	}
	return fmt.Sprint(voters)
}

type printer struct{ w io.Writer }

// adopted says what adopting a cluster does to its hosts.
func (p *printer) adopted(a *lab.Adopt, driver string) {
	hosts := "all hosts in the inventory"
	if len(a.Hosts) > 0 {
		hosts = strings.Join(a.Hosts, ", ")
	}
	p.line("cluster  %s, adopted by driver %s: unit %s on %s", a.Name, driver, a.FullUnit(), hosts)
	if a.ReadOnly() {
		p.line("         read-only: nothing is installed on its hosts or written to it")
		return
	}
	p.line("         marked hosts get an agent, which undoes every fault if etcdrill dies")
	p.line("         systemd doesn't restart the unit until the lab is removed")
	p.line(ownKeys)
}

const ownKeys = "         keys named in steps are stored under " + lab.OwnPrefix + " and deleted at the end"

// contained is adopted for members in containers.
func (p *printer) contained(target lab.Target) {
	p.line("cluster  %s; each member gets a tool container", target.Direct.Title)
	if target.CanWrite {
		p.line("         a crashed or stopped member is held, and stays so if etcdrill dies")
		p.line(ownKeys)
	}
}

func (p *printer) line(format string, args ...any) {
	fmt.Fprintln(p.w, strings.TrimRight(fmt.Sprintf(format, args...), " "))
}

func (p *printer) steps(steps []lab.Step, prefix, indent string) {
	for i := range steps {
		s := &steps[i]
		n := fmt.Sprintf("%s%d", prefix, i+1)
		switch s.Kind {
		case "repeat":
			p.line("%4s  %srepeat %d times%s", n, indent, s.Times, explainStep(s))
			p.steps(s.Steps, n+".", indent+"  ")
			continue
		case "parallel":
			p.line("%4s  %sat the same time%s", n, indent, explainStep(s))
			p.steps(s.Steps, n+".", indent+"  ")
			continue
		}
		if s.Kind == "ask" {
			p.ask(s.Question, n, indent)
			continue
		}
		if s.Kind == "exercise" {
			p.exercise(s.Exercise, n, indent)
			continue
		}
		text := strings.TrimSpace(s.Name + " " + strings.Join(DescribeStep(s, nil), ", "))
		p.line("%4s  %s%s %s%s", n, indent, s.Kind, text, explainStep(s))
		// Only a command that the file alone decides is known before the run. The
		// report of a run has all of them.
		if c, ok := s.Args.(lab.CommandShower); ok {
			p.line("      %s  $ %s", indent, lab.Quote(c.Command()))
		} else if d, ok := s.Args.(lab.Documented); ok {
			p.line("      %s  %s", indent, d.Doc())
		}
	}
}

// ask prints a question without what would tell the answer.
func (p *printer) ask(q *lab.Question, n, indent string) {
	p.line("%4s  %sask %s", n, indent, q.Text)
	for i, c := range q.Choices {
		p.line("      %s  %d  %s", indent, i+1, c)
	}
}

func explainStep(s *lab.Step) string {
	if s.Why == "" {
		return ""
	}
	return "  # " + s.Why
}

var unbreakable = regexp.MustCompile("(?:`[^`\n]*`|\\S)+")

// Wrap breaks text into lines of at most n letters. A command in backquotes counts as one word, so that it can be pasted.
func Wrap(text string, n int) []string {
	var lines []string
	line := ""
	for _, w := range unbreakable.FindAllString(text, -1) {
		if line != "" && utf8.RuneCountInString(line)+1+utf8.RuneCountInString(w) > n {
			lines = append(lines, line)
			line = ""
		}
		if line != "" {
			line += " "
		}
		line += w
	}
	if line != "" {
		lines = append(lines, line)
	}
	return lines
}
