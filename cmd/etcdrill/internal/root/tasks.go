package root

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
)

// groupByTask arranges `help all`. Commands that it doesn't name are listed last.
func groupByTask(root *cobra.Command) {
	for _, task := range []struct{ id, title, commands string }{
		{cli.DrillGroup, "Run drills; test a runbook, an application or a backup:",
			"class gameday hunt lessons list plan rehearse report run show test validate"},
		{"lab", "Keep a lab, and break it by hand:", "break check do down env exec heal live shell up with"},
		{"look", "Find out what is wrong:", "doctor history known-bugs logs status"},
		{"repair", "Repair a cluster that is down:", "readdress recover recover-quorum salvage"},
		{"data", "Save data, and get it back (etcdrill help undo):", "backup restore restore-prefix revert snapshot undelete"},
		{"change", "Change a running cluster:", "member rotate switch upgrade upgrade-kubernetes"},
		{"interrupted", "After an interrupted operation:", "operations resume rollback"},
	} {
		root.AddGroup(&cobra.Group{ID: task.id, Title: task.title})
		for _, c := range root.Commands() {
			if slices.Contains(strings.Fields(task.commands), c.Name()) {
				c.GroupID = task.id
			}
		}
	}
}

// listWaysBack says of each command that undoes something when it is the right one. docs/undo.md has the table.
func listWaysBack() map[string]string {
	return map[string]string{
		"recover": "Use it first when a cluster or a member is down. If the cluster serves and keys are wrong, use undelete or revert.",
		"recover-quorum": "Use it when most members are gone and you want to choose whose data to keep. " +
			"If you don't know what is wrong, use recover. If no member has its data, use restore.",
		"restore": "Use it when the whole cluster must go back in time: all members stop, and all later writes are given up. " +
			"If a member still has good data, recover loses less. For some keys only, use undelete, revert or restore-prefix.",
		"backup restore": "Use it when members and configuration must go back too, or when all hosts are gone. " +
			"For the data alone, or a file from `etcdctl snapshot save`, use restore.",
		"salvage": "Use it when you only have files, and then restore its result. If you can reach the hosts, recover does both.",
		"restore-prefix": "Use it when a prefix must be exactly as in a snapshot. " +
			"To keep newer keys, or if you have no snapshot, use revert or undelete.",
		"revert":   "Use it when keys were overwritten. If they were only deleted, use undelete, which changes no existing key.",
		"undelete": "Use it when keys were deleted. If they were overwritten, use revert.",
		"rollback": "Use it when an operation of etcdrill was interrupted and you want the state before it. To finish it, use resume. " +
			"After one that has finished, use backup restore with the backup that it saved.",
		"gameday": "Use --undo when a game day has left the cluster broken. After a real disaster, use recover.",
	}
}

func addWaysBack(root *cobra.Command) {
	for path, text := range listWaysBack() {
		c, _, _ := root.Find(strings.Fields(path))
		c.Long = strings.TrimSpace(cmp.Or(c.Long, c.Short+".")) + "\n\n" + text + " All ways back: etcdrill help undo"
	}
}
