package chooser

import (
	"cmp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/menu"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// groups are the entries of the menu. Those that need a lab are left out if there is none. Those that
// are not possible now say why.
func (s *chooser) groups() []menu.Group {
	name, labs := s.lab(), s.labs()
	start := menu.Group{Title: "Labs", Entries: []menu.Entry{
		{Title: "Start a lab", About: "Starts a disposable cluster and keeps it running.",
			Command: []string{"up", "{name}", "--driver={driver}", "--members={members}", "--spares={spares}", "--control-planes={servers}", "--workers={workers}", "--balancer={balancer}"},
			Questions: []menu.Question{
				ask("name", "Name of the lab", freeName("lab", labs)),
				{Name: "driver", Title: "Where does it run?", Default: "local", Choices: fixed("local: processes on this machine", "local", "docker: containers as hosts", "docker", "kind: a kind cluster", "kind", "ssh: hosts of $ETCDRILL_INVENTORY", "ssh")},
				ask("members", "Number of etcd members", "3"),
				optional("spares", "Spare nodes, to grow the cluster or move it"),
				optional("servers", "Control planes for Kubernetes"),
				optional("workers", "Workers for Kubernetes (not on local)"),
				{Name: "balancer", Title: "Balancer in front of the control planes", Optional: true, Choices: fixed("none", "", "haproxy", "haproxy", "nginx", "nginx", "envoy", "envoy")},
			}},
	}}
	if len(labs) > 1 {
		start.Entries = append(start.Entries, menu.Entry{Title: "Choose another lab", About: "All other entries use the chosen one.", Command: []string{"status", "{lab}"},
			Questions: []menu.Question{{Name: "lab", Title: "Which one?", Default: name, Choices: same(labs)}},
			Set:       func(answers map[string]string) { s.choose(answers["lab"]) }})
	}
	machine := menu.Group{Title: "This machine", Entries: []menu.Entry{
		{Title: "Check what is missing", About: "Tells which drills can't run here, and why.", Command: []string{"doctor"}},
		{Title: "Clean up", About: "Removes what killed runs left behind.", Command: []string{"gc"}},
	}}
	if name == "" {
		return append(s.reasons(), start, machine)
	}
	now := s.situation()
	start.Entries = append(start.Entries,
		menu.Entry{Title: "Copy this lab", About: "Starts a lab with the same members, settings and data. The original is not changed.",
			Command: []string{"up", "{name}", "--like=" + name}, Questions: []menu.Question{ask("name", "Name of the copy", freeName(name+"-copy", labs))}},
		menu.Entry{Title: "Remove this lab", About: "Removes the lab with its data. An adopted cluster is left as it was found.", Command: []string{"down", name},
			Confirm: "Remove " + name + " with its data?"})
	return slices.Concat(s.reasons(), []menu.Group{start}, s.labGroups(name, now), []menu.Group{machine})
}

// labGroups are the entries about the chosen lab.
func (s *chooser) labGroups(name string, now situation) []menu.Group {
	groups := []menu.Group{s.stateEntries(name, now), s.dataEntries(name, now), s.storeEntries(name, now), s.memberEntries(name, now), s.moveEntries(name, now), s.havocEntries(name, now)}
	block := func(why string, except ...string) {
		for _, g := range groups[1:] {
			for i := range g.Entries {
				if e := &g.Entries[i]; !slices.Contains(except, e.Title) {
					e.Blocked = why
				}
			}
		}
	}
	switch {
	case now.cluster == nil:
		block(name + " can't be opened. The entries of State say why.")
	case !now.cluster.Spec.Target().CanWrite:
		block("this cluster is read-only. Use `Change a cluster`.",
			"Save a snapshot", "List snapshots", "Delete a snapshot", "Save a backup", "List backups", "Delete a backup", rehearseMove)
	}
	return groups
}

const rehearseMove = "Rehearse that move"

// unless is why something is not possible; empty if it is.
func unless(possible bool, why string) string {
	if possible {
		return ""
	}
	return why
}

const (
	noQuorum = "the cluster has no quorum. `Heal all faults` is in Havoc."
	noSpare  = "the lab has no spare node. `Start a lab` asks for their number."
)

func (s *chooser) stateEntries(name string, now situation) menu.Group {
	on := "--lab=" + name
	member := menu.Question{Name: "member", Title: "Which member?", Choices: same(now.members()), None: "no member is known."}
	return menu.Group{Title: "State", Entries: []menu.Entry{
		{Title: "Members, API servers, Pods", About: "Shows the members, and the control plane if there is one.", Command: []string{"status", name}},
		{Title: "What is wrong?", About: "Reads the hosts and names causes first. It also works while nothing answers.", Command: []string{"doctor", "--lab=" + name}},
		{Title: "Log of a member", About: "Prints the end of the log.", Command: []string{"logs", "{member}", on}, Questions: []menu.Question{member}},
		{Title: "Operations", About: "Lists what was done, rolled back or interrupted.", Command: []string{"operations", on}},
		{Title: "Console", About: "Opens a shell where etcdctl and kubectl use this cluster.", Command: []string{"shell", name}},
	}}
}

func (s *chooser) dataEntries(name string, now situation) menu.Group {
	on, old := "--lab="+name, ""
	if !now.forecast().Quorate() {
		old = "true"
	}
	from := menu.Question{Name: "old", Title: "Which answer?", Default: old, Optional: true, Choices: fixed("the present value, for which a quorum is needed", "", "what one member has, which may be old", "true")}
	nothing := unless(len(now.working()) > 0, "no member answers.")
	return menu.Group{Title: "Keys and values", Entries: []menu.Entry{
		{Title: "Write a value", About: "Writes a key and verifies it. Without a quorum, etcd refuses.", Command: []string{"do", "put", "--key={key}", "--value={value}", on},
			Questions: []menu.Question{ask("key", "Key", "color"), ask("value", "Value", "blue")}, Blocked: nothing},
		{Title: "Read a value", About: "Reads a key.", Command: []string{"do", "get", "--key={key}", "--serializable={old}", on},
			Questions: []menu.Question{ask("key", "Key", "color"), from}, Blocked: nothing},
	}}
}

func (s *chooser) storeEntries(name string, now situation) menu.Group {
	on := "--lab=" + name
	snapshot := menu.Question{Name: "name", Title: "Which one?", Choices: func() []menu.Choice { return s.stored(backup.OfData) }, None: "there is no snapshot yet."}
	saved := menu.Question{Name: "name", Title: "Which one?", Choices: func() []menu.Choice { return s.stored(backup.OfHosts) }, None: "there is no backup yet."}
	label := optional("label", "Label, to find it again")
	save := menu.Entry{Title: "Save a snapshot", About: "The data alone, verified.", Command: []string{"snapshot", "save", on, "--label={label}"}, Questions: []menu.Question{label}}
	if !now.forecast().Quorate() {
		from := menu.Question{Name: "member", Title: "Of which member?", Choices: same(now.working()), None: "no member answers. `Save a backup` reads the disks."}
		save.About = "Without a quorum: what one member has. The last writes may be missing."
		save.Command, save.Questions = append(save.Command, "--member={member}", "--survivor"), []menu.Question{from, label}
	}
	return menu.Group{Title: "Snapshots, backups", Entries: []menu.Entry{
		save,
		{Title: "List snapshots", About: "Newest first.", Command: []string{"snapshot", "list", on}},
		{Title: "Restore a snapshot", About: "Replaces the data of all members.", Command: []string{"restore", "{name}", on, "--force"}, Questions: []menu.Question{snapshot},
			Confirm: "Replace the data of " + name + "?"},
		{Title: "Delete a snapshot", About: "Deletes the file for good.", Command: []string{"snapshot", "delete", "{name}", on}, Questions: []menu.Question{snapshot}, Confirm: "Delete it for good?"},
		{Title: "Save a backup", About: "Data, configuration and members of one moment.", Command: []string{"backup", "save", on, "--label={label}"}, Questions: []menu.Question{label}},
		{Title: "List backups", About: "Newest first.", Command: []string{"backup", "list", on}},
		{Title: "Restore a backup", About: "Goes back to the members, settings and data of that moment.",
			Command: []string{"backup", "restore", "{name}", on, "--force"}, Questions: []menu.Question{saved},
			Confirm: "Take " + name + " back to that moment?"},
		{Title: "Delete a backup", About: "Deletes the files for good.", Command: []string{"backup", "delete", "{name}", on}, Questions: []menu.Question{saved}, Confirm: "Delete it for good?"},
	}}
}

func (s *chooser) memberEntries(name string, now situation) menu.Group {
	on, change := "--lab="+name, "If it is interrupted, it can be resumed or rolled back."
	voters, spares := len(now.voters()), len(now.spares())
	quorate := now.forecast().Quorate()
	of := func(names []string) []menu.Question {
		return []menu.Question{{Name: "member", Title: "Which member?", Choices: same(names), None: "no member answers."}}
	}
	down := slices.DeleteFunc(now.members(), func(m string) bool { return slices.Contains(now.working(), m) })
	first := append(slices.Clone(down), now.working()...) // those that may have to be replaced
	g := menu.Group{Title: "Members", Entries: []menu.Entry{
		{Title: "Add members", About: change, Command: []string{"member", "grow", "{to}", on}, Questions: []menu.Question{ask("to", "How many voting members afterwards?", count(voters+min(2, spares)))},
			Blocked: cmp.Or(unless(spares > 0, noSpare), unless(quorate, noQuorum))},
		{Title: "Remove members", About: change, Command: []string{"member", "shrink", "{to}", on}, Questions: []menu.Question{ask("to", "How many voting members afterwards?", count(voters-2))},
			Confirm: "Remove members of " + name + "?", Blocked: cmp.Or(unless(voters > 1, "there is only one voting member."), unless(quorate, noQuorum))},
		{Title: "Replace a member", About: change, Command: []string{"member", "replace", "{member}", on}, Questions: of(first), Confirm: "Replace it by a spare node?",
			Blocked: cmp.Or(unless(spares > 0, noSpare), unless(quorate, noQuorum))},
		{Title: "Suspend a member", About: "Stops it for maintenance of its host.", Command: []string{"member", "suspend", "{member}", on}, Questions: of(now.working()),
			Blocked: unless(now.forecast().Up > lab.Quorum(voters), "the cluster can't lose a member without losing the quorum.")},
		{Title: "Resume suspended members", About: "Starts them again and waits until they have caught up.", Command: []string{"member", "unsuspend", on}, Blocked: unless(len(down) > 0, "all members run.")},
	}}
	if now.cluster != nil && len(now.cluster.Nodes) > 0 {
		if _, err := now.cluster.Nodes[0].Process("containerd"); err == nil {
			g.Entries = append(g.Entries, menu.Entry{Title: "Restart the container runtime", About: "On one node. Its Pods run on.", Command: []string{"do", "restart", "{member}", "--process=containerd", on}, Questions: of(now.members())})
		}
	}
	return g
}

func (s *chooser) moveEntries(name string, now situation) menu.Group {
	on := "--lab=" + name
	hosts := append(now.spares(), now.working()...)
	target := ask("to", "Nodes that are the members afterwards, such as m4,m5,m6", strings.Join(hosts[:min(len(hosts), len(now.voters()))], ","))
	move := cmp.Or(unless(len(now.spares()) > 0, noSpare), unless(now.forecast().Quorate(), noQuorum))
	interrupted, about := unless(now.unfinished != nil, "no operation was interrupted."), ""
	if now.unfinished != nil {
		about = "Interrupted: " + now.unfinished.String() + "."
	}
	return menu.Group{Title: "Move and upgrade", Entries: []menu.Entry{
		{Title: "Move etcd to other hosts", About: "Stacked to external and back, member by member.", Command: []string{"switch", "{to}", on},
			Questions: []menu.Question{target}, Confirm: "Move " + name + " now?", Blocked: move},
		{Title: rehearseMove, About: "Does it on a copy, and prints how long each step takes.", Command: []string{"switch", "{to}", on, "--rehearse"},
			Questions: []menu.Question{target}, Blocked: move},
		{Title: "Upgrade etcd", About: "If it is interrupted, it can be resumed or rolled back.", Command: []string{"upgrade", on, "--to={release}"},
			Questions: []menu.Question{ask("release", "Release of etcd, such as 3.6.17, or a directory with its programs", "")}, Confirm: "Upgrade " + name + " now?"},
		{Title: "Renew certificates", About: "If it is interrupted, it can be resumed or rolled back.", Command: []string{"rotate", on}, Confirm: "Renew all certificates of " + name + "?"},
		{Title: "Continue an interrupted operation", About: about, Command: []string{"resume", on}, Blocked: interrupted},
		{Title: "Undo an interrupted operation", About: about, Command: []string{"rollback", on}, Confirm: "Undo it?", Blocked: interrupted},
	}}
}

func (s *chooser) havocEntries(name string, now situation) menu.Group {
	on, leader, victims := "--lab="+name, now.leader.Name, now.findQuorumLoss()
	crash := []string{"break", "crash", "leader", on}
	if as := freeName("crash", now.faults); as != "crash" {
		crash = append(crash, "--as="+as)
	}
	cut := []string{"break", "cut", "{member}", on}
	if as := freeName("cut", now.faults); as != "cut" {
		cut = append(cut, "--as="+as)
	}
	none := unless(len(now.faults) > 0, "no fault is active.")
	noLeader := unless(leader != "", "the cluster has no leader.")
	g := menu.Group{Title: "Havoc", Entries: []menu.Entry{
		{Title: "Kill the leader", About: "Until it is healed.", Command: crash, Confirm: "Kill " + leader + ", the leader of " + name + "?", Blocked: noLeader},
		{Title: "Lose the quorum", About: "Kills " + lab.JoinAll(victims) + ". That is no more than is needed now.", Command: []string{"break", "crash", strings.Join(victims, ","), "--as=" + freeName("no-quorum", now.faults), on},
			Confirm: "Kill " + lab.JoinAll(victims) + ", and take the quorum of " + name + "?", Blocked: cmp.Or(unless(now.forecast().Quorate(), "the quorum is lost already."), noLeader)},
		{Title: "Cut the network of a member", About: "Until it is healed.", Command: cut, Questions: []menu.Question{{Name: "member", Title: "Which member?", Choices: same(now.working()), None: "no member answers."}}, Confirm: "Cut it off?"},
	}}
	if now.cluster != nil && len(kube.Servers(now.cluster)) > 0 {
		g.Entries = append(g.Entries, menu.Entry{Title: "Delete everything in Kubernetes", About: "Nine kinds of objects, in labs alone. Save a backup first.",
			Command: []string{"do", "api-delete", "deployment,daemonset,configmap,secret,rolebinding,role,clusterrolebinding,clusterrole,pod", "--all", on}, Confirm: "Delete everything in " + name + "?"})
	}
	g.Entries = append(g.Entries,
		menu.Entry{Title: "Heal one fault", About: "The others stay active.", Command: []string{"heal", "{fault}", on}, Questions: []menu.Question{{Name: "fault", Title: "Which one?", Choices: same(now.faults)}}, Blocked: none},
		menu.Entry{Title: "Heal all faults", About: "In reverse order.", Command: []string{"heal", "--all", on}, Blocked: none})
	return g
}
