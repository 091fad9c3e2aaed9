package reports

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// Story prints a drill while it runs: one line for each step, when it has ended.
// With Options.Verbose the commands, faults and changes of leadership come too.
//
// Give its method Tell to the engine, and Close it when the run is over. All
// methods may be called concurrently.
type Story struct {
	w    io.Writer
	o    Options
	stop chan struct{}
	done chan struct{}

	mu      sync.Mutex
	told    time.Time // when the last event came
	t       float64   // its time
	live    bool      // a status line is on the screen
	run     *lab.RunInfo
	steps   map[string]*runningStep
	current string   // the step that began last
	phase   string   // what is done outside of steps
	active  []string // faults
	members map[string]lab.Status
	names   []string
	leader  lab.Status
	since   float64 // when the leader was lost; negative: there is one
	rate    float64 // acknowledged operations in the last second
	loaded  bool    // there were some
	silent  float64 // since when there are none; negative: there are
	ended   bool    // what is seen from here on is no outage
	asking  bool    // the screen belongs to a question
	answer  string  // to the last question
}

type runningStep struct {
	kind, name string
	why        string
	step       *lab.Step
	start      float64
	resolved   map[string]string // selectors
	refused    map[string]bool   // commands that were printed
}

// NewStory begins a story. With o.Live a goroutine keeps the clock of the status
// line going until Close.
func NewStory(w io.Writer, o Options) *Story {
	s := &Story{w: w, o: o, steps: map[string]*runningStep{}, members: map[string]lab.Status{}, since: -1, silent: -1}
	if o.Live {
		s.stop, s.done = make(chan struct{}), make(chan struct{})
		go s.tick(s.stop, s.done)
	}
	return s
}

func (s *Story) tick(stop <-chan struct{}, done chan<- struct{}) {
	defer close(done)
	t := time.NewTicker(100 * time.Millisecond)
	defer t.Stop()
	for {
		select {
		case <-stop:
			return
		case now := <-t.C:
			s.mu.Lock()
			if s.t > 0 {
				s.draw(s.t + now.Sub(s.told).Seconds())
			}
			s.mu.Unlock()
		}
	}
}

// Close removes the status line. It may be called twice.
func (s *Story) Close() {
	s.mu.Lock()
	stop := s.stop
	s.stop = nil
	s.mu.Unlock()
	if stop != nil {
		close(stop)
		<-s.done
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wipe()
	s.o.Live = false
}

// Tell takes the next event of the run.
func (s *Story) Tell(e lab.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.told, s.t = time.Now(), e.T
	s.tell(e)
	if s.live {
		s.draw(e.T)
	}
}

func (s *Story) tell(e lab.Event) {
	switch e.Kind {
	case lab.EventRun:
		if s.run = e.Run; s.run != nil && s.run.Drill != nil {
			s.wipe()
			fmt.Fprintf(s.w, "%s: %s\n", s.o.paint(oneLine(s.run.Drill.Name), "bold"), oneLine(s.run.Drill.Title))
		}
	case lab.EventPhase:
		s.phase, s.current = e.Text, ""
		if e.Text == "end" || e.Text == "down" {
			s.ended = true
		}
	case lab.EventUp:
		for _, st := range e.Statuses {
			s.see(st)
		}
		s.leader = s.findLeader()
		s.facts()
	case lab.EventStep:
		s.begin(e)
	case lab.EventResolved:
		if st := s.steps[e.Step]; st != nil && e.Selector != nil {
			st.resolved[e.Selector.Text] = e.Selector.String()
		}
	case lab.EventDone:
		s.finish(e)
	case lab.EventAsk:
		s.wipe()
		s.asking = true
	case lab.EventAnswer:
		s.asking, s.answer = false, e.Text
		if e.Error != "" {
			s.detail(e.T, "the question could not be asked: %s", e.Error)
		}
	case lab.EventRead:
		s.asking = false
		if e.Error != "" {
			s.detail(e.T, "the answer could not be shown: %s", e.Error)
		}
	case lab.EventExercise, lab.EventReveal:
		s.wipe()
		s.asking = true
	case lab.EventReturned:
		s.asking = false
		if e.Error != "" {
			s.detail(e.T, "the exercise could not be run: %s", e.Error)
		}
	case lab.EventMilestone:
		s.milestone(e)
	case lab.EventOutput:
		fmt.Fprint(s.w, PlainOutput(e.Output))
	case lab.EventAlert:
		if !s.asking {
			s.aside(e.T, "alert %s: %s", oneLine(e.Name), e.Text)
		}
	case lab.EventFault:
		s.active = append(s.active, e.Fault)
	case lab.EventActive:
		s.detail(e.T, "%s is active after %s%s", e.Fault, formatDuration(e.Seconds), describeReason(e.Text))
	case lab.EventHealed:
		s.active = slices.DeleteFunc(s.active, func(n string) bool { return n == e.Fault })
		s.detail(e.T, "%s is healed after %s%s", e.Fault, formatDuration(e.Seconds), describeReason(e.Text))
	case lab.EventStuck:
		s.line(lab.Fail, e.T, "", "heal", e.Fault+describeReason(e.Error), -1)
	case lab.EventCommand:
		s.command(e)
	case lab.EventStatus:
		s.status(e)
	case lab.EventProcess:
		state := map[string]string{lab.StateReady: "is ready", lab.StateNotReady: "is not ready", lab.StateSilent: "doesn't answer"}[e.Text]
		s.detail(e.T, "%s of %s %s%s", e.Process, e.Host, state, describeReason(e.Error))
	case lab.EventApp:
		s.detail(e.T, "%s: %s%s", e.Host, e.Text, describeReason(e.Error))
	case lab.EventLease:
		s.lease(e)
	case lab.EventLoad:
		s.load(e)
	case lab.EventEnd:
		s.wipe()
		fmt.Fprintln(s.w)
	case lab.EventProgress:
		s.aside(e.T, "%s", strings.TrimPrefix(e.Host+": "+e.Text, ": "))
	case lab.EventNote:
		s.detail(e.T, "%s", strings.TrimPrefix(e.Host+": "+e.Text, ": "))
	}
}

// milestone leaves the screen to whoever repairs.
func (s *Story) milestone(e lab.Event) {
	switch e.Name {
	case lab.MilestoneHandover:
		s.wipe()
		s.asking = true
	case lab.MilestoneFinished:
		s.asking = false
		s.aside(e.T, "%s", e.Text)
	}
}

func describeReason(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

// facts prints what the drill runs on, below its title.
func (s *Story) facts() {
	if s.run == nil {
		return
	}
	out := []string{s.run.Driver + " lab"}
	if d := s.run.Drill; d != nil {
		target := d.Cluster.Target()
		out[0] = cmp.Or(target.Adopt.Name, out[0])
		if !target.CanWrite {
			out[0] += " (read-only)"
		}
		if n := d.Cluster.Members; n > 0 {
			out = append(out, lab.Counted(n, "member"))
		}
		if n := d.Cluster.Kube.ControlPlanes; n > 0 {
			out = append(out, lab.Counted(n, "API server"))
		}
		if s.leader.Version != "" {
			out = append(out, "etcd "+s.leader.Version)
		}
		if d.Load != nil {
			out = append(out, lab.Counted(d.Load.Clients, "client"))
		}
	}
	out = append(out, fmt.Sprintf("seed %d", s.run.Seed))
	s.wipe()
	for _, l := range wrap(strings.Join(out, ", "), s.o.width()) {
		fmt.Fprintln(s.w, l)
	}
	fmt.Fprintln(s.w)
}

// Question prints a question with its numbered choices.
func Question(w io.Writer, q lab.Question, o Options) {
	fmt.Fprintln(w)
	for _, l := range wrap(q.Text, o.width()) {
		fmt.Fprintln(w, o.paint(l, "bold"))
	}
	for i, c := range q.Choices {
		for j, l := range wrap(c, o.width()-5) {
			number := ""
			if j == 0 {
				number = fmt.Sprintf("%d.", i+1)
			}
			fmt.Fprintf(w, "  %-2s %s\n", number, l)
		}
	}
}

// begin remembers a step. Its line is printed when it has ended.
func (s *Story) begin(e lab.Event) {
	st := &runningStep{kind: e.StepKind, name: e.Name, start: e.T, why: e.Text, resolved: map[string]string{}, refused: map[string]bool{}}
	s.steps[e.Step], s.current = st, e.Step
	if e.Line == 0 { // a check of the engine's own
		st.kind, st.name = "", map[bool]string{true: "cluster is healthy again", false: "cluster is healthy"}[e.Step == "end"]
		return
	}
	if s.run != nil {
		st.step = s.run.Drill.FindStep(e.Line, e.StepKind, e.Name)
	}
}

// describe is a step without its kind: "crash leader (m1)". all adds its name, limits and refusals.
func (st *runningStep) describe(all bool) string {
	var said []string
	switch {
	case st.step == nil:
	case all:
		said = drill.DescribeStep(st.step, st.resolved)
	default:
		said = drill.ListArguments(st.step.Args, st.resolved)
	}
	return oneLine(st.name + " " + strings.Join(said, ", "))
}

func (s *Story) finish(e lab.Event) {
	st := s.steps[e.Step]
	if st == nil {
		return
	}
	delete(s.steps, e.Step)
	if strings.Contains(e.Step, ".") && e.Verdict == lab.Pass && !s.o.Verbose {
		return // the line of the step around it is enough
	}
	text, index := st.describe(s.o.Verbose), e.Step
	if st.kind == "ask" && s.answer != "" {
		text = "answered: " + s.answer // the question is on the screen
	}
	if st.kind == "" {
		if index = ""; e.Verdict == lab.Pass && s.leader.Name != "" {
			text += ", leader " + s.leader.Name
		}
	}
	s.line(e.Verdict, st.start, index, st.kind, text, e.Seconds)
	if s.o.Verbose && st.kind != "" {
		for _, l := range wrap(st.why, s.o.width()-textAt) {
			fmt.Fprintf(s.w, "%*s%s\n", textAt, "", s.o.paint(l, "faint"))
		}
	}
}

// command prints a command with -v; one that failed and is tried again, once.
func (s *Story) command(e lab.Event) {
	c := commandOf(e)
	text := fmt.Sprintf("%s$ %s", c.Host, shorten(c.Brief, 200))
	if st := s.steps[e.Step]; st != nil && !c.Well() {
		if st.refused[text] {
			return
		}
		st.refused[text] = true
	}
	if !c.Well() {
		text += ": " + c.Ended() + describeReason(lastLine(c.Output))
	}
	s.detail(e.T, "%s", text)
}

func lastLine(s string) string {
	s = strings.TrimSpace(s)
	return shorten(s[strings.LastIndexByte(s, '\n')+1:], 160)
}

func (s *Story) see(st lab.Status) {
	if _, ok := s.members[st.Name]; !ok {
		s.names = append(s.names, st.Name)
	}
	s.members[st.Name] = st
}

// findLeader finds the leader by what was seen last of each member.
func (s *Story) findLeader() lab.Status {
	var look []lab.Status
	for _, n := range s.names {
		look = append(look, s.members[n])
	}
	leader, _ := lab.FindLeader(look)
	return leader
}

func (s *Story) status(e lab.Event) {
	if e.Status == nil || s.ended {
		return
	}
	st := *e.Status
	if st.Name == "" {
		st.Name = e.Host
	}
	before, known := s.members[st.Name]
	s.see(st)
	switch l := s.findLeader(); {
	case l.Name == "" && s.since < 0 && s.leader.Name != "":
		s.since = e.T
		s.detail(e.T, "the cluster has no leader")
	case l.Name != "" && (l.Name != s.leader.Name || l.Term != s.leader.Term) && (l.Term >= s.leader.Term || l.Cluster != s.leader.Cluster): // a restored cluster begins with term 1
		text := fmt.Sprintf("%s is leader, term %d", l.Name, l.Term)
		if s.since >= 0 {
			text += fmt.Sprintf(", after %s without one", formatDuration(e.T-s.since))
		}
		s.leader, s.since = l, -1
		s.detail(e.T, "%s", text)
	case l.Name != "":
		s.since = -1
	}
	if known && before.Up != st.Up {
		s.detail(e.T, "%s %s", st.Name, map[bool]string{true: "answers again", false: "doesn't answer"}[st.Up])
	}
	if known && before.Absent != st.Absent {
		s.detail(e.T, "%s %s", st.Name, map[bool]string{true: "is no longer a member", false: "is now a member"}[st.Absent])
	}
}

func (s *Story) lease(e lab.Event) {
	switch leaseState(e) {
	case held:
		s.detail(e.T, "%s holds the lease %s", e.Host, e.Name)
	case notRenewed:
		s.detail(e.T, "%s is not renewing the lease %s", e.Host, e.Name)
	case noHolder:
		s.detail(e.T, "the lease %s has no holder", e.Name)
	default:
		s.detail(e.T, "no API server can read the lease %s", e.Name)
	}
}

func (s *Story) load(e lab.Event) {
	if e.Text != "" {
		s.detail(e.T, "%s", e.Text)
		if e.Rate == 0 {
			return // a remark, not a measurement
		}
	}
	switch s.rate = e.Rate; {
	case s.ended:
	case e.Rate > 0:
		if s.silent >= 0 {
			s.detail(e.T, "load is back at %.0f ops/s after about %.0fs", e.Rate, e.T-s.silent-1)
		}
		s.loaded, s.silent = true, -1
	case s.loaded && s.silent < 0:
		s.silent = max(0, e.T-1)
	}
}

// kindAt and textAt are the columns in which kind and text of a step begin.
const (
	kindAt = 20
	textAt = kindAt + 7
)

// line prints a step: verdict, when it began, its number, kind and text, and how
// long it took; a negative time is left out.
func (s *Story) line(v lab.Verdict, t float64, index, kind, text string, took float64) {
	s.wipe()
	text = oneLine(text)
	if kind != "" {
		text = fmt.Sprintf("%-6s %s", kind, text)
	}
	tail := ""
	if took >= 0 {
		tail = fmt.Sprintf("%8s", formatDuration(took))
	}
	room := max(20, s.o.width()-kindAt-len(tail))
	if text = shorten(text, room); tail != "" {
		text = fmt.Sprintf("%-*s%s", room, text, tail)
	}
	fmt.Fprintf(s.w, " %s %6.1fs %3s  %s\n", s.o.paint(fmt.Sprintf("%-5s", verdictWord(v)), verdictWord(v)), t, index, text)
}

// detail prints what happens within a step, with -v.
func (s *Story) detail(t float64, format string, args ...any) {
	if s.o.Verbose {
		s.aside(t, format, args...)
	}
}

// aside prints a faint line between the steps.
func (s *Story) aside(t float64, format string, args ...any) {
	s.wipe()
	for i, l := range wrap(fmt.Sprintf(format, args...), max(40, s.o.width()-textAt)) {
		at := ""
		if i == 0 {
			at = fmt.Sprintf("       %6.1fs", t)
		}
		fmt.Fprintf(s.w, "%s\n", s.o.paint(fmt.Sprintf("%-*s%s", textAt, at, l), "faint"))
	}
}

// wipe removes the status line, so that the next line begins in its place.
func (s *Story) wipe() {
	if s.live {
		io.WriteString(s.w, "\r\x1b[K")
		s.live = false
	}
}

// phases say what is done while no step runs.
var phases = map[string]string{
	"up": "starting the lab", "steady": "waiting for a healthy cluster", "heal": "healing all faults",
	"end": "checking the final state", "down": "removing the lab",
}

// draw prints the status line. The terminal must not wrap it, or it could not be
// drawn again.
func (s *Story) draw(now float64) {
	if !s.o.Live || s.asking {
		return
	}
	what := phases[s.phase]
	if st := s.steps[s.current]; st != nil {
		what = title(s.current, st.kind, st.describe(false))
	}
	parts := []string{fmt.Sprintf(" ...   %6.1fs  %s", now, oneLine(what))}
	if s.since >= 0 && !s.ended {
		parts = append(parts, s.o.paint(fmt.Sprintf("no leader for %.1fs", now-s.since), "FAIL"))
	}
	if s.silent >= 0 && !s.ended {
		parts = append(parts, s.o.paint(fmt.Sprintf("no writes for %.1fs", now-s.silent), "FAIL"))
	} else if s.loaded && !s.ended {
		parts = append(parts, fmt.Sprintf("%.0f ops/s", s.rate))
	}
	if len(s.active) > 0 {
		parts = append(parts, "active: "+oneLine(strings.Join(s.active, ", ")))
	}
	io.WriteString(s.w, "\r\x1b[?7l"+strings.Join(parts, " | ")+"\x1b[K\x1b[?7h")
	s.live = true
}
