package reports

import (
	"fmt"
	"html/template"
	"io"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// HuntPage is what the page of a hunt shows. Like Hunt, it is not among the promises to programs.
type HuntPage struct {
	Etcd                 string
	Verdict              lab.Verdict
	Runs, Judged, States int
	Seconds              float64 // that the runs took together
	Findings             []HuntFinding
	Reasons              []HuntReason
	Curve                []HuntPoint
}

// HuntFinding is something that etcd must not do. It was seen again in Seen of Runs repetitions.
type HuntFinding struct {
	Name, Sign, Drill, Record, Known, Reason string
	Seen, Runs, Steps                        int
	Confirmed, Settled, Harmless             bool
}

// HuntReason is why nothing is known of some runs.
type HuntReason struct {
	Why  string
	Runs int
}

// HuntPoint says how many states had been reached after some time.
type HuntPoint struct {
	Seconds float64
	States  int
}

// huntPage is what the template of a hunt needs.
type huntPage struct {
	HuntPage
	CSS      template.CSS
	Sentence string
	Plot     *plot
	Time     timeline
}

// Hunt draws what a hunt has found.
func Hunt(w io.Writer, s HuntPage) error {
	d, err := NewDrawer()
	if err != nil {
		return err
	}
	p := huntPage{HuntPage: s, CSS: template.CSS(d.css), Time: timeline{Ticks: ticks(0, s.Seconds)}}
	p.Sentence = fmt.Sprintf("%s in %s", lab.Counted(len(s.Findings), "finding"), lab.Counted(s.Judged, "run"))
	if n := s.Runs - s.Judged; n > 0 {
		p.Sentence += fmt.Sprintf("; %s said nothing", lab.Counted(n, "run"))
	}
	if s.States > 0 && s.Seconds > 0 {
		p.Plot = plotStates(s)
	}
	return d.template.ExecuteTemplate(w, "hunt.html", p)
}

// plotStates draws the number of states over the time that drills took.
func plotStates(s HuntPage) *plot {
	var d strings.Builder
	y := func(states int) int { return 1000 - 950*states/s.States }
	last := 1000
	for i, p := range s.Curve {
		x := int(20000 * p.Seconds / s.Seconds)
		if i == 0 {
			fmt.Fprintf(&d, "M%d %d", x, y(p.States))
		} else {
			fmt.Fprintf(&d, "L%d %dL%d %d", x, last, x, y(p.States))
		}
		last = y(p.States)
	}
	return &plot{Title: "States", Note: "over the total drill time", Class: "tall", Desc: fmt.Sprintf("%d states after %d runs", s.States, s.Runs),
		Axis: []axisTick{{"100", "0"}, {"5", lab.FormatCount(s.States)}}, Paths: []stroke{{"write", "reached so far", d.String()}}}
}
