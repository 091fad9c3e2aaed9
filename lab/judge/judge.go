package judge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// budgetSteps bounds the search for an order of the operations on one key, see Linearizable. A
// key that takes more is unknown. With it the search for one key takes a second or two, and about
// a hundred megabytes, at the most.
const budgetSteps = 1_000_000

// Judge computes the report of a saved run. The error says that its journal or its history
// cannot be read, or it is an *IncompleteError; whatever else they contain gives a report.
// A run that failed early needs no history.
func (r *Run) Judge(ctx context.Context) (*lab.Report, error) {
	if r.EventsError != nil {
		return nil, fmt.Errorf("journal: %w", r.EventsError)
	}
	if r.HistoryError != nil && !errors.Is(r.HistoryError, fs.ErrNotExist) {
		return nil, fmt.Errorf("history: %w", r.HistoryError)
	}
	if err := r.checkWhole(); err != nil {
		return nil, err
	}
	return newEvaluation(ctx, r).report(), nil
}

// Report computes the report from what was recorded. When ctx ends, what was
// not yet decided is unknown.
func Report(ctx context.Context, events []lab.Event, ops []lab.Op) *lab.Report {
	return newEvaluation(ctx, &Run{Events: events, history: newHistory(ops)}).report()
}

func newEvaluation(ctx context.Context, run *Run) *evaluation {
	events, h := run.Events, run.history
	full := slices.IndexFunc(events, func(e lab.Event) bool { return e.Kind == lab.EventLoad && e.Text == lab.LoadFull })
	c := &evaluation{steps: budgetSteps, story: readStory(events), history: h, run: run, metrics: run.Metrics}
	c.periods = c.listPeriods()
	if full >= 0 {
		c.full = &events[full].T
	}
	if c.story.othersMayRestore() {
		c.restores = findRestores(events, h)
	}
	c.measureAll(ctx)
	c.withholdDataFindings(events)
	c.alerts = readAlerts(events)
	c.warnings = readWarnings(events)
	c.cacheKept = slices.ContainsFunc(events, func(e lab.Event) bool { return e.Kind == lab.EventCacheKept })
	if i := slices.IndexFunc(events, func(e lab.Event) bool { return e.Kind == lab.EventLapsed }); i >= 0 {
		c.lapse = fmt.Sprintf("fault %s may have ended early: %s", events[i].Fault, events[i].Text)
	}
	c.gameDay = c.readGameDay(events)
	return c
}

// readWarnings returns each recorded warning once.
func readWarnings(events []lab.Event) (warnings []string) {
	for _, e := range events {
		if e.Kind == lab.EventWarning && !slices.Contains(warnings, e.Text) {
			warnings = append(warnings, e.Text)
		}
	}
	return warnings
}

// evaluation holds what the judges say about one run.
type evaluation struct {
	steps   int // see budgetSteps
	story   *story
	history *history
	run     *Run
	metrics metrics.Record
	periods []period
	log     []lab.LogLine // It is read for the first explanation.

	ops          int      // of clients and probes
	ran          bool     // there was load
	cacheKept    bool     // by a power cut
	lapse        string   // why a fault may not have lasted
	full         *float64 // when the load ended at its limit, before the drill did
	outages      Outages
	losses       Losses
	orders       Orders
	watched      Watched
	linear       Linear
	acked, vague int
	undone       int       // acknowledged writes that a return of the store explains
	restores     []restore // that somebody else made
	setback      setback
	unjudged     string // why nothing is known about the data; see withholdDataFindings
	lastLife     lifeFilter
	alerts       []lab.AlertReport
	warnings     []string
	gameDay      *lab.GameDayReport // nil unless a repair was judged

	reached float64 // by the clients before the first fault, in operations per second

	// These keep what several measurements need.
	measured   map[lab.Quantity]lab.Measurement
	expected   []lab.Quantity
	memory     *metrics.Graph
	unobserved map[string]float64
	stalls     []lab.Span
	tallied    period
	lastTally  *tally
}

func (c *evaluation) measureAll(ctx context.Context) {
	s, h := c.story, c.history
	c.ops = h.countClients(func(*op) bool { return true })
	c.ran = c.ops > 0
	if s.isBalanced() {
		h.stuck = h.findStuck(s.load().Clients, (gapPlain * s.resolution()).Seconds())
	}
	c.outages = FindOutages(h, s.faults, s.waits, s.resolution())
	h.collectGarbage()
	for i := range s.faults {
		s.faults[i].LongestOutages = c.outages.Faults[i]
	}
	c.acked, c.vague, c.undone = AckedWrites(h), UnknownWrites(h), countTakenBack(h, s.returns, s.resets...)
	c.reached = roundRate(Reached(h, s.firstBreak()))
	h.collectGarbage()
	c.judgeLives(ctx)
	if c.mayLackWrites() {
		c.withdrawAccusations()
	}
	h.collectGarbage() // drawings come next
}

// mayLackWrites tells whether reads and watchers may have seen writes that the history lacks. A write is recorded when it
// returns, so a run that was killed lacks those that were under way.
func (c *evaluation) mayLackWrites() bool { return !c.story.ended && !c.history.hasMarker() }

// withdrawAccusations makes the violations undecided that a write outside the history would explain.
func (c *evaluation) withdrawAccusations() {
	if c.linear.Answer == "no" {
		c.linear = Linear{Answer: "unknown"}
	}
	if c.watched.Count > 0 {
		c.watched = Watched{Watchers: c.watched.Watchers, Behind: make([]string, c.watched.Watchers)}
	}
}

// judgeLives judges one life of the store after the other: a sorted record is large.
func (c *evaluation) judgeLives(ctx context.Context) {
	lives := c.listLives(ctx)
	last := len(lives) - 1
	c.lastLife = lives[last]
	var linear []Linear
	var watched []Watched
	for n, life := range lives {
		r := newRecord(c.history, life)
		var l Linear
		var w Watched
		var o Orders
		// Two at a time, so that there is less garbage at once.
		for _, judges := range [][]func(){{
			func() { l = Linearizable(ctx, r, c.steps) },
			func() { w = Watch(r) },
		}, {
			func() { o = Revisions(r) },
			func() {
				if n == last {
					c.losses = Lost(r)
				}
			},
		}} {
			each(len(judges), func(i int) { judges[i]() })
			c.history.collectGarbage()
		}
		linear, watched = append(linear, l), append(watched, w)
		c.orders.join(o)
	}
	// How far watchers came is told by the last life.
	c.linear, c.watched = linear[last], watched[last]
	for n := range last {
		c.linear.join(linear[n])
		c.watched.join(watched[n].Orders)
	}
}

// listLives cuts the history at our own restores, or else at those of others.
func (c *evaluation) listLives(ctx context.Context) (lives []lifeFilter) {
	if len(c.restores) > 0 {
		return c.splitAtRestores(ctx)
	}
	for n := range len(c.story.returns) + 1 {
		lives = append(lives, lifeOf(c.story.returns, n))
	}
	return lives
}

func (c *evaluation) report() *lab.Report {
	s := c.story
	rep := &lab.Report{
		SchemaVersion: lab.SchemaVersion,
		ID:            s.run.ID,
		Driver:        s.run.Driver,
		Seed:          s.run.Seed,
		Started:       s.started,
		Duration:      s.duration,
		Interrupted:   s.interrupted,
		Killed:        !s.ended && s.run.Drill != nil,
		Steps:         s.steps,
		Measurements:  c.listMeasurements(),
		Faults:        s.faults,
		Outages:       c.outages.List,
		Ops:           c.ops,
		Warnings:      slices.Clone(c.warnings),
		AckedWrites:   c.acked,
		UnknownWrites: c.vague,
		UndoneWrites:  c.undone,
		Linearizable:  "unknown",
		Latency:       c.summarizeLatencies(),
		ProbeWrites:   countProbeWrites(c.history),
		PeakMemory:    c.reportPeakMemory(),
		Periods:       c.reportPeriods(),
		Exercises:     s.exercises,
		Members:       s.members,
		Elections:     s.elections,
		Apps:          s.apps,
		Probes:        s.probes,
		Kubernetes:    s.kubernetes,
		GameDay:       c.gameDay,
		Alerts:        c.alerts,
		Environment:   s.run.Environment,
		Left:          s.left,
		Kept:          s.kept,
		AtFailure:     s.atFailure,
		Repeat:        s.repeat(),
		Findings:      []lab.Finding{},
		Expect:        []lab.ExpectReport{},
	}
	if rep.Environment == nil {
		rep.Environment = map[string]string{}
	}
	var promises []lab.Expect
	if d := s.run.Drill; d != nil {
		rep.Drill, rep.Title, rep.Why, rep.Tags = d.Name, d.Title, d.Why, d.Tags
		rep.Setting = d.Cluster.Setting()
		rep.IsBalanced = d.Load != nil && d.Load.IsBalanced()
		promises = drill.ListExpectations(d)
		restored := len(s.returns) > s.returned || len(c.restores) > 0
		limitsRestore := func(e lab.Expect) bool { return e.Term == "undone" || e.Term == "rpo" && !c.hasAcceptance() }
		if restored && c.ran && !slices.ContainsFunc(promises, limitsRestore) {
			// A drill that restores says how much that may cost.
			promises = append(promises, lab.Expect{Text: "undone == 0", Term: "undone", Op: "==", Standard: true})
		}
	}
	for _, r := range c.restores {
		rep.Restores = append(rep.Restores, r.evidence)
	}
	rep.LongestOutages = c.outages.Longest
	rep.NoWritesTotal, _ = lab.SumWriteOutages(rep.Outages, rep.NoWrites)
	if rep.NoWrites != nil || rep.NoReads != nil {
		rep.Resolution = s.resolution().Seconds()
	}
	c.weighRate(rep)
	if l := rep.NoWrites; l != nil {
		rep.WriteOutage = &l.AtLeast
	}
	if l := rep.EtcdNoWrites; l != nil {
		rep.EtcdOutage = &l.AtLeast
	}
	if c.ran {
		rep.Linearizable = c.linear.Answer
		if c.losses.Looked {
			rep.LostWrites, rep.Lost = &c.losses.Count, c.losses.Lost
		}
	}
	rep.Findings = append(rep.Findings, c.losses.Resurrected...)
	for _, key := range c.linear.Bad {
		rep.Findings = append(rep.Findings, c.badKey(key))
	}
	rep.Findings = append(rep.Findings, c.orders.withCount("revisions")...)
	rep.Findings = append(rep.Findings, c.watched.withCount("watch")...)
	rep.Picture = c.picture()
	for _, e := range promises {
		checked := c.checkExpectation(e)
		c.explainExpectation(&checked)
		rep.Expect = append(rep.Expect, checked)
	}
	c.explainSteps(rep.Steps)
	rep.Expect = append(rep.Expect, s.proofs...)
	for _, p := range s.predictions {
		if p.Measure != "" && p.Measured == "" {
			p.Measured = c.measureTerm(p.Measure)
		}
		rep.Predictions = append(rep.Predictions, p)
	}
	rep.Verdict, rep.Reason = c.verdict(rep)
	weighMistakes(rep)
	if file := rep.Environment[lab.UntestedHosts]; file != "" {
		rep.Reason += fmt.Sprintf(", in a %s lab. The hosts in %s were not tested", rep.Driver, file)
	}
	if !strings.Contains(rep.Reason, c.lapse) { // it may be why something has failed
		rep.Reason += "; " + c.lapse
	}
	if c.cacheKept {
		rep.Reason += ". Durability was not tested, because the page cache survived the power cut"
	}
	noteRaisedLimits(rep, s.run.Drill)
	return rep
}

func (c *evaluation) badKey(key string) lab.Finding {
	if p := c.linear.Picture; p != nil && p.Key == key {
		bad := p.Ops[p.Bad]
		return lab.Finding{Judge: "linearizable", Sign: lab.SignNotLinearizable, Key: key, What: p.Text, At: seconds(bad.Return), Client: bad.Client}
	}
	return lab.Finding{Judge: "linearizable", Sign: lab.SignNotLinearizable, Key: key, What: "no ordering explains what clients saw for this key"}
}

// picture shows the first violation that can be shown.
func (c *evaluation) picture() *lab.Picture {
	all := &Record{history: c.history, final: c.history.findLast(kindFinal, nil)}
	switch {
	case c.losses.Picture != nil:
		return c.losses.Picture
	case c.linear.Picture != nil:
		return c.linear.Picture
	case c.orders.Count > 0:
		return drawPair(all, c.orders.Findings[0], c.orders.Pair)
	case c.watched.Count > 0:
		return drawPair(all, c.watched.Findings[0], c.watched.Pair)
	}
	return nil
}

// maxPicture is how many operations a picture shows at the most.
const maxPicture = 12

// drawPair shows two operations that do not go together, the later one last, and
// the writes of the same keys between them, the last ones when there are many.
// If there is only one, it shows that one and the final read.
func drawPair(r *Record, f lab.Finding, pair []lab.Op) *lab.Picture {
	if len(pair) == 1 && pair[0].Kind != lab.OpEvent && r.final != none {
		pair = append(pair, r.restore(r.final))
	}
	a, b := pair[0], pair[len(pair)-1]
	p := &lab.Picture{Judge: f.Judge, Key: f.Key, Text: f.What}
	var keys, between []int32
	for k, x := range r.keys {
		if name := r.string(x); name == a.Key || name == b.Key {
			keys = append(keys, int32(k))
		}
	}
	isOther := func(i int32, than lab.Op) bool { return r.at(i).Call != than.Call || r.restore(i) != than }
	for i := range r.count {
		o := r.at(i)
		if o.isWrite() && o.outcome() != outcomeRefused && o.Call <= b.Return && o.Return >= a.Call && slices.Contains(keys, o.key) && r.isOfKey(o) && isOther(i, a) && isOther(i, b) {
			between = append(between, i)
		}
	}
	r.sort(between, byCall)
	if extra := len(between) - (maxPicture - 2); extra > 0 {
		p.Cut, between = extra, between[extra:]
	}
	p.Ops = append(p.Ops, a)
	for _, i := range between {
		p.Ops = append(p.Ops, r.restore(i))
	}
	p.Ops = append(p.Ops, pair[1:]...)
	p.Bad = len(p.Ops) - 1
	return p
}

// verdict weighs everything and says why in a sentence.
func (c *evaluation) verdict(rep *lab.Report) (lab.Verdict, string) {
	s := c.story
	if s.run.Drill == nil {
		return lab.Error, "the journal does not say which drill was run"
	}
	if s.ended && s.verdict == lab.Skipped {
		return lab.Skipped, cmp.Or(oneLine(s.err), "not possible here")
	}
	because := map[lab.Verdict][]string{}
	say := func(v lab.Verdict, format string, args ...any) {
		if v != lab.Pass && v != lab.Skipped && v != "" {
			because[v] = append(because[v], fmt.Sprintf(format, args...))
		}
	}
	if !s.ended {
		say(lab.Error, "the run was killed: its journal has no end")
	}
	if s.interrupted {
		say(lab.Error, "the run was interrupted")
	}
	if idle := explainIdleLoad(c.history); idle != "" {
		say(lab.Error, "%s", idle)
	} else if c.isTooSlow() {
		say(lab.Error, "this machine is too slow: %s", rep.TooSlow)
	}
	if c.full != nil {
		say(lab.Inconclusive, "the load ended after %s, at the limit of %s operations: what clients would have seen later is unknown", lab.FormatSeconds(*c.full, ""), lab.FormatCount(lab.MaxOperations))
	}
	if c.lapse != "" {
		say(lab.Inconclusive, "%s", c.lapse)
	}
	told := s.ended && s.verdict != lab.Pass && s.verdict != ""
	if told {
		say(s.verdict, "%s", cmp.Or(oneLine(s.err), "a step ended "+string(s.verdict)))
	}
	for _, st := range rep.Steps {
		if v := st.Verdict; v != lab.Pass && v != "" && (!told || lab.Worst(v, s.verdict) != s.verdict) {
			say(v, "step %s, %s %s: %s", st.Index, st.Kind, st.Name, oneLine(st.Reason))
		}
	}
	for _, f := range s.faults {
		switch {
		case !s.ended:
		case f.Active == nil:
			say(lab.Error, "fault %s had no effect", f.Name)
		case f.Healed == nil:
			say(lab.Error, "fault %s: its effect did not end", f.Name)
		}
	}
	failed := len(because[lab.Error]) > 0
	for _, e := range rep.Expect {
		if e.Verdict == lab.Error && failed {
			continue // what kept us from measuring has been said
		}
		say(e.Verdict, "%s", c.describeUnmet(e))
	}
	worst := lab.Pass
	for v := range because {
		worst = lab.Worst(worst, v)
	}
	// On a machine that is too slow, findings about time and behaviour in time
	// say nothing about etcd; lost data does.
	if worst == lab.Fail && c.isTooSlow() && !slices.ContainsFunc(rep.Expect, showsDamage) {
		worst = lab.Error
	}
	// What is seen of a lab that broke under its drill says nothing about etcd.
	if s.halted {
		worst = lab.Error
	}
	if worst != lab.Pass {
		return worst, strings.Join(because[worst][:min(3, len(because[worst]))], "; ")
	}
	return lab.Pass, countPassed(rep)
}

func showsDamage(e lab.ExpectReport) bool {
	return e.Verdict == lab.Fail && lab.FindTerm(e.Measurement.Term).Topic == lab.AboutData
}

func (c *evaluation) describeUnmet(e lab.ExpectReport) string {
	switch e.Verdict {
	case lab.Fail:
		return fmt.Sprintf("%s: measured %s", e.Text, e.Measured)
	case lab.Inconclusive:
		return fmt.Sprintf("%s is inconclusive: %s", e.Text, e.Measured)
	}
	return fmt.Sprintf("%s could not be measured: %s", e.Text, e.Measured)
}

// countPassed says what passed, counted as it stands in the drill file.
func countPassed(rep *lab.Report) string {
	type place struct {
		line      int
		outerStep string // One line may have several steps.
	}
	places := map[place]bool{}
	for _, st := range rep.Steps {
		if st.Line > 0 {
			outerStep, _, _ := strings.Cut(st.Index, ".")
			places[place{st.Line, outerStep}] = true
		}
	}
	out := lab.Counted(len(places), "step")
	passed := 0
	for _, e := range rep.Expect {
		if e.Verdict == lab.Pass { // those that were not measured have not
			passed++
		}
	}
	if passed > 0 {
		out += " and " + lab.Counted(passed, "expectation")
	}
	return out + " passed"
}

func oneLine(s string) string {
	s = strings.ReplaceAll(s, ":\n", ": ") // What a colon announces follows it directly.
	s = strings.Join(strings.FieldsFunc(strings.TrimSpace(s), func(r rune) bool { return r == '\n' || r == '\r' }), "; ")
	if len(s) > 300 {
		s = strings.ToValidUTF8(s[:300], "") + " …"
	}
	return s
}
