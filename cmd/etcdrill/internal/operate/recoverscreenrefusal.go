package operate

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
)

func titleRefusal(a *incident.Assessment) string {
	knowsWhy := lab.VerdictOf(a.Refused) == lab.Fail || errors.Is(a.Refused, linux.ErrWrongPassword)
	if a.Verdict == lab.Inconclusive && !knowsWhy {
		return "etcdrill can't tell what is wrong, and changes nothing."
	}
	return "etcdrill has no repair for this, and changes nothing."
}

// writeRefusal writes a screen that has no plan.
func (s screen) writeRefusal(w io.Writer, a *incident.Assessment) {
	s.writeAllFindings(w, a)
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
	switch cause, found := findCause(s.mergeFindings(causes)); {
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
