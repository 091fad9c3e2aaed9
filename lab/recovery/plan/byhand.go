package plan

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/harm"
)

// Advise makes the findings a plan that a person can carry out from top to bottom. doctor, status and recover print only its result.
//
// If a fix would let members decide by themselves which data survives, it has those members stopped first. Any other act that does harm
// is replaced by the reason why it must wait. The acts that are left get their commands.
func Advise(d diagnosis.Diagnosis) diagnosis.Diagnosis { return advise(d, harm.Find) }

// harmFinder is harm.Find, unless a test has planted a bug in it.
type harmFinder func(harm.Cluster, ...lab.Act) harm.Harms

func advise(d diagnosis.Diagnosis, findHarms harmFinder) diagnosis.Diagnosis {
	d.Findings = slices.Clone(d.Findings)
	for _, group := range d.ListGroups() {
		b := byHand{Group: group, findings: d.Findings, findHarms: findHarms}
		b.addSideStops()
		b.findings = putFirst(b.findings, b.listStops())
		b.withholdHarm()
		d.Findings = b.findings
	}
	return d.Word()
}

// RefuseBeforeStops refuses a change to the members' hosts while Advise asks to stop some members. next says what follows the stops.
func RefuseBeforeStops(findings []diagnosis.Finding, next string) error {
	if slices.ContainsFunc(findings, func(f diagnosis.Finding) bool { return f.Remedy.Kind == diagnosis.Stop }) {
		return lab.Failf("stop etcd as shown above, and run this again. %s", next)
	}
	return nil
}

// putFirst puts stops before all findings but those that save data which a stop would destroy.
func putFirst(findings, stops []diagnosis.Finding) []diagnosis.Finding {
	if len(stops) == 0 {
		return findings
	}
	isSave := func(f diagnosis.Finding) bool {
		mustStop := slices.ContainsFunc(stops, func(stop diagnosis.Finding) bool { return stop.Host == f.Host })
		return f.Remedy.Kind == diagnosis.Save && (f.Urgency == diagnosis.Now || mustStop)
	}
	saves := slices.DeleteFunc(slices.Clone(findings), func(f diagnosis.Finding) bool { return !isSave(f) })
	return slices.Concat(saves, stops, slices.DeleteFunc(findings, isSave))
}

// byHand plans what a person does to one group of servers.
type byHand struct {
	diagnosis.Group
	findings  []diagnosis.Finding // of all groups
	findHarms harmFinder
}

// listActs lists what a person does who follows all fixes, and makes none of the choices that they offer.
func (b *byHand) listActs() (acts []lab.Act) {
	for _, f := range b.findings {
		if b.Has(f) {
			acts = append(acts, listUnconditional(f.Fix)...)
		}
	}
	return acts
}

func listUnconditional(fix []lab.Advice) (acts []lab.Act) {
	for _, line := range fix {
		if line.Act.Verb == lab.VerbGiveUp {
			break
		}
		acts = append(acts, line.Act)
	}
	return acts
}

// listStops returns nothing unless the person has something to fix. Otherwise the members stay as they are until a plan stops them.
func (b *byHand) listStops() (stops []diagnosis.Finding) {
	fixes := slices.DeleteFunc(b.listActs(), func(act lab.Act) bool { return !harm.Unblocks(act) })
	if len(fixes) == 0 {
		return nil
	}
	fix := joinFixes(fixes)
	for _, h := range slices.Concat(b.findHarms(b.Cluster, fix), b.findHarmsAfterSaves(fix)) {
		for _, host := range h.Members {
			if !slices.ContainsFunc(stops, func(stop diagnosis.Finding) bool { return stop.Host == host }) {
				stops = append(stops, b.NewStop(host, "stop its etcd before you fix anything else, or it "+h.Explain(), b.destroysData(host)))
			}
		}
	}
	return stops
}

// findHarmsAfterSaves tries a fix once the members on deleted files are saved and stopped, which may cost the quorum.
func (b *byHand) findHarmsAfterSaves(fix lab.Act) harm.Harms {
	var saves []lab.Act
	for _, f := range b.findings {
		if b.Has(f) && f.Remedy.Kind == diagnosis.Save && f.Urgency == diagnosis.Now {
			saves = append(saves, listUnconditional(f.Fix)...)
		}
	}
	if len(saves) == 0 {
		return nil
	}
	harms := b.findHarms(b.Cluster, append(saves, fix)...)
	return slices.DeleteFunc(harms, func(h harm.Harm) bool { return h.Act < len(saves) })
}

// joinFixes returns one act for all of them. It names no members if one fix may unblock any.
func joinFixes(fixes []lab.Act) lab.Act {
	joined := lab.NewAct(lab.VerbUnblock)
	for _, fix := range fixes {
		if fix.Verb != lab.VerbUnblock || len(fix.Members) == 0 {
			return lab.NewAct(lab.VerbUnblock)
		}
		joined.Members = append(joined.Members, fix.Members...)
	}
	return joined
}

func (b *byHand) destroysData(stopped ...string) bool {
	return len(b.findHarms(b.Cluster, lab.NewAct(lab.VerbStop, stopped...)).Of(harm.DestroysOnlyCopy)) > 0
}

// addSideStops tells people how to stop the writes, if several sides of a split brain take them. Only they know which side is needed.
func (b *byHand) addSideStops() {
	sides := b.listServingSides()
	at := slices.IndexFunc(b.findings, func(f diagnosis.Finding) bool { return b.Has(f) && f.Remedy.Kind == diagnosis.KeepSide })
	if len(sides) < 2 || at < 0 {
		return
	}
	stops := lab.Comments("first stop the writes on all sides but one, and point the clients at that one")
	for _, side := range sides {
		stops = append(stops, b.adviseSideStop(side)...)
	}
	b.findings[at].Fix = slices.Concat(stops, b.findings[at].Fix)
}

// listServingSides has the hosts with active servers of each cluster of a split brain that takes writes.
func (b *byHand) listServingSides() (sides [][]string) {
	if b.Split == nil || !b.Split.Separate {
		return nil
	}
	for at := range b.Split.Sides {
		var hosts []string
		serves := false
		for _, m := range b.Members {
			if b.Split.SideOf(m.Host) == at && (m.Runs() || m.Starting) {
				hosts = append(hosts, m.Host)
				serves = serves || m.Answer.Serves()
			}
		}
		if serves {
			sides = append(sides, hosts)
		}
	}
	return sides
}

func (b *byHand) adviseSideStop(side []string) []lab.Advice {
	hosts := lab.JoinAll(side)
	if b.destroysData(side...) {
		return lab.Comments("don't stop the side of " + hosts + " before its data is saved")
	}
	steps := []lab.Advice{lab.Comment("unless the clients use the side of "+hosts+":").Does(lab.VerbGiveUp, "", side...)}
	for _, host := range side {
		steps = append(steps, lab.Propose("on "+host+":", lab.NewAct(lab.VerbStop, host)))
	}
	return steps
}

// withholdHarm ends each fix before its first harmful act. A fix is tried after those above it, and with all choices that it offers.
func (b *byHand) withholdHarm() {
	var done []lab.Act
	if slices.ContainsFunc(b.listActs(), harm.Unblocks) { // The stops have made that harmless, but it may come before any start.
		done = []lab.Act{lab.NewAct(lab.VerbUnblock)}
	}
	for i, f := range b.findings {
		if !b.Has(f) {
			continue
		}
		acts := slices.Clone(done)
		for _, line := range f.Fix {
			acts = append(acts, line.Act)
		}
		harms := b.findHarms(b.Cluster, acts...)
		at := slices.IndexFunc(harms, func(h harm.Harm) bool { return h.Act >= len(done) && acts[h.Act].Verb != lab.VerbUnblock })
		if at >= 0 {
			b.findings[i] = b.withhold(f, harms[at].Act-len(done), harms[at])
		}
		done = append(done, listUnconditional(b.findings[i].Fix)...)
	}
}

// withhold replaces a fix from one of its lines on.
func (b *byHand) withhold(f diagnosis.Finding, line int, h harm.Harm) diagnosis.Finding {
	act := f.Fix[line].Act
	instead := lab.Comments(warnOf(act, h))
	isChoice := h.Kind == harm.LosesWrites || h.Kind == harm.SecondCluster
	if isChoice && (act.Verb == lab.VerbStart || act.Verb == lab.VerbRestart) {
		instead = append(instead, b.adviseChoice(act, f.Fix[line:])...)
	}
	f.Fix = slices.Concat(f.Fix[:line], instead)
	if at := slices.IndexFunc(f.Remedy.Before, func(a lab.Advice) bool { return a.Act.String() == act.String() }); at >= 0 {
		f.Remedy.Before = slices.Concat(f.Remedy.Before[:at], instead)
	}
	f.Remedy.Waits = true
	return f
}

func warnOf(act lab.Act, h harm.Harm) string {
	switch act.Verb {
	case lab.VerbStart, lab.VerbRestart, lab.VerbStop:
		if len(act.Members) == 0 {
			return "don't simply " + string(act.Verb) + " the members: " + lab.JoinAll(h.Members) + " " + h.Explain()
		}
		return "don't " + string(act.Verb) + " it yet: it " + h.Explain()
	case lab.VerbRestore, lab.VerbRejoin:
		return "replace no data yet: that " + h.Explain()
	case lab.VerbCompact, lab.VerbDisarm:
		return "free no space yet: that " + h.Explain()
	}
	return "don't change the member list yet: that " + h.Explain()
}

// adviseChoice keeps the rest of a fix where recover can't make the choice, because the person needs it for the data that is kept.
func (b *byHand) adviseChoice(start lab.Act, rest []lab.Advice) []lab.Advice {
	if b.CanRecover() {
		return []lab.Advice{diagnosis.Recover()}
	}
	var others []string
	for _, m := range b.Members {
		if !slices.Contains(start.Members, m.Host) {
			others = append(others, m.Host)
		}
	}
	choice := lab.Comment("only if you have chosen to continue with its data:").Does(lab.VerbGiveUp, "", others...)
	return slices.Concat([]lab.Advice{choice}, rest)
}
