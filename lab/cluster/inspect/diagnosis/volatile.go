package diagnosis

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// explainVolatile is urgent although the server may work, because the usual first aid, a restart, would destroy its data.
func (c *cluster) explainVolatile(s server) Finding {
	fix := c.adviseRescue(s)
	f := newFinding(Now, s.host.Name, "don't stop or restart etcd: that would destroy its data, because "+s.Volatile.Why, fix, splitBrain)
	if s.Supervision.Disposable {
		f.Urgency = Soon // some charts run it that way on purpose
	}
	if s.Volatile.CanPutBack {
		f.Urgency = Soon // It is how the unit was set up, and no repair has to wait for it.
	}
	f.Remedy = Remedy{Kind: Save, Member: s.host.Name, Before: fix}
	return f
}

// adviseRescue leaves the stop as a sentence, because it must not be pasted together with a save that may fail.
func (c *cluster) adviseRescue(s server) []lab.Advice {
	if s.adviseRecoverAll() == nil || !s.Answer.Status.Up {
		return adviseRescueOnHost(s)
	}
	label := c.survey.At.Format("rescued-0102-150405") // Only the survivors of this survey have it.
	return []lab.Advice{
		lab.Comment("save a snapshot now, from the machine on which you run etcdrill:"),
		lab.Etcdrill("snapshot", "save", "--survivor", "--member", s.host.Name, "--label", label).Does(lab.VerbSave, lab.ObjectSnapshot),
		lab.Comment(s.Volatile.Fix).Does(lab.VerbStop, ""),
		lab.Comment("once all such members are saved and stopped, this uses the best snapshot if the other members have less:"),
		Recover().With("--snapshot", label),
	}
}

func adviseRescueOnHost(s server) []lab.Advice {
	save := s.proposeSnapshot("save a snapshot now:")
	if !s.Answer.Serves() && s.Volatile.Database != "" { // etcdctl could not log in, and the database doesn't change
		save = lab.Propose("copy its database now. `etcdrill restore` takes such a file with --db-copy:",
			lab.Act{Verb: lab.VerbSave, Object: lab.ObjectDatabase, Args: []string{s.Volatile.Database}})
	}
	return slices.Concat([]lab.Advice{save, lab.Comment(s.Volatile.Fix).Does(lab.VerbStop, "")}, lab.Comments(
		"run etcdrill again afterwards. It finds the data directories on the hosts, but not the file that you have saved",
		"if all of those are lost or older, restore that file"))
}
