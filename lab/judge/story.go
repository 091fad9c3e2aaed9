package judge

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// story is what the journal tells.
type story struct {
	run         lab.RunInfo
	started     time.Time
	duration    float64
	steps       []lab.StepReport
	faults      []lab.FaultReport
	members     []lab.MemberReport
	left        []string
	kept        bool
	atFailure   []lab.Status    // of all members, when the first step that did not pass had ended
	up          map[string]bool // whether a member served when it was last looked at
	elections   *lab.ElectionCount
	roles       Roles
	upAt        float64 // when the cluster was up
	stepsEnd    float64 // when the clean-up began; 0 if it has not
	ended       bool
	interrupted bool
	halted      bool
	verdict     lab.Verdict
	err         string
	returns     []lab.Return // of the store to earlier states, on purpose
	returnedAt  []float64    // when each of them was
	resets      []lab.Return // those that led back to the beginning of an exercise
	predictions []lab.Prediction
	proofs      []lab.ExpectReport // of the answers
	exercises   []lab.ExerciseReport
	returned    int            // returns that people made, or that brought them back
	open        map[string]int // steps that have not ended, with their places in steps
	waits       waits
	apps        []lab.AppReport
	probes      []lab.ProbeReport
	kubernetes  *lab.KubernetesReport
}

// readStory reads a journal. It takes whatever is there: a run may end anywhere.
func readStory(events []lab.Event) *story {
	s := &story{steps: []lab.StepReport{}, faults: []lab.FaultReport{}, members: []lab.MemberReport{}, left: []string{},
		up: map[string]bool{}, open: map[string]int{}}
	selected := map[string]map[string]string{} // step to its selectors with their members
	failedAt := 0.0
	asked := 0.0                   // when the last question was, or the last command of people ended
	var people *lab.ExerciseReport // that they do now
	wait := func(until float64) { s.waits.spans = append(s.waits.spans, [2]float64{asked, until}) }
	statuses, names := map[string]lab.Status{}, []string{}
	look := func(st *lab.Status) {
		if st.Name == "" {
			return
		}
		if _, ok := statuses[st.Name]; !ok {
			names = append(names, st.Name)
		}
		statuses[st.Name] = *st
		s.up[st.Name] = st.Up && !st.Absent && st.Role != "learner"
		n := slices.IndexFunc(s.members, func(m lab.MemberReport) bool { return m.Name == st.Name })
		if n < 0 {
			if st.Absent {
				return
			}
			n = len(s.members)
			s.members = append(s.members, lab.MemberReport{Name: st.Name, Terms: []uint64{}})
		}
		m := &s.members[n]
		if st.ID != "" {
			m.ID = st.ID
		}
		if st.Version != "" {
			m.Version = st.Version
		}
	}
	// The last fault of a name: in a repeat it is injected several times.
	fault := func(name string) *lab.FaultReport {
		for i := len(s.faults) - 1; i >= 0; i-- {
			if s.faults[i].Name == name {
				return &s.faults[i]
			}
		}
		return &lab.FaultReport{} // of a journal that lost its beginning
	}
	for i := range events {
		e := &events[i]
		s.duration = max(s.duration, e.T)
		at := e.T
		if s.started.IsZero() {
			s.started = e.Wall.Add(-time.Duration(e.T * float64(time.Second)))
		}
		switch e.Kind {
		case lab.EventRun:
			if e.Run != nil {
				s.run = *e.Run
			}
		case lab.EventFitted:
			if e.Run != nil {
				s.run.Drill = e.Run.Drill
			}
		case lab.EventPhase:
			if e.Text == "heal" {
				s.stepsEnd = at
			}
		case lab.EventUp:
			s.upAt = at
			if e.Text != "" {
				if s.run.Environment = maps.Clone(s.run.Environment); s.run.Environment == nil {
					s.run.Environment = map[string]string{}
				}
				s.run.Environment["links"] = e.Text
			}
			for i := range e.Statuses {
				look(&e.Statuses[i])
			}
		case lab.EventStatus:
			if e.Status != nil {
				if e.Status.Name == "" {
					e.Status.Name = e.Host
				}
				look(e.Status)
			}
		case lab.EventStep:
			if e.StepKind == "do" {
				s.waits.acts = append(s.waits.acts, at)
			}
			if e.StepKind == "exercise" {
				s.exercises = append(s.exercises, lab.ExerciseReport{Step: e.Step, Text: e.Name, Outcome: lab.WithoutPeople})
				people = nil
			}
			s.open[e.Step] = len(s.steps)
			st := lab.StepReport{Index: e.Step, Line: e.Line, Kind: e.StepKind, Name: e.Name, As: e.As, Why: e.Text, Start: at,
				Verdict: lab.Error, Reason: "it did not end"}
			if e.Selector != nil {
				st.Selector = e.Selector.String()
			}
			s.steps = append(s.steps, st)
			selected[e.Step] = map[string]string{}
		case lab.EventResolved:
			if n, ok := s.open[e.Step]; ok && e.Selector != nil {
				s.steps[n].Selector = e.Selector.String()
				selected[e.Step][e.Selector.Text] = e.Selector.String()
			}
		case lab.EventNote:
			if n, ok := s.open[e.Step]; ok && e.Name == lab.NoteRemark {
				s.steps[n].Remark = e.Text
			}
		case lab.EventLate:
			if n, ok := s.open[e.Step]; ok {
				s.steps[n].Late = e.Seconds
			}
		case lab.EventKubernetes:
			s.kubernetes = &lab.KubernetesReport{Version: e.Text}
		case lab.EventRestarted:
			s.kubernetes = cmp.Or(s.kubernetes, &lab.KubernetesReport{})
			s.kubernetes.Restarted = append(s.kubernetes.Restarted, e.Process+" of "+e.Host)
		case lab.EventDone:
			if n, ok := s.open[e.Step]; ok {
				delete(s.open, e.Step)
				st := &s.steps[n]
				st.Verdict, st.Reason, st.Duration = e.Verdict, e.Error, at-st.Start
				if e.Verdict != lab.Pass {
					st.Source = sourceOf(s.run.Drill, st.Line)
					if s.atFailure == nil {
						s.atFailure, failedAt = e.Statuses, at
					}
					if s.atFailure == nil { // of an older record
						for _, name := range names {
							s.atFailure = append(s.atFailure, statuses[name])
						}
					}
				}
			}
		case lab.EventAsk:
			asked = at
			if q := e.Question; q != nil {
				s.predictions = append(s.predictions, lab.NewPrediction(e.Step, q))
			}
		case lab.EventReveal:
			asked = at
			s.reveal(e.Reveal)
		case lab.EventRead:
			wait(at)
		case lab.EventReset:
			s.reset(at - e.Seconds)
		case lab.EventTurnout:
			if people != nil && e.Turnout != nil {
				people.Outcome, people.Class = lab.InClass, e.Turnout
			}
		case lab.EventAnswer:
			wait(at)
			if n := len(s.predictions); n > 0 {
				s.predictions[n-1].Answer = e.Text
			}
		case lab.EventExercise:
			if n := len(s.exercises); n > 0 {
				people = &s.exercises[n-1]
				people.Outcome, people.Duration, asked = lab.NotSolved, -at, at
			}
		case lab.EventHelp, lab.EventTyped:
			if people == nil {
				break
			}
			people.Note(*e)
			if began := at - e.Seconds; e.Text != lab.HelpHint { // thinking is waiting, commands are not
				wait(began)
				s.waits.acts, asked = append(s.waits.acts, began), at
			}
		case lab.EventReturned:
			if people == nil {
				break
			}
			wait(at)
			people.Duration += at
			if e.Verdict == lab.Pass {
				people.Outcome = lab.SolvedAlone
				if people.Hints+people.Solved > 0 {
					people.Outcome = lab.SolvedWithHelp
				}
				people = nil
			}
		case lab.EventFault:
			f := lab.FaultReport{Name: e.Fault, Kind: e.Name, Process: e.Process, Start: at, Targets: []string{}}
			if e.Selector != nil {
				f.Targets = append(f.Targets, e.Selector.Names...)
			}
			s.faults = append(s.faults, f)
		case lab.EventActive:
			f := fault(e.Fault)
			f.Active, f.ActiveEvidence = &at, e.Text
		case lab.EventEarlyEnd:
			fault(e.Fault).EarlyEnd = &lab.EarlyEnd{After: at - e.Seconds, Before: at, Evidence: e.Text}
		case lab.EventHeal:
			s.waits.acts = append(s.waits.acts, at)
			fault(e.Fault).Heal = &at
		case lab.EventHealed:
			f := fault(e.Fault)
			f.Healed, f.HealedEvidence = &at, e.Text
		case lab.EventReturn:
			// An operation that was taken up again says it again.
			if e.Return != nil && !slices.Contains(s.returns, *e.Return) {
				s.returns, s.returnedAt = append(s.returns, *e.Return), append(s.returnedAt, at)
				if people != nil {
					s.returned++
				}
			}
		case lab.EventKept:
			s.kept = true
		case lab.EventLeft:
			s.left = append(s.left, e.Text)
		case lab.EventEnd:
			s.ended, s.verdict, s.err = true, e.Verdict, e.Error
			s.interrupted, s.halted = e.Text == lab.EndInterrupted, e.Text == lab.EndHalted
		}
	}
	for i := range s.steps {
		st := &s.steps[i]
		if step := s.run.Drill.FindStep(st.Line, st.Kind, st.Name); step != nil {
			said := drill.DescribeStep(step, selected[st.Index])
			st.Arguments = strings.Join(slices.DeleteFunc(said, func(a string) bool { return strings.HasSuffix(" "+a, " "+st.Selector) }), ", ")
		}
	}
	if people != nil && people.Duration < 0 { // the run ended before
		people.Duration += s.duration
	}
	s.addRoles(ReadRoles(events), failedAt)
	s.apps, s.probes = readApps(events), readProbes(s.run.Drill, events, 0)
	return s
}

func (s *story) load() *lab.LoadSpec {
	if s.run.Drill == nil {
		return nil
	}
	return s.run.Drill.Load
}

// isBalanced tells whether the clients were stock clients, which choose their member.
func (s *story) isBalanced() bool { return s.load() != nil && s.load().IsBalanced() && !s.load().API }

// resolution is how finely outages are measured: the interval of the probes and the
// pause before a client asks again. Probes don't wait for a long backoff, so that counts for one interval at most.
func (s *story) resolution() time.Duration {
	l := s.load()
	if l == nil {
		return 20 * time.Millisecond
	}
	return l.Probe + min(l.Backoff, max(l.Probe, s.run.Drill.Cluster.Long(10*time.Millisecond)))
}

// firstBreak is when the first fault was injected.
func (s *story) firstBreak() float64 {
	if len(s.faults) == 0 {
		return math.MaxFloat64
	}
	return s.faults[0].Start
}

// sourceOf is the step that begins at a line of the drill file, with its dash.
func sourceOf(d *lab.Drill, line int) string {
	if d == nil || line < 1 {
		return ""
	}
	lines := strings.Split(d.Source, "\n")
	if line > len(lines) {
		return ""
	}
	first := lines[line-1]
	depth := len(first) - len(strings.TrimLeft(first, " "))
	end := line
	for end < len(lines) && end < line+maxSource {
		l := strings.TrimLeft(lines[end], " ")
		if l == "" || len(lines[end])-len(l) <= depth {
			break
		}
		end++
	}
	return strings.Join(lines[line-1:end], "\n")
}

// maxSource is how many lines of a step a report shows at most.
const maxSource = 8

// repeat is the command that runs the same drill with the same seed. Programs have recorded none, and
// older releases only how they were called.
func (s *story) repeat() []string {
	d, called := s.run.Drill, s.run.Command
	if d == nil || len(s.run.Repeat) > 0 {
		return s.run.Repeat
	}
	again := []string{"etcdrill", "run", d.Name}
	rehearsal := len(called) > 0 && !slices.Contains(called, "run")
	if rehearsal || slices.Contains(called, d.Name) || slices.Contains(called, d.File) {
		again = append(again[:1], called[1:]...)
	}
	if rehearsal {
		return again
	}
	if s.run.Driver != "local" {
		again = append(again, "--driver", s.run.Driver)
	}
	if seed := fmt.Sprint(s.run.Seed); !slices.Contains(again, "--seed") || !slices.Contains(again, seed) {
		again = append(again, "--seed", seed)
	}
	return again
}
