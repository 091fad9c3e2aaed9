package hunt

import "strings"

// Drills that change the membership, and test whether the members remember it.

// changesMembership tells whether a seed stands for such a drill.
func changesMembership(start uint64) bool { return start%8 == 7 }

// drawMembershipChanges draws rounds of a change, a restart and a comparison of the member lists.
func drawMembershipChanges(seed Seed, target Target) (cluster file, steps []file) {
	const spares = 2
	members := pick(seed.source(partCluster), 1, 2, 3, 3, 3)
	d := &draft{target: target, voters: names(1, members), spares: names(members+1, members+spares)}
	for n := range 3 + seed.source(partLength).IntN(2) {
		d.r = seed.source(n)
		d.changeMembership()
		if isOneIn(d.r, 3) {
			d.crashSoon(pick(d.r, "all", pick(d.r, d.voters...)))
		} else {
			d.restartCleanly()
		}
		d.steps = append(d.steps, newMembershipCheck(d.voters, strings.Fields(d.learner)))
	}
	return drawRequestCluster(seed, members, spares), d.steps
}

func (d *draft) changeMembership() {
	var changes []func()
	switch {
	case d.learner != "":
		changes = append(changes, d.promote, d.removeLearner)
	case len(d.spares) > 0:
		changes = append(changes, d.addMember)
	}
	if len(d.voters) > 1 {
		changes = append(changes, d.removeMember)
	}
	pick(d.r, changes...)()
}

func (d *draft) removeLearner() {
	d.serve()
	d.remove(d.learner)
	d.learner = ""
}

// restartCleanly makes all members rely on what they have stored. After a crash, or without a later write, they may
// apply the last change again from the WAL.
func (d *draft) restartCleanly() {
	d.unsure = true
	d.serve()

	canUpgrade := d.target.UpgradeTo != "" && !d.upgraded && d.learner == ""
	keepsQuorum := len(d.voters) > 2 // An upgrade that would lose it is refused.
	if canUpgrade && keepsQuorum && isOneIn(d.r, 4) {
		d.upgrade()
		return
	}
	d.add("break", "stop", "member", "all", "for", "50ms", "as", d.number("fault"))
	d.unsure = true
}

// withExpectedMembers returns a drill whose checks expect the members that the steps before them leave.
// Otherwise a drill that has lost a step in shrinking would fail without any bug.
func withExpectedMembers(f file) file {
	steps := stepsOf(f, "steps")
	for i, s := range steps {
		if textOf(s, "check") != "membership" {
			continue
		}
		voters, learners := listMembers(withSteps(f, "steps", steps[:i]))
		steps[i] = newMembershipCheck(voters, learners)
	}
	return withSteps(f, "steps", steps)
}

func newMembershipCheck(voters, learners []string) file {
	return newFile("check", "membership", "voters", strings.Join(voters, ", "), "learners", strings.Join(learners, ", "), "within", "15s")
}
