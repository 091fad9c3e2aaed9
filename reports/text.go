package reports

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/etcdrill/etcdrill/lab"
)

// Options say how text is drawn. The zero value is plain text for a file.
type Options struct {
	Color   bool // ANSI colours, in addition to the words
	Live    bool // Story: a status line, for terminals only
	Verbose bool // Story: what happens within the steps
	Width   int  // columns; 80 if 0
}

// Terminal finds the options for a stream. A terminal gets colours, a status line
// and its own width, up to 100 columns. NO_COLOR takes the colours away,
// CLICOLOR_FORCE gives them to files and CI logs too, TERM=dumb takes everything.
// getenv is os.Getenv.
func Terminal(f *os.File, getenv func(string) string) Options {
	forced := getenv("CLICOLOR_FORCE") != "" && getenv("CLICOLOR_FORCE") != "0" && getenv("NO_COLOR") == ""
	info, err := f.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 || getenv("TERM") == "dumb" || getenv("TERM") == "" {
		return Options{Color: forced}
	}
	o := Options{Color: getenv("NO_COLOR") == "", Live: true}
	if size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ); err == nil {
		o.Width = min(int(size.Col), 100)
	}
	return o
}

func (o Options) width() int {
	if o.Width < 20 {
		return 80
	}
	return o.Width
}

// paint colours a word that says its state itself.
func (o Options) paint(s, as string) string {
	code := map[string]string{"ok": "32", "pass": "32", "FAIL": "1;31", "fail": "1;31", "error": "1;35", "inconclusive": "33",
		"skipped": "2", "faint": "2", "fault": "31", "leader": "36", "bold": "1"}[as]
	if !o.Color || code == "" {
		return s
	}
	return "\x1b[" + code + "m" + s + "\x1b[0m"
}

// Text prints how a run ended, on one screen: the verdict, what failed with its
// lines of the drill file and the state of the members, the outage of each fault,
// and what to type next. dir is the run's directory as the user would write it.
func Text(w io.Writer, r *lab.Report, dir string, o Options) error {
	r = cleanReport(r)
	var b strings.Builder
	verdict := strings.ToUpper(cmp.Or(string(r.Verdict), "no verdict"))
	lead := o.paint(verdict, string(r.Verdict)) + "  "
	writeParagraph(&b, lead, strings.Repeat(" ", len(verdict)+2), headline(r), o)
	notes := listWarnings(r)
	if text := slowText(r); text != "" {
		notes = append(notes, text)
	}
	for _, text := range notes {
		b.WriteByte('\n')
		writeParagraph(&b, "  ", "  ", text, o)
	}
	writeFacts(&b, newBrief(r).listFacts(), o)
	writeFacts(&b, listFacts(r), o)
	writeFacts(&b, listMilestones(r), o)
	if len(nameMistakes(r, false)) == 0 || r.GameDay.RecoverySeconds != nil { // otherwise the rest are symptoms
		writeFailures(&b, r, o)
	}
	writeSetting(&b, r, o)
	writeOrigins(&b, r, o)
	writeFaults(&b, r, o)
	writeFigures(&b, r, o)
	writeList(&b, "Repeated faults", describeRepeats(r), o)
	writeApps(&b, r, o)
	if r.Ops > 0 {
		b.WriteByte('\n')
		if total := describeTotalOutage(r); total != "" && r.GameDay == nil {
			fmt.Fprintf(&b, "  No writes for %s.\n", total)
		}
		writeParagraph(&b, "  ", "  ", writesText(r), o)
		if text := describeProbeWrites(r); text != "" {
			fmt.Fprintf(&b, "  %s\n", text)
		}
	}
	if solution := findSolution(r); solution != "" {
		b.WriteString("\nA solution:\n\n" + solution)
	}
	writeExercises(&b, r, o)
	writePredictions(&b, r, o)
	writeUntested(&b, r)
	writeList(&b, "Left behind", r.Left, o)
	b.WriteByte('\n')
	if dir != "" && r.Verdict != lab.Skipped {
		fmt.Fprintf(&b, "Report: %s\n", filepath.Join(dir, FileHTML))
	}
	if r.Kept {
		at := ""
		if r.Driver != "local" {
			at = " --driver " + r.Driver
		}
		fmt.Fprintf(&b, "Lab:    still running\n        etcdrill status %s%s\n        etcdrill down   %s%s\n", r.ID, at, r.ID, at)
	}
	fmt.Fprintln(&b, suggestCommand(r))
	_, err := io.WriteString(w, disarmCommands(b.String()))
	return err
}

// headline is the verdict in a sentence.
func headline(r *lab.Report) string {
	name := oneLine(cmp.Or(r.Drill, "drill"))
	if r.Verdict == lab.Skipped {
		return name + ": " + oneLine(r.Reason)
	}
	if r.Duration > 0 {
		name += " in " + formatDuration(r.Duration)
	}
	if accepted := nameMistakes(r, true); len(accepted) > 0 {
		name += " (accepted: " + strings.Join(accepted, ", ") + ")"
	}
	if mistakes := nameMistakes(r, false); len(mistakes) > 0 {
		return name + ": " + strings.Join(mistakes, ", ")
	}
	if r.Verdict == lab.Pass {
		return name + describeReason(oneLine(r.Reason))
	}
	if r.Killed {
		return name + ": etcdrill was killed before the run had ended"
	}
	var parts []string
	if r.Interrupted {
		parts = append(parts, "interrupted")
	}
	for _, s := range findNotPassed(r.Steps) {
		if s.Line > 0 && !strings.Contains(s.Index, ".") {
			parts = append(parts, "step "+oneLine(s.Index)+map[bool]string{true: " failed", false: " could not be done"}[s.Verdict == lab.Fail])
		}
	}
	failed := 0
	for _, e := range r.Expect {
		if e.Verdict == lab.Fail {
			failed++
		}
	}
	if failed > 0 {
		parts = append(parts, fmt.Sprintf("%d of %s failed", failed, lab.Counted(len(r.Expect), "expectation")))
	}
	if len(parts) == 0 {
		return name + describeReason(oneLine(r.Reason))
	}
	return name + ": " + strings.Join(parts, ", ")
}

// writeFailures prints each step that did not pass with its lines of the drill
// file, the members at that moment, and the expectations that do not hold.
func writeFailures(b *strings.Builder, r *lab.Report, o Options) {
	bad := slices.DeleteFunc(findNotPassed(r.Steps), func(s lab.StepReport) bool { return r.GameDay != nil && s.Name == "recovered" })
	failures := explainer{report: r}
	for _, s := range bad[:min(len(bad), 3)] {
		b.WriteByte('\n')
		place := "step " + oneLine(s.Index)
		if s.Line > 0 {
			place = fmt.Sprintf("line %d, %s", s.Line, title(s.Kind, s.Name, s.Selector))
		}
		writeHanging(b, "  ", place+describeReason(s.Reason), o)
		if s.Source != "" {
			for i, l := range strings.Split(s.Source, "\n") {
				fmt.Fprintf(b, "  %4d | %s\n", s.Line+i, strings.TrimRight(cleanText(l), " "))
			}
		}
		failures.explain(s.Explanation).writeText(b, o)
	}
	writeMore(b, len(bad)-3)
	if len(bad) > 0 {
		newFailedMemberTable(r).writeText(b, o)
	}
	isCutShort := len(bad) > 0 || r.Verdict == lab.Error && len(r.Steps) == 0
	gap := "\n"
	for _, e := range r.Expect {
		if e.Verdict == lab.Pass || e.Verdict == lab.Skipped || e.Verdict == lab.Error && isCutShort {
			continue // What kept us from measuring has been said.
		}
		b.WriteString(gap)
		writeMissed(b, e, o)
		failures.explain(e.Explanation).writeText(b, o)
		gap = ""
	}
	var found []string
	for _, f := range allFindings(r) {
		found = append(found, findingText(r, f))
	}
	writeList(b, "Found", found, o)
}

// writeList prints up to five lines below a heading; nothing without lines.
func writeList(b *strings.Builder, heading string, lines []string, o Options) {
	if len(lines) == 0 {
		return
	}
	fmt.Fprintf(b, "\n  %s:\n", heading)
	for _, text := range lines[:min(len(lines), 5)] {
		writeHanging(b, "    ", text, o)
	}
	writeMore(b, len(lines)-5)
}

func writeMore(b *strings.Builder, n int) {
	if n > 0 {
		fmt.Fprintf(b, "    and %s more, see the report\n", lab.FormatCount(n))
	}
}

func writeFaults(b *strings.Builder, r *lab.Report, o Options) {
	if len(r.Faults)+len(r.Periods) == 0 || hasOnlyDisaster(r) || r.Ops == 0 && len(r.Probes) > 0 {
		return
	}
	if r.Ops == 0 {
		b.WriteString("\n  Outages were not measured: there was no load.\n")
		return
	}
	newOutageTable(r, func(string) string { return "" }).writeText(b, o)
}

// writePredictions prints what was answered beside what was measured, and then what the drill shows:
// before, that would tell the answers.
func writePredictions(b *strings.Builder, r *lab.Report, o Options) {
	if len(r.Predictions) == 0 {
		return
	}
	for _, p := range r.Predictions {
		WritePrediction(b, p, o)
	}
	b.WriteByte('\n')
	for _, l := range wrap(r.Why, o.width()-4) {
		fmt.Fprintf(b, "  %s\n", l)
	}
}

const noAnswer = "none"

// measuredText is the value that a prediction is compared with, and what it is; empty if the question has none.
func measuredText(p lab.Prediction) string {
	if p.Measured == "" {
		return ""
	}
	return fmt.Sprintf("%s (%s)", p.Measured, p.Measure)
}

// writesText says what became of the clients' writes, and whether answers were
// consistent.
func writesText(r *lab.Report) string {
	if r.GameDay != nil {
		return describeTestWrites(r)
	}
	lost := "lost writes not counted"
	if r.LostWrites != nil {
		lost = lab.FormatCount(*r.LostWrites) + " lost"
	}
	out := fmt.Sprintf("Writes: %s acknowledged, %s", lab.FormatCount(r.AckedWrites), lost)
	if r.UndoneWrites > 0 {
		out += fmt.Sprintf(", %s discarded by the restore", lab.FormatCount(r.UndoneWrites))
	}
	if r.UnknownWrites > 0 {
		out += fmt.Sprintf(", %s unknown", lab.FormatCount(r.UnknownWrites))
	}
	return out + ". Linearizable: " + r.Linearizable + "."
}

// describeProbeWrites tells the clients' writes from those that only measure. It is empty if there is just one kind.
func describeProbeWrites(r *lab.Report) string {
	probes := r.ProbeWrites.Acked
	if probes == 0 || r.GameDay != nil {
		return ""
	}
	return fmt.Sprintf("Acknowledged: %s from the load, %s from the probes that measure outages.",
		lab.FormatCount(r.AckedWrites-probes), lab.FormatCount(probes))
}

// findNotPassed lists the steps that were run and did not pass.
func findNotPassed(steps []lab.StepReport) []lab.StepReport {
	var out []lab.StepReport
	for _, s := range steps {
		switch s.Verdict {
		case lab.Fail, lab.Error, lab.Inconclusive:
			out = append(out, s)
		}
	}
	return out
}

// allFindings puts lost writes, which a report keeps apart, before the rest.
func allFindings(r *lab.Report) []lab.Finding {
	return append(append([]lab.Finding{}, r.Lost...), r.Findings...)
}

// suggestCommand is the command to type next, with what it is for.
func suggestCommand(r *lab.Report) string {
	switch {
	case len(r.Left) > 0:
		return "Next:   etcdrill gc"
	case r.Verdict == lab.Skipped:
		return "Next:   etcdrill doctor --driver " + oneLine(r.Driver)
	}
	repeat := PlainCommand(r.Repeat)
	namesSet := func(arg string) bool { return arg == "--statefulset" || strings.HasPrefix(arg, "--statefulset=") }
	canKeep := r.GameDay == nil && slices.Contains(r.Repeat, "run") && !slices.ContainsFunc(r.Repeat, namesSet)
	if canKeep && !r.Kept && r.Verdict != lab.Pass {
		repeat += " --keep " + chooseKeep(r)
	}
	return "Repeat: " + repeat
}

// chooseKeep returns the value of --keep that would have kept the lab of a run that didn't pass.
// Expectations are judged after the lab is gone, so on-failure doesn't keep it for them.
func chooseKeep(r *lab.Report) string {
	if r.Verdict == lab.Error || len(findNotPassed(r.Steps)) > 0 {
		return "on-failure"
	}
	return "always"
}
