package reports

import (
	"fmt"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// helpText says what people were given to solve an exercise.
func helpText(x lab.ExerciseReport) string {
	if x.Class != nil {
		return "not recorded"
	}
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

// outcomeText says how an exercise ended.
func outcomeText(x lab.ExerciseReport) string {
	switch c := x.Class; {
	case c == nil && x.Outcome == lab.WithoutPeople:
		return "etcdrill ran the solution"
	case c == nil:
		return oneLine(string(x.Outcome))
	case c.Began == 0:
		return "no student started it"
	default:
		return fmt.Sprintf("solved by %d of %s", c.Solved, lab.Counted(c.Began, "student"))
	}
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
		fmt.Fprintf(b, "    %-10s%s, after %s and %s\n    %-10s%s\n", "Exercise:", outcomeText(x), exerciseTime(x), lab.Counted(len(x.Typed), "command"), "Help:", helpText(x))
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
	if l.exercise = x; x == nil {
		l.transcript = ""
	}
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
	x := l.handedOver()
	if x == nil {
		return "There is no exercise right now."
	}
	l.transcribe("$ " + line)
	answer := x.Type(line)
	l.transcribe(answer)
	return answer
}

// maxTranscript is how many bytes of an exercise's transcript a reload brings back.
const maxTranscript = 200_000

// transcribe adds a line to the transcript, unless the exercise has ended meanwhile.
func (l *Live) transcribe(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.exercise != nil {
		all := l.transcript + text + "\n"
		l.transcript = strings.ToValidUTF8(all[max(0, len(all)-maxTranscript):], "")
	}
}

func (l *Live) readTranscript() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.transcript
}
