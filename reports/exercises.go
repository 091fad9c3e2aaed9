package reports

import (
	"fmt"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// helpText says what people were given to solve an exercise.
func helpText(x lab.ExerciseReport) string {
	var out []string
	if x.Hints > 0 {
		out = append(out, lab.Counted(x.Hints, "hint"))
	}
	if x.Solved > 0 {
		out = append(out, lab.Counted(x.Solved, "step")+" of the solution")
	}
	if x.Backs > 0 {
		out = append(out, "back to the beginning "+map[bool]string{true: "once", false: fmt.Sprintf("%d times", x.Backs)}[x.Backs == 1])
	}
	if len(out) == 0 {
		return "none"
	}
	return strings.Join(out, ", ")
}

// exerciseTime is how long people took; empty if there were none.
func exerciseTime(x lab.ExerciseReport) string {
	if x.Outcome == lab.WithoutPeople {
		return ""
	}
	return time.Duration(x.Duration * float64(time.Second)).Round(time.Second).String()
}

// writeExercises prints how people got on with the exercises of a drill. A run without people has nothing to tell.
func writeExercises(b *strings.Builder, r *lab.Report, o Options) {
	for _, x := range r.Exercises {
		if x.Outcome == lab.WithoutPeople {
			continue
		}
		b.WriteByte('\n')
		for _, l := range wrap(x.Text, o.width()-4) {
			fmt.Fprintf(b, "  %s\n", o.paint(l, "bold"))
		}
		fmt.Fprintf(b, "    %-10s%s, after %s and %s\n    %-10s%s\n", "Exercise:", x.Outcome, exerciseTime(x), lab.Counted(len(x.Typed), "command"), "Help:", helpText(x))
	}
}

// HandedOver is an exercise that people do on the live page.
type HandedOver struct {
	Text string
	Goal []lab.GoalResult
	// Type runs a line that people typed, and returns the answer. It may be called concurrently.
	Type func(line string) string
}

// HandOver makes the page show an exercise, or what its goal is like now; nil: none.
func (l *Live) HandOver(x *HandedOver) {
	l.mu.Lock()
	l.exercise = x
	l.mu.Unlock()
	l.notify()
}

func (l *Live) handedOver() *HandedOver {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.exercise
}

// Type runs a line that people typed on the page.
func (l *Live) Type(line string) string {
	if x := l.handedOver(); x != nil {
		return x.Type(line)
	}
	return "There is no exercise right now."
}
