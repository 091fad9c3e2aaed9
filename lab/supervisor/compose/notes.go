package compose

import (
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// explain says what the engine has done to a container.
func (m *member) explain(o object) []found.Note {
	start := m.cluster.docker("start", m.name)
	first := m.cluster.group[slices.Index(m.cluster.members, m)]
	switch {
	case o.State.Paused:
		return []found.Note{{Blocks: true, What: "its container is paused", Fix: []lab.Advice{lab.Here(m.cluster.docker("unpause", m.name))}}}
	case o.runs():
		return nil
	case o.State.OOMKilled:
		return []found.Note{m.explainOOMKill(o)}
	case o.State.Error != "":
		return []found.Note{{Blocks: true, What: "its container could not be started: " + o.State.Error,
			Fix: []lab.Advice{lab.Comment("once that is solved:"), lab.Here(start)}}}
	case first.settings.DataDir != "" && first.dataDir() == "":
		return []found.Note{m.explainNoVolume(first.settings.DataDir)}
	}
	return nil
}

func (m *member) explainOOMKill(o object) found.Note {
	note := found.Note{Blocks: true, What: "etcd was OOM-killed"}
	note.Fix = lab.Comments("free memory on the machine, or give Docker's VM more. New data would not help")
	if limit := o.HostConfig.Memory; limit > 0 {
		note.What += ", with a memory limit of " + lab.Bytes(limit).Rounded()
		note.Fix = []lab.Advice{lab.Comment("raise the limit, also where the container is defined. New data would not help"),
			lab.Here(m.cluster.docker("update", "--memory", fmt.Sprintf("%dm", max(2*limit>>20, 256)), "--memory-swap", "-1", m.name))}
	}
	note.Fix = append(note.Fix, lab.Here(m.cluster.docker("start", m.name)))
	return note
}

func (m *member) explainNoVolume(dir string) found.Note {
	return found.Note{
		What: dir + " is on no volume, so etcdrill can't reach its data, and recreating the container deletes it",
		Fix: []lab.Advice{lab.Comment("if it can't start, keep its files:"),
			lab.Here(m.cluster.docker("cp", m.name+":"+dir, m.name+"-data")),
			lab.Comment("stop the clients, and save a snapshot of a member that still runs. " +
				"Without one, make it from those files with etcdrill salvage"),
			lab.Comment("only then give every member a volume at " + dir + ", recreate the containers, and restore that snapshot")},
	}
}
