package docker

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

// explain says what the engine has done to a container.
func (m *member) explain(o object) []found.Note {
	switch {
	case o.State.Paused:
		unpause := m.advise("unpause", m.name).Does(lab.VerbStart, "")
		return []found.Note{{Blocks: true, What: "its container is paused", Fix: []lab.Advice{unpause}}}
	case o.runs():
		return nil
	case o.State.OOMKilled:
		return []found.Note{m.explainOOMKill(o)}
	case o.State.Error != "":
		return []found.Note{{Blocks: true, What: "its container could not be started: " + o.State.Error,
			Fix: []lab.Advice{lab.Comment("solve that first").Does(lab.VerbUnblock, ""), m.adviseStart()}}}
	}
	for _, s := range m.cluster.group {
		if s.name() == m.name && s.settings.DataDir != "" && s.dataDir() == "" {
			return []found.Note{m.explainNoVolume(s.settings.DataDir)}
		}
	}
	return nil
}

// explainActive is for a container on a machine that runs, is paused or is being restarted.
func explainActive(ctx context.Context, o object) []found.Note {
	if o.runs() && o.command().HasStartScript() {
		if log, _ := o.readTail(ctx, logLines); supervisor.IsInSetup(log) { // Some log drivers can't be read.
			return supervisor.ExplainSetup()
		}
	}
	return memberOf(o.engine, o.name()).explain(o)
}

func (m *member) explainOOMKill(o object) found.Note {
	note := found.Note{Blocks: true, What: "etcd was OOM-killed"}
	free := lab.Comment("free memory on the machine, or give Docker's VM more. New data would not help")
	note.Fix = []lab.Advice{free.Does(lab.VerbUnblock, "")}
	if limit := o.HostConfig.Memory; limit > 0 {
		note.What += ", with a memory limit of " + lab.Bytes(limit).Rounded()
		note.Fix = []lab.Advice{lab.Comment("raise the limit, also where the container is defined. New data would not help"),
			m.advise("update", "--memory", fmt.Sprintf("%dm", max(2*limit>>20, 256)), "--memory-swap", "-1", m.name).Does(lab.VerbUnblock, "")}
	}
	note.Fix = append(note.Fix, m.adviseStart())
	return note
}

func (m *member) explainNoVolume(dir string) found.Note {
	return found.Note{
		What: dir + " is on no volume, so etcdrill can't reach its data, and recreating the container deletes it",
		Fix: []lab.Advice{lab.Comment("if it can't start, keep its files:"),
			m.advise("cp", m.name+":"+dir, m.name+"-data").Does(lab.VerbSave, lab.ObjectFiles),
			lab.Comment("stop the clients, and save a snapshot of a member that still runs. " +
				"Without one, make it from those files with etcdrill salvage"),
			lab.Comment("only then give every member a volume at " + dir + ", recreate the containers, and restore that snapshot")},
	}
}

func (m *member) adviseStart() lab.Advice { return m.advise("start", m.name).Does(lab.VerbStart, "") }

// advise words a command of Docker for the place from which the engine is reached.
func (m *member) advise(args ...string) lab.Advice {
	if m.isOnMachine {
		return lab.Script(m.cluster.docker(args...))
	}
	return lab.Here(m.cluster.docker(args...))
}
