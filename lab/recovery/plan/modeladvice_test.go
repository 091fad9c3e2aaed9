package plan_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// This file has a person who does all that doctor prints, from top to bottom, and never looks again. The invariants are those of plans.

// obstacle keeps all members that would run from serving, until a person removes it from their hosts.
type obstacle string

const (
	expiredCertificates obstacle = "expired"
	firewalls           obstacle = "firewalls"
	fullDisks           obstacle = "full disks"
)

func listObstacles() []obstacle { return []obstacle{"", expiredCertificates, firewalls, fullDisks} }

func (h *host) block(o obstacle) {
	switch o {
	case expiredCertificates:
		h.expired = true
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

func TestAdviceInASampleOfFiveMembers(t *testing.T) {
	t.Parallel()
	c := newChecker(t)
	for n := range 1000 {
		c.checkAdvice(combination{members: c.drawMembers(5), obstacle: listObstacles()[n%4]}, plan.Advise)
	}
	c.reportAdvice()
}

// Each of these is harmful if the findings' commands are printed without the planner.
func TestTheModelNoticesHarmfulAdvice(t *testing.T) {
	unplanned := func(d diagnosis.Diagnosis) diagnosis.Diagnosis {
		for i, f := range d.Findings {
			d.Findings[i].Fix = slices.Concat(f.Fix, f.Proposal.Commands)
		}
		return d
	}
	for _, harm := range []struct {
		members  string
		obstacle obstacle
		flaw     string
	}{
		{"forced up, forced up", expiredCertificates, "a step creates a second serving cluster"},
		{"up, up, foreign up", firewalls, "a step creates a second serving cluster"},
		{"up, up, foreign up", fullDisks, "a step creates a second serving cluster"},
		{"none looping, none looping, forced up", fullDisks, "a step creates a second serving cluster"},
		{"forced up, forced up", "", "several clusters go on taking writes"},
		{"behind, behind, current", "", "a plan loses more than it says"},
		{"behind up, blank up, up", expiredCertificates, "a plan loses more than it says"},
		{"blank, current, none", "", "a blank member is started to make a quorum"},
	} {
		c := newChecker(t)
		disaster := combination{members: parseStates(harm.members), obstacle: harm.obstacle}
		c.checkAdvice(disaster, unplanned)
		if c.flaws[harm.flaw] == nil {
			t.Errorf("%s: want %q, got %q", disaster, harm.flaw, c.flaws)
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
	for _, f := range advise(findings).Findings {
		p.follow(f)
	}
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

func (p *person) follow(f diagnosis.Finding) {
	hosts := listHosts(f.Host)
	if f.Host == "" {
		hosts = listHosts(f.Remedy.Member)
	}
	keepsSide := true // the first one that is named
	for _, line := range f.Fix {
		switch text := line.String(); {
		case strings.HasPrefix(text, "# don't stop the side"):
			keepsSide = false
		case strings.HasPrefix(text, "# unless the clients use this side"):
			hosts = listHosts(strings.TrimSuffix(text, ":"))
			if keepsSide {
				hosts = nil
			}
			keepsSide = false
		case p.carryOut(line, hosts):
			p.done = append(p.done, strings.TrimSpace(f.Host+" "+text))
			p.settle()
			p.checkSafety(p.before)
		}
	}
}

// carryOut tells whether the line changes anything. A command that the model doesn't know is a flaw.
func (p *person) carryOut(line lab.Advice, hosts []int) bool {
	text := line.String()
	says := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
	}
	var change func(i int)
	switch {
	case says("systemctl stop"):
		change = p.stop
	case says("systemctl start"):
		change = p.startUnit
	case says("# issue a new certificate"):
		change = func(i int) { p.hosts[i].expired = false }
	case says("# check the firewalls"):
		change = func(i int) { p.hosts[i].cut = false }
	case says("# free some space"):
		change = p.freeDisk
	case says("snapshot save --survivor", "snapshot save /root", "cat /proc/db"):
		change = p.saveSnapshot
	case says("stop etcd yourself"):
		change = p.endVolatile
	case line.Place == lab.PlaceHost && says(" member remove "):
		p.commit(func(d *disk) {
			d.list = slices.DeleteFunc(d.list, func(l listing) bool { return strings.HasSuffix(text, " "+hexOf(l.id)) })
		})
		return true
	case line.Place == lab.PlaceNone, says("etcdrill recover"): // The plans of recover have their own test.
		return false
	case says("journalctl ", "df -h ", "findmnt ", "tar -czf", " endpoint ", " alarm list", "docker ps", "systemctl list-units"):
		return false
	default:
		p.fail("the model doesn't know a command: %s", text)
		return false
	}
	for _, i := range hosts {
		change(i)
	}
	return len(hosts) > 0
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

func (p *person) endVolatile(i int) {
	h := &p.hosts[i]
	*h = host{aside: h.aside, cut: h.cut, expired: h.expired}
}

func (p *person) checkEnd(disaster combination) {
	checkLoss(p.before, p.run, "writes on "+strings.Join(p.saved, ", "))
	if len(p.leaders()) > 1 {
		p.fail("several clusters go on taking writes")
	}
	// Without this, advice that withholds everything would pass.
	isHarmed := func(m memberState) bool { return m.oddity != "" || m.data != current && m.data != ahead }
	if !slices.ContainsFunc(disaster.members, isHarmed) && disaster.obstacle != firewalls && !p.isHealthy() {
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
