package plan_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// Each combination of member states is surveyed, diagnosed and planned. Each plan runs on the model, to its end and with a failure
// at each step. Whatever that leaves is a combination again.
//
//test:needs labs
func TestEveryCombinationOfUpToThreeMembers(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	c := newChecker(t)
	forEachCombination(func(members []memberState) {
		for _, hasSnapshot := range []bool{false, true} {
			c.check(combination{members: c.shuffle(members), hasSnapshot: hasSnapshot})
		}
	})
	c.report()
}

// forEachCombination has up to three members, in one of their orders.
func forEachCombination(check func([]memberState)) {
	states := listMemberStates()
	var extend func(members []memberState, from int)
	extend = func(members []memberState, from int) {
		check(members)
		for i := from; i < len(states) && len(members) < 3; i++ {
			extend(append(slices.Clip(members), states[i]), i)
		}
	}
	extend(nil, 0)
}

type checker struct {
	t      *testing.T
	random *rand.Rand
	story  []string // what has led to the present world
	seen   map[string]bool
	flaws  map[string][]string // stories, by the flaw

	combinations, plans, failures, changes, healed, blocked int
}

// newChecker has a fixed seed, unless ETCDRILL_COMBINATIONS gives one.
func newChecker(t *testing.T) *checker {
	seed, _ := strconv.ParseUint(os.Getenv("ETCDRILL_COMBINATIONS"), 10, 64)
	return &checker{t: t, random: rand.New(rand.NewPCG(seed, 0)), seen: map[string]bool{}, flaws: map[string][]string{}}
}

func (c *checker) shuffle(members []memberState) (shuffled []memberState) {
	for _, i := range c.random.Perm(len(members)) {
		shuffled = append(shuffled, members[i])
	}
	return shuffled
}

func (c *checker) fail(flaw string, details ...any) {
	c.flaws[flaw] = append(c.flaws[flaw], strings.Join(c.story, "\n  → ")+fmt.Sprintf("\n  %.420s", fmt.Sprint(details...)))
}

// tell adds to the story, until the result is called.
func (c *checker) tell(event string) func() {
	c.story = append(c.story, event)
	return func() { c.story = c.story[:len(c.story)-1] }
}

func (c *checker) report() {
	c.t.Logf("%d combinations, %d worlds, %d plans, %d failed steps; %d worlds are healthy, and %d wait for a person",
		c.combinations, len(c.seen), c.plans, c.failures, c.healed, c.blocked)
	c.reportFlaws()
}

func (c *checker) reportFlaws() {
	for _, flaw := range slices.Sorted(maps.Keys(c.flaws)) {
		stories := c.flaws[flaw]
		slices.SortStableFunc(stories, func(a, b string) int { return len(a) - len(b) })
		c.t.Errorf("%s, %d times:\n%s\n%s", flaw, len(stories), stories[0], stories[len(stories)/2])
	}
}

func (c *checker) check(disaster combination) {
	if !disaster.canOccur() {
		return
	}
	c.combinations++
	defer c.tell(disaster.String())()
	w := disaster.build()
	c.explore(w, nil)
	c.checkTyped(w)
	c.checkGentle(disaster, w)
}

// checkGentle asks that no data is replaced if members have only stopped. A rebuild would lose nothing, so no other check minds it.
func (c *checker) checkGentle(disaster combination, w *world) {
	isHarmed := func(m memberState) bool { return m.oddity != "" || m.data != current && m.data != ahead }
	if slices.ContainsFunc(disaster.members, isHarmed) || slices.ContainsFunc(w.hosts, isListedAtLoopback) {
		return
	}
	for _, o := range w.assess(w.survey()).Options {
		if o.ReplacesAll {
			c.fail("all data is replaced, although a start would do", o.Summary)
		}
	}
}

// checkTyped runs the operations that a user may type instead of recover.
func (c *checker) checkTyped(w *world) {
	s := w.survey()
	requests := []plan.Request{{Action: plan.RestoreSnapshot}, {Action: plan.RestoreSnapshot, Force: true}}
	if !w.snapshot.exists() {
		requests = []plan.Request{{Action: plan.RecoverQuorum}, {Action: plan.RepairMembers}}
		for _, r := range s.Records.Where(func(r *survey.Record) bool { return r.Unread == nil }) {
			requests = append(requests, plan.Request{Action: plan.ReplaceMember, Members: []string{r.Name}})
		}
	}
	for _, request := range requests {
		if typed := w.decide(s, request); typed.preview.Refusal == nil {
			done := c.tell(fmt.Sprint("typed ", request.Action, request.Members))
			c.checkPlan(w, typed, nil)
			done()
		}
	}
}

// explore repeats recover. earlier are the worlds from which plans have led here without a failure.
func (c *checker) explore(w *world, earlier []string) {
	w.age()
	key := w.key()
	if slices.Contains(earlier, key) {
		c.fail("recover goes round in a circle")
	}
	if c.seen[key] {
		return
	}
	c.seen[key] = true

	a := w.assess(w.survey())
	if len(a.Options) == 0 {
		c.checkEnd(w, a)
		return
	}
	var outcomes []*world
	for _, o := range a.Options {
		done := c.tell(fmt.Sprint(o.Action, o.Members))
		s := a.scripts[o.Key()]
		c.checkMild(w, o, s)
		after := c.checkPlan(w, s, o.AlsoGivesUp)
		outcomes = append(outcomes, after.clone())
		if len(after.flaws) == 0 {
			c.explore(after.world, append(slices.Clip(earlier), key))
			c.failEachStep(w, s)
		}
		done()
	}
	c.checkChoice(w, a, outcomes)
}

// checkMild asks that a sound cluster is not stopped to be kept, if its own members can do the repair and no client has seen a
// higher revision.
func (c *checker) checkMild(w *world, o plan.Option, s *script) {
	if s.side == nil || !s.side.Rebuild {
		return
	}
	kept := w.hosts[indexOf(o.Members[0])]
	listed := 0
	for i, h := range w.hosts {
		isKept := slices.Contains(o.Members, nameOf(i))
		at := slices.IndexFunc(kept.list, func(l listing) bool { return l.host == i })
		isUsual := h.reach == readable && !h.isCut() && h.dispute == "" && (at < 0 || !kept.list[at].learner && !kept.list[at].unstarted)
		isSound := h.serving && !h.alarm && !h.volatile && len(h.list) == len(kept.list)
		if !isUsual || isKept && !isSound || revisionOf(h.disk) > revisionOf(kept.disk) {
			return
		}
		if at >= 0 {
			listed++
		}
	}
	isMajority := 2*len(o.Members) > listed
	if listed == len(w.hosts) && isMajority || listed == len(o.Members) {
		c.fail("a cluster that serves is stopped without need", o.Summary)
	}
}

func (c *checker) checkPlan(w *world, s *script, alsoGivesUp []string) *run {
	c.plans++
	after, _ := perform(w, s, -1)
	loss := strings.Join(slices.Concat(s.losses, alsoGivesUp), "; ")
	checkLoss(w, after, loss)
	for _, flaw := range after.flaws {
		kind, details, _ := strings.Cut(flaw, ": ")
		c.fail(kind, details, "; it gives up: ", loss)
	}
	return after
}

func (c *checker) failEachStep(w *world, s *script) {
	for at := 0; ; at++ {
		after, failed := perform(w, s, at)
		if failed == "" {
			return
		}
		c.failures++
		done := c.tell("rolled back at " + failed)
		if lost := lacking(w.listStored(), after.listStored()); lost != "" {
			c.fail("a rollback loses writes", lost)
		}
		for _, flaw := range after.flaws {
			kind, details, _ := strings.Cut(flaw, ": ")
			c.fail(kind, details)
		}
		c.explore(after.world, nil)
		done()
	}
}

// perform runs a script. The step with the index failAt fails once it has had its effect, and its operation is rolled back. It
// returns the name of that step, or nothing if there is no way back from it: then a resume gives the same result as no failure.
func perform(w *world, s *script, failAt int) (r *run, failed string) {
	r = &run{world: w.clone(), source: s.source}
	failed = r.performSteps(w, s.steps, failAt)
	if failed != "" || s.side == nil {
		return r, failed
	}
	if s.rejoining == nil {
		var err error
		if s.rejoining, err = r.rejoin(s.side); err != nil {
			r.fail("a confirmed plan is refused halfway: %s", err)
		}
	}
	r.undos = nil
	return r, r.performSteps(w, s.rejoining, failAt-len(s.steps))
}

func (r *run) performSteps(before *world, steps []operation.Step, failAt int) (failed string) {
	for i, step := range steps {
		undos := len(r.undos)
		for _, act := range step.Acts {
			r.do(act)
			r.checkSafety(before)
		}
		if step.Undo == nil {
			r.undos = r.undos[:undos]
		}
		if i == failAt {
			for _, undo := range slices.Backward(r.undos) {
				undo()
			}
			r.settle()
			r.checkSafety(before)
			return step.Name
		}
		if step.NoReturn != "" {
			failAt = -1
		}
	}
	return ""
}

// checkSafety holds at every moment, so also if etcdrill dies.
func (r *run) checkSafety(before *world) {
	if len(r.leaders()) > max(1, len(before.leaders())) {
		r.fail("a step creates a second serving cluster")
	}
	if destroyed := lacking(before.listKept(), r.listKept()); destroyed != "" {
		r.fail("a step destroys the last copy of a write: %s", destroyed)
	}
}

// checkLoss compares what a plan has lost with the words that the user has confirmed.
func checkLoss(before *world, after *run, loss string) {
	named := ""
	for clause := range strings.SplitSeq(loss, "; ") {
		if strings.Contains(clause, "all writes that the snapshot") || strings.Contains(clause, "can't be salvaged") {
			named += before.listStored()
		}
		holders, _, _ := strings.Cut(clause, " that m")
		for _, i := range listHosts(holders) {
			if !strings.Contains(clause, "CORRUPT") {
				named += before.hosts[i].writes()
			}
		}
	}
	for i, h := range before.hosts {
		isAffected := h.reach == readable || after.targets != nil && before.isNode(i)
		if lost := lacking(h.writes(), after.listStored()+named); lost != "" && isAffected {
			after.fail("a plan loses more than it says: %s of %s", lost, nameOf(i))
		}
	}
	if after.targets != nil && after.source.wrong && after.source.alarm && !strings.Contains(loss, "CORRUPT") {
		after.fail("alarmed data is taken for sound")
	}
}

// checkChoice asks that each copy of the data is kept whole by some option. So a lossless plan is offered if there is one, and the
// user can keep either of two histories.
func (c *checker) checkChoice(w *world, a assessment, outcomes []*world) {
	var copies []disk
	for _, h := range w.hosts {
		if h.reach == readable {
			copies = append(copies, h.disk)
		}
	}
	isNewest := !slices.ContainsFunc(copies, func(d disk) bool { return len(d.writes()) >= len(w.snapshot.writes()) })
	if isNewest && !a.hasSides && a.Options[0].ReplacesAll {
		copies = append(copies, w.snapshot)
	}
	for _, d := range copies {
		if !slices.ContainsFunc(outcomes, func(after *world) bool { return lacking(d.writes(), after.listStored()) == "" }) {
			c.fail("no option keeps a copy of the data", d.writes(), " is lost by: ", a.Options[0].Summary)
		}
	}
}

// checkEnd is for a screen without a plan.
func (c *checker) checkEnd(w *world, a assessment) {
	hasAdvice := func(f diagnosis.Finding) bool {
		return len(f.Fix) > 0 && !slices.ContainsFunc(f.Fix, diagnosis.Recover().Equal) &&
			(f.Urgency == diagnosis.Now || f.Urgency == diagnosis.Unknown)
	}
	switch {
	case w.isHealthy() && a.Verdict == lab.Pass:
		c.healed++
	case a.Verdict == lab.Pass && w.isHealthyWithout(a.NotChecked):
		c.blocked++
	case a.Verdict == lab.Pass:
		c.fail("a broken cluster is called healthy")
	case a.Refusal == nil && !slices.ContainsFunc(a.Findings, hasAdvice):
		c.fail("there is neither a plan nor a next step", a.Findings[0].Headline())
	case !w.needsPerson():
		c.fail("nothing is in the way, and there is no plan", a.Refusal, "; ", a.Findings[0].Headline())
	default:
		c.blocked++
	}
}

// needsPerson lists what etcdrill can't or won't mend. Without it, a planner that refuses everything would pass.
func (w *world) needsPerson() bool {
	for _, l := range w.leaders() {
		for _, m := range w.hosts[l].list {
			if m.learner || m.unstarted || w.hosts[m.host].reach == gone {
				return true
			}
		}
	}
	hasNoData := w.listStored() == "" && !w.snapshot.exists()
	for i := range w.hosts {
		if !w.isNode(i) && len(w.leaders()) == 0 { // only the settings tell of a member that may have the data
			return true
		}
	}
	isBlocked := func(h host) bool { return h.reach == unreadable || h.volatile || h.isCut() }
	isDisputed := func(h host) bool { return h.dispute != "" }
	return hasNoData || slices.ContainsFunc(w.hosts, isBlocked) || slices.ContainsFunc(w.hosts, isDisputed)
}

// isHealthyWithout excuses the data of learners, for which etcd gives no hash, if the screen says that it was not checked.
func (w *world) isHealthyWithout(notChecked []string) bool {
	excused := w.clone()
	for _, what := range notChecked {
		for _, i := range listHosts(what) {
			if strings.Contains(what, "data of the learner") {
				excused.hosts[i].diverged = false
			}
		}
	}
	excused.settle()
	return excused.isHealthy()
}
