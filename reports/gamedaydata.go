package reports

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

func nameKeyClass(c lab.KeyClass) string {
	words := map[string]string{
		lab.KeysWritten: "written since",
		lab.KeysNewer:   "newer than the snapshot",
		lab.KeysExpired: "expired with a lease",
		lab.KeysRoutine: "deleted routinely",

		lab.KeysUnexplained: "lost",
	}
	return cmp.Or(words[c.Name], c.Name)
}

// describeKeyClasses has few examples, so that it fits the first screen. The JSON report has more.
func describeKeyClasses(k *lab.KeyComparison) string {
	parts := []string{fmt.Sprintf("%s of %s as before", lab.FormatCount(k.Same), lab.FormatCount(k.Before))}
	for _, c := range k.Classes {
		if c.Name == lab.KeysUnchanged {
			continue
		}
		const most = 2
		examples := strings.Join(c.Examples[:min(len(c.Examples), most)], ", ")
		if c.Count > most {
			examples += ", …"
		}
		parts = append(parts, fmt.Sprintf("%s %s (%s)", lab.FormatCount(c.Count), nameKeyClass(c), examples))
	}
	if k.Returned > 0 {
		parts = append(parts, lab.FormatCount(k.Returned)+" deleted and back")
	}
	return strings.Join(parts, "; ")
}

func describeDating(s lab.DatedSnapshot) string {
	switch {
	case s.MayBeOlder:
		return "the file time of " + s.File + ". If that is a copy, the data is older"
	case s.File == "":
		return s.From
	case s.From != "":
		return s.File + ": " + s.From
	}
	return "the age of " + s.File
}

// describeSurvivors leaves a majority to the mistake needless-loss.
func describeSurvivors(r *lab.Report) string {
	s := r.GameDay.Survivors
	if s == nil || s.Majority || s.Keys+r.UndoneWrites == 0 {
		return ""
	}
	saved := "the writes since the snapshot"
	if s.Keys > 0 {
		saved = "the latest writes to " + lab.Counted(s.Keys, "key")
	}
	return fmt.Sprintf("%s still had the data. Rebuilding from there would have saved %s", lab.JoinAll(s.Members), saved)
}

func describeChanges(changes []lab.Changed) string {
	const most = 10
	var parts []string
	for _, c := range changes[:min(len(changes), most)] {
		what := strings.TrimSpace(c.Kind + " " + c.Name)
		if len(c.Members) > 0 {
			what += " on " + lab.JoinAll(c.Members)
		}
		switch {
		case c.Before == "":
			parts = append(parts, fmt.Sprintf("%s was added (%s)", what, c.After))
		case c.After == "":
			parts = append(parts, fmt.Sprintf("%s was removed (%s)", what, c.Before))
		default:
			parts = append(parts, fmt.Sprintf("%s: %s, now %s", what, c.Before, c.After))
		}
	}
	if len(changes) > most {
		parts = append(parts, fmt.Sprintf("and %d more in report.json", len(changes)-most))
	}
	return strings.Join(parts, "; ")
}
