package diagnosis

import (
	"cmp"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

// This file has the acts in the fix of a finding. Those without members are about the finding's host.

func propose(verb lab.Verb, object lab.Object, args ...string) lab.Advice {
	return lab.Propose("", lab.Act{Verb: verb, Object: object, Args: args})
}

// unblock returns a sentence that tells a person to remove an obstacle.
func unblock(object lab.Object, sentence string) []lab.Advice {
	return []lab.Advice{lab.Comment(sentence).Does(lab.VerbUnblock, object)}
}

// markUnblocking is for the fix of something that blocks a member. If no line names an act, the last one is what unblocks it.
func markUnblocking(fix []lab.Advice) []lab.Advice {
	hasAct := slices.ContainsFunc(fix, func(line lab.Advice) bool { return line.Act.Verb != "" })
	if !hasAct && len(fix) > 0 {
		fix[len(fix)-1].Act.Verb = lab.VerbUnblock
	}
	return fix
}

func query(argv ...string) lab.Advice { return lab.Query(lab.Quote(argv)) }

func (f Finding) adding(lines ...lab.Advice) Finding {
	f.Fix = slices.Concat(f.Fix, lines)
	return f
}

func (s server) adviseLook() []lab.Advice { return s.Fill(s.Manager.Look) }

// adviseStart is for a server whose obstacle a person removes. One that is tried again needs no start.
func (s server) adviseStart() []lab.Advice {
	if s.Supervision.Retries {
		return nil
	}
	return []lab.Advice{propose(lab.VerbStart, "")}
}

// adviseRestart follows a change of settings. A server that is stopped has its own finding.
func (s server) adviseRestart() []lab.Advice {
	if !s.Runs() {
		return nil
	}
	return []lab.Advice{lab.Comment("then restart etcd on "+s.host.Name).Does(lab.VerbRestart, "", s.host.Name)}
}

func (s server) proposeSnapshot(lead string) lab.Advice {
	return lab.Propose(lead, lab.Act{Verb: lab.VerbSave, Object: lab.ObjectSnapshot, Members: []string{s.host.Name}})
}

func (s server) proposeSalvage(lead, dir string) lab.Advice {
	return lab.Propose(lead, lab.Act{Verb: lab.VerbSave, Object: lab.ObjectSalvage, Members: []string{s.host.Name}, Args: []string{dir}})
}

// completeActs names the members of the acts that have none.
func (f Finding) completeActs(lines []lab.Advice) []lab.Advice {
	lines = slices.Clone(lines)
	for i := range lines {
		act := &lines[i].Act
		if act.Verb == lab.VerbUnblock && f.Urgency != Now { // Nothing is blocked yet.
			act.Verb = lab.VerbAdjust
		}
		if host := cmp.Or(f.Host, f.Remedy.Member); act.Verb != "" && act.Host() == "" && host != "" {
			act.Members = []string{host}
		}
	}
	return lines
}

// Word replaces the acts that the findings propose by the commands of their supervisors. The last command keeps the act.
func (d Diagnosis) Word() Diagnosis {
	d.Findings = slices.Clone(d.Findings)
	for i, f := range d.Findings {
		d.Findings[i].Fix = d.survey.fitToHost(f.Host, d.word(f, f.Fix))
		d.Findings[i].Remedy.Before = d.word(f, f.Remedy.Before)
	}
	return d
}

func (d Diagnosis) word(f Finding, lines []lab.Advice) (worded []lab.Advice) {
	for _, line := range lines {
		if line.Place != lab.PlaceOpen {
			worded = append(worded, line)
			continue
		}
		commands := slices.Clone(d.locate(f, line.Act.Host()).Word(line.Act))
		if len(commands) == 0 {
			continue
		}
		commands[len(commands)-1].Act = line.Act
		if line.Text != "" {
			worded = append(worded, lab.Comment(line.Text))
		}
		worded = append(worded, commands...)
	}
	return worded
}

func (d Diagnosis) locate(f Finding, host string) (site supervisor.Site) {
	if at := slices.IndexFunc(d.survey.Hosts, func(h found.Host) bool { return h.Name == host }); at >= 0 {
		site.Host = &d.survey.Hosts[at]
	}
	for _, s := range f.servers {
		site.Cluster = append(site.Cluster, found.HostedServer{Host: s.host.Name, Server: s.Server})
		isBetter := site.Server == nil || s.Runs() // A host may also have an old unit of the same cluster.
		if s.host.Name == host && isBetter {
			site.Server = s.Server
		}
	}
	return site
}
