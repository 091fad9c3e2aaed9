package operate

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
)

// screen prints what recover has found, and what it would do.
type screen struct {
	commands
	cmd     *cobra.Command
	cluster *lab.Cluster
	labName string // as it was typed
}

// choose shows the plans, and asks for a code.
func (s screen) choose(a *incident.Assessment) (int, error) {
	out := s.Out
	if s.JSON() {
		out = s.Err
	}
	s.write(out, a)
	var offers []cli.Offer
	for _, p := range a.Plans {
		offers = append(offers, cli.Offer{Code: p.Code, GivesUp: p.GivesUp})
	}
	at, err := s.ConfirmCode(offers...)
	if err != nil {
		return 0, err
	}
	s.Interrupts.Set(cli.Interruption{Changes: true, Left: "The repair may be unfinished.", Next: "Run the same command again to resume it or roll it back."})
	return at, nil
}

// end prints how the cluster is, and returns the exit code for that.
func (s screen) end(out *incident.Outcome) error {
	err := s.Print(out, func() {
		switch {
		case out.Verdict != lab.Pass && len(out.Plans) == 0:
			s.writeFiles(s.Out, out)
			s.write(s.Out, out.Assessment)
			return
		case out.Verdict != lab.Pass:
			s.write(s.Out, out.Assessment)
		case len(out.Plans) > 0:
			_, _ = fmt.Fprintln(s.Out, "\nThe cluster works, but may lack data. Only you can tell whether it does.")
			s.write(s.Out, out.Assessment)
		case !out.IsComplete() && len(out.Done) > 0:
			fmt.Fprintln(s.Out, "\nRecovered.")
		case !out.IsComplete():
			fmt.Fprintln(s.Out, "Nothing to do.")
		case len(out.Done) > 0:
			fmt.Fprintf(s.Out, "\nRecovered: %s is healthy again.\n", s.cluster.Title())
		default:
			fmt.Fprintf(s.Out, "Nothing to do: %s is healthy.\n", s.cluster.Title())
		}
		if out.Verdict == lab.Pass && len(out.Plans) == 0 {
			cli.PrintAdvice(s.Out, "", 0, out.Describe())
			s.writeWarnings(s.Out, out.Findings)
		}
		for _, p := range out.Plans {
			fmt.Fprintf(s.Out, "To go ahead: %s\n", s.Confirming(cli.Offer{Code: p.Code, GivesUp: p.GivesUp}))
		}
		s.writeFiles(s.Out, out)
	})
	switch {
	case err != nil || out.Verdict == lab.Pass || len(out.Plans) > 0 && len(out.Done) == 0:
		return err
	case out.Verdict == lab.Inconclusive:
		return &exit.Error{Code: exit.Unknown}
	}
	return &exit.Error{Code: exit.Fail}
}

func (s screen) writeFiles(w io.Writer, out *incident.Outcome) {
	if out.Report == "" {
		return
	}
	for _, kept := range out.Kept {
		fmt.Fprintf(w, "Old data:        %s\n", lab.Printable(kept))
	}
	fmt.Fprintf(w, "Backups:         %s\nIncident report: %s\n", filepath.Join(s.cluster.HistoryDir(), lab.BackupsDir), out.Report)
}

// write fits an assessment with one plan on a screen. Without a plan it has the commands that help.
func (s screen) write(w io.Writer, a *incident.Assessment) {
	urgent := slices.DeleteFunc(slices.Clone(a.Findings), func(f diagnosis.Finding) bool { return !isUrgent(f) })
	if len(urgent) > 0 {
		fmt.Fprintln(w, "\nWhat is wrong")
	}
	s.writeFindings(w, urgent, len(a.Plans) == 0)
	s.writeWarnings(w, a.Findings)
	background := slices.DeleteFunc(slices.Clone(a.Findings), func(f diagnosis.Finding) bool { return !f.IsBackground() })
	if len(background) > 0 && (len(a.Plans) != 1 || a.Plans[0].Operation == "restore" || s.Verbose) {
		_, _ = fmt.Fprintln(w, "\nWhat else is known")
		s.writeFindings(w, background, true)
	}
	for i, p := range a.Plans {
		title := "Plan"
		if len(a.Plans) > 1 {
			title = fmt.Sprintf("Plan %d, with the code %s", i+1, p.Code)
		}
		fmt.Fprintf(w, "\n%s\n", title)
		cli.PrintAdvice(w, "", 2, p.Summary+".")
		for n, step := range p.Steps {
			if len(a.Plans) == 1 || s.Verbose {
				cli.PrintAdvice(w, fmt.Sprintf("%4d", n+1), 6, step)
			}
		}
		if title := s.cluster.Spec.Target().Direct.Title; title != "" {
			cli.PrintAdvice(w, "  Cluster:", 14, title)
		}
		if loss := p.DescribeLoss(); loss != "" {
			cli.PrintAdvice(w, "  Data loss:", 14, loss)
		}
		if p.Seconds > 0 {
			cli.PrintAdvice(w, "  Time:", 14, "roughly "+describeSeconds(p.Seconds))
		}
	}
	if len(a.Plans) == 0 {
		s.writeRefusal(w, a)
		return
	}
	fmt.Fprintln(w)
}

func titleRefusal(a *incident.Assessment) string {
	knowsWhy := lab.VerdictOf(a.Refused) == lab.Fail || errors.Is(a.Refused, linux.ErrWrongPassword)
	if a.Verdict == lab.Inconclusive && !knowsWhy {
		return "etcdrill can't tell what is wrong, and changes nothing."
	}
	return "etcdrill has no repair for this, and changes nothing."
}

// writeRefusal ends a screen that has no plan.
func (s screen) writeRefusal(w io.Writer, a *incident.Assessment) {
	fmt.Fprintf(w, "\n%s\n", titleRefusal(a))

	refusal, endsWithCommand := s.wordRefusal(a)
	for line := range strings.Lines(refusal) {
		line = strings.TrimSuffix(line, "\n")
		if strings.HasPrefix(line, " ") { // a command or a table
			fmt.Fprintln(w, "  "+lab.Printable(line))
		} else {
			cli.PrintAdvice(w, "", 2, line)
		}
	}

	causes := a.Findings
	if a.Refusal != "" { // The other findings advise the very repair that is refused.
		causes = slices.DeleteFunc(slices.Clone(causes), func(f diagnosis.Finding) bool { return !needsPerson(f) })
	}
	switch cause, found := findCause(causes); {
	case endsWithCommand:
	case found:
		s.writeFix(w, cause, s.labName, lab.Here(s.Repeating()))
	default:
		writeNext(w, "Next:", onceDealtWith, lab.Here(s.Repeating()))
	}
}

// wordRefusal also tells whether the last line is an advised command of ours.
func (s screen) wordRefusal(a *incident.Assessment) (text string, endsWithCommand bool) {
	if a.Refused == nil {
		return a.Refusal, false
	}
	var last lab.Advice
	words := s.Wording(s.cmd)
	words.Aim = func(advice lab.Advice) lab.Advice {
		last = s.AimAtLab(advice, s.labName)
		return last
	}
	text = words.OfError(a.Refused)
	return text, last.Place == lab.PlaceCluster && strings.HasSuffix(text, "\n  "+last.String())
}

func (s screen) writeWarnings(w io.Writer, findings []diagnosis.Finding) {
	warnings := slices.DeleteFunc(slices.Clone(findings), func(f diagnosis.Finding) bool { return f.Urgency != diagnosis.Soon })
	if len(warnings) > 0 {
		fmt.Fprintln(w, "\nWarnings")
		s.writeFindings(w, warnings, true)
	}
}

// mostFindings is how many fit on a screen with a plan.
const mostFindings = 4

// shortenFinding cuts out the middle of a long finding, because etcd's own words about the cause come last.
func shortenFinding(text string) string {
	const head, tail = 145, 140
	runes := []rune(text)
	if len(runes) <= head+tail {
		return text
	}
	return string(runes[:head]) + "…" + string(runes[len(runes)-tail:])
}

// mergeEqualFindings names all hosts in one finding if the same is wrong with them.
func mergeEqualFindings(findings []diagnosis.Finding) (merged []diagnosis.Finding) {
	for _, f := range findings {
		at := slices.IndexFunc(merged, func(other diagnosis.Finding) bool { return other.What == f.What && other.Host != "" })
		if at < 0 || f.Host == "" {
			merged = append(merged, f)
		} else {
			merged[at].Host += ", " + f.Host
		}
	}
	return merged
}

func (s screen) writeFindings(w io.Writer, findings []diagnosis.Finding, withFixes bool) {
	short := !withFixes && !s.Verbose
	if short {
		findings = mergeEqualFindings(findings)
	}
	for i, f := range findings {
		if short && i == mostFindings {
			fmt.Fprintf(w, "  - and %d more (-v shows all)\n", len(findings)-i)
			return
		}
		text := s.describeFinding(f)
		if short && i > 0 {
			text = shortenFinding(text)
		}
		cli.PrintAdvice(w, "  -", 5, text)
		for _, line := range listFix(f) {
			if withFixes {
				fmt.Fprintf(w, "       %s\n", lab.Printable(s.AimAtLab(line, s.labName).String()))
			}
		}
	}
}

func describeSeconds(seconds int) string {
	if seconds < 90 {
		return fmt.Sprintf("%d seconds", (seconds+4)/5*5)
	}
	return fmt.Sprintf("%d minutes", (seconds+30)/60)
}
