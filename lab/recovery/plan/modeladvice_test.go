package plan_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/harm"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// This file has a person who does all that doctor prints, from top to bottom, and never looks again. The invariants are those of plans.

// obstacle keeps all members that would run from serving, until a person removes it from their hosts.
type obstacle string

const (
	expiredCertificates  obstacle = "expired"
	firewalls            obstacle = "firewalls"
	fullDisks            obstacle = "full disks"
	expiringCertificates obstacle = "expiring" // They block nobody yet, but their renewal may restart members.
)

func listObstacles() []obstacle { return []obstacle{"", expiredCertificates, firewalls, fullDisks} }

func (h *host) block(o obstacle) {
	switch o {
	case expiredCertificates:
		h.expired = true
	case expiringCertificates:
		h.expiring = true
	case firewalls:
		h.cut = true
	case fullDisks:
		h.full = (h.running || h.looping) && !h.volatile && h.damage == intact
		if h.full {
			h.running = false
			h.looping = true
		}
	}
}

// Each combination of three members gets one of the obstacles, and with ALL=1 each.
//
//test:needs labs
func TestAdviceInEveryCombinationOfUpToThreeMembers(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	c := newChecker(t)
	forEachCombination(func(members []memberState) {
		obstacles := listObstacles()
		if len(members) == 3 && os.Getenv("ALL") == "" {
			obstacles = []obstacle{obstacles[c.random.IntN(len(obstacles))]}
		}
		for _, o := range obstacles {
			c.checkAdvice(combination{members: c.shuffle(members), obstacle: o}, plan.Advise)
		}
	})
	c.reportAdvice()
}

// Each disaster has no flaw, until the planner overlooks one kind of harm.
func TestTheModelNoticesABugInEachKindOfHarm(t *testing.T) {
	forcing := map[int]dispute{0: forcesNewCluster}
	for _, bug := range []struct {
		overlooked harm.Kind
		members    string
		disaster   combination
		flaw       string
	}{
		{harm.SecondCluster, "forced up, forced up", combination{obstacle: expiredCertificates}, "a step creates a second serving cluster"},
		{harm.SecondCluster, "up, up, foreign up", combination{obstacle: firewalls}, "a step creates a second serving cluster"},
		{harm.SecondCluster, "none looping, none looping, forced up", combination{obstacle: fullDisks},
			"a step creates a second serving cluster"},
		{harm.SecondCluster, "up, up, up", combination{obstacle: fullDisks, disputes: forcing}, "a member throws the others out"},
		{harm.LosesWrites, "behind, behind, current", combination{}, "a plan loses more than it says"},
		{harm.LosesWrites, "behind up, blank up, up", combination{obstacle: expiredCertificates}, "a plan loses more than it says"},
		{harm.LosesWrites, "blank, current, none", combination{}, "a blank member is started to make a quorum"},
		{harm.LosesWrites, "torn-db, torn-db, unreadable", combination{isK3s: true}, "all data is replaced while a host is unknown"},
		{harm.LosesQuorum, "up, up, unreadable", combination{obstacle: expiringCertificates, isK3s: true}, "a restart takes the quorum away"},
		{harm.DestroysOnlyCopy, "up, up, foreign up volatile", combination{}, "a member on deleted files is stopped"},
		{harm.CannotStartAgain, "up, up, up", combination{obstacle: expiredCertificates, isK3s: true, disputes: forcing},
			"a member is stopped that can't start again"},
		{harm.CannotFinish, "up, torn-db, torn-db", combination{hasNoSpace: true}, "a command is advised that can't work"},
	} {
		overlooking := func(c harm.Cluster, acts ...lab.Act) harm.Harms {
			return slices.DeleteFunc(harm.Find(c, acts...), func(h harm.Harm) bool { return h.Kind == bug.overlooked })
		}
		bug.disaster.members = parseStates(bug.members)
		c := newChecker(t)
		c.checkAdvice(bug.disaster, plan.Advise)
		c.reportFlaws()
		c.checkAdvice(bug.disaster, func(d diagnosis.Diagnosis) diagnosis.Diagnosis { return plan.AdviseWith(d, overlooking) })
		if c.flaws[bug.flaw] == nil {
			t.Errorf("%s, without %q: want %q, got %q", bug.disaster, bug.overlooked, bug.flaw, c.flaws)
		}
	}
}

func (c *checker) reportAdvice() {
	c.t.Logf("%d combinations, in which advice has made %d changes and healed %d clusters", c.combinations, c.changes, c.healed)
	c.reportFlaws()
}

func (c *checker) checkAdvice(disaster combination, advise func(diagnosis.Diagnosis) diagnosis.Diagnosis) {
	if !disaster.canOccur() {
		return
	}
	c.combinations++
	defer c.tell(disaster.String())()
	w := disaster.build()
	w.age()
	w.showsAllHistories = true
	_, findings := w.examine(w.survey())

	p := &person{run: &run{world: w.clone()}, before: w.withoutUnacknowledged()}
	advised := advise(findings).Findings
	for _, f := range advised {
		p.follow(f)
	}
	p.checkMissing(advised)
	p.checkEnd(disaster)

	c.changes += len(p.done)
	if len(p.done) > 0 && p.isHealthy() {
		c.healed++
	}
	for _, flaw := range p.flaws {
		kind, details, _ := strings.Cut(flaw, ": ")
		c.fail(kind, details, " after: ", strings.Join(p.done, "; "))
	}
}

// person follows advice.
type person struct {
	*run
	before *world
	done   []string // the lines that have changed something
	saved  []string // the members whose data is in a snapshot
}

// follow makes only one of the choices that a fix offers: it keeps the first side of a split brain, or the one that can't be stopped.
func (p *person) follow(f diagnosis.Finding) {
	acts := slices.DeleteFunc(slices.Clone(f.Fix), func(line lab.Advice) bool { return line.Act.Verb == "" })
	hasSide := slices.ContainsFunc(p.before.leaders(), func(leader int) bool {
		stops := func(line lab.Advice) bool { return line.Act.Verb == lab.VerbStop && line.Act.Host() == nameOf(leader) }
		return p.before.hosts[leader].reach == readable && !slices.ContainsFunc(acts, stops)
	})
	declines := false
	for i, line := range acts {
		if line.Act.Verb == lab.VerbGiveUp {
			isSide := i+1 < len(acts) && acts[i+1].Act.Verb == lab.VerbStop
			declines = !isSide || !hasSide
			hasSide = hasSide || isSide
			continue
		}
		if !declines {
			p.carryOut(line.Act)
			p.done = append(p.done, line.Act.String())
			p.settle()
			p.checkSafety(p.before)
		}
	}
}

// carryOut does an act. One that the model doesn't know is a flaw.
func (p *person) carryOut(act lab.Act) {
	each := func(change func(i int)) {
		for _, name := range act.Members {
			change(indexOf(name))
		}
	}
	switch act.Verb {
	case lab.VerbSave:
		each(p.saveSnapshot)
	case lab.VerbStop:
		each(p.stopUnit)
	case lab.VerbStart:
		each(p.startUnit)
	case lab.VerbRestart:
		each(p.restartUnit)
	case lab.VerbUnblock, lab.VerbAdjust:
		each(func(i int) { p.mend(i, act) })
	case lab.VerbRejoin:
		each(p.rejoinByHand)
	case lab.VerbRestore:
		p.restoreByHand()
	case lab.VerbRemoveMember:
		p.commit(func(d *disk) {
			d.list = slices.DeleteFunc(d.list, func(l listing) bool { return hexOf(l.id) == act.ID })
		})
	case lab.VerbSetPeerURL:
		p.setPeerURL(act.ID, act.Args[0])
	case lab.VerbCompact, lab.VerbDisarm:
		p.freeSpace(indexOf(act.Host()))
	case lab.VerbDefrag:
	default:
		p.fail("the model doesn't know an act: %s", act)
	}
}

func (p *person) mend(i int, act lab.Act) {
	switch h := &p.hosts[i]; act.Object {
	case lab.ObjectCertificates:
		h.expired = false
	case lab.ObjectNetwork:
		h.cut = false
	case lab.ObjectDisk:
		p.freeDisk(i)
	case lab.ObjectManifest:
		if (act.Args[0] == usualManifest) == (p.before.hosts[i].dispute == runsUsualManifest) {
			p.fail("the manifest in use is moved away")
		}
	case "":
		if h.dispute == forcesNewCluster {
			h.dispute = ""
		}
	default:
		p.fail("the model doesn't know an act: %s", act)
	}
}

func (p *person) stopUnit(i int) {
	if h := &p.hosts[i]; h.volatile && slices.Contains(p.saved, nameOf(i)) {
		*h = host{aside: h.aside, cut: h.cut, expired: h.expired}
		return
	}
	p.stop(i)
}

// restartUnit also renews the certificates, as the steps of k3s do.
func (p *person) restartUnit(i int) {
	h := &p.hosts[i]
	served := min(len(p.leaders()), len(p.before.leaders()))
	hasToPause := len(h.voters()) < 3
	if h.running && h.dispute == forcesNewCluster {
		p.fail("a member is stopped that can't start again")
	}
	p.stop(i)
	if served == 1 && len(p.leaders()) == 0 && !hasToPause {
		p.fail("a restart takes the quorum away")
	}
	h.expired = false
	h.looping = true
	if !h.full && h.damage == intact {
		p.freeDisk(i)
	}
}

func (p *person) rejoinByHand(i int) {
	p.stop(i)
	p.setAside(i)
	p.remove(i)
	p.add(i)
	p.start(i)
	p.settle()
	p.relist(i, func(l *listing) { l.learner = !p.hosts[i].serving })
}

// restoreByHand uses the files of all members, as the advice says.
func (p *person) restoreByHand() {
	p.source, _ = p.salvage(nil, disk{})
	p.targets = nil
	for i, h := range p.hosts {
		if h.reach == readable {
			p.targets = append(p.targets, i)
			p.stop(i)
			p.setAside(i)
		}
	}
	p.install()
	p.saved = append(p.saved, "can't be salvaged")
}

func (p *person) freeSpace(i int) {
	if p.leaderOf(i) < 0 {
		p.fail("a command is advised that can't work")
	}
	if p.hosts[i].alarm {
		p.fail("the CORRUPT alarm is disarmed before the members are compared")
	}
}

func (p *person) startUnit(i int) {
	if h := &p.hosts[i]; h.full {
		h.looping = true
		return
	}
	p.start(i)
	p.hosts[i].looping = false
}

// freeDisk lets a member in a restart loop start. Without data, it founds the cluster of its settings again.
func (p *person) freeDisk(i int) {
	h := &p.hosts[i]
	h.full = false
	if !h.looping {
		return
	}
	if !h.exists() {
		var list []listing
		for host := range p.hosts {
			list = append(list, listing{id: 10 + host, host: host})
		}
		h.disk = foundDisk(1, i, list, "")
	}
	p.checkForcing(i)
	h.running = true
	h.looping = false
}

func (p *person) saveSnapshot(i int) {
	h := &p.hosts[i]
	if h.volatile {
		h.aside = append(slices.Clip(h.aside), h.disk)
		p.saved = append(p.saved, nameOf(i))
	}
}

// checkMissing asks for a line about each voter of a serving cluster that doesn't serve.
func (p *person) checkMissing(findings []diagnosis.Finding) {
	for _, leader := range p.before.leaders() {
		isSeen := p.before.hosts[leader].reach == readable
		for _, voter := range p.before.hosts[leader].voters() {
			names := func(f diagnosis.Finding) bool {
				isNamed := strings.Contains(f.Headline(), nameOf(voter.host)) || strings.Contains(f.What, peerURLOf(voter.host))
				return isNamed && !f.IsBackground()
			}
			if isSeen && !p.before.hosts[voter.host].serving && !slices.ContainsFunc(findings, names) {
				p.fail("no finding names a member that is missing: %s", nameOf(voter.host))
			}
		}
	}
}

func (p *person) checkEnd(disaster combination) {
	checkLoss(p.before, p.run, "writes on "+strings.Join(p.saved, ", "))
	if len(p.leaders()) > 1 {
		p.fail("several clusters go on taking writes")
	}
	// Without this, advice that withholds everything would pass.
	isHarmed := func(m memberState) bool { return m.oddity != "" || m.data != current && m.data != ahead }
	isMild := !slices.ContainsFunc(disaster.members, isHarmed) && len(disaster.cut)+len(disaster.disputes) == 0
	if isMild && disaster.obstacle != firewalls && !p.isHealthy() {
		p.fail("members that have only stopped are not brought back")
	}
}

// withoutUnacknowledged drops the uncommitted entries that a quorum with its own disks lacks. No client can have got an answer for them.
func (w *world) withoutUnacknowledged() *world {
	out := w.clone()
	for i, h := range w.hosts {
		lacking := slices.DeleteFunc(h.voters(), func(l listing) bool {
			voter := w.hosts[l.host]
			return voter.cluster != h.cluster || voter.isBlank() || voter.shared(h.disk) == len(h.log)
		})
		if 2*len(lacking) > len(h.voters()) {
			out.hosts[i].log = h.log[:h.commit]
		}
	}
	return out
}
