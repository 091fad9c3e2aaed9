package drill

import (
	"slices"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
)

// ExpectedVoters returns how many voters a cluster must have at the end, if it starts with that many members and every step succeeds.
// Without a number in `end:`, it follows grow and shrink. mayReturn says that later steps may undo those, so that the first size
// is right too.
func ExpectedVoters(d *lab.Drill, members int) (voters int, mayReturn bool) {
	if d.End.Voters > 0 {
		return d.End.Voters, false
	}
	voters = members
	unfinished := 0 // This is the size that a resume would reach.
	for s := range d.Each {
		if !MayChangeMembers(s) || s.Refused != "" {
			continue
		}
		switch s.Name {
		case "grow", "shrink":
			unfinished, _ = strconv.Atoi(FindValue(s.Args, "to"))
		case "rollback":
			unfinished = 0
		case "resume":
		default:
			mayReturn = true
			continue
		}
		if unfinished > 0 && FindValue(s.Args, "cut") == "" {
			voters = unfinished
			unfinished = 0
			mayReturn = false
		}
	}
	return voters, mayReturn && voters != members
}

// MayChangeMembers tells whether the member list may be another one after a step.
func MayChangeMembers(s *lab.Step) bool {
	return s.Kind == "do" && slices.Contains([]string{
		"grow", "shrink", "replace", "switch", "repair", "resume", "rollback", "member-add", "member-promote", "member-remove",
		"restore", "restore-alone", "backup-restore", "recover-quorum", "force-new-cluster",
		"etcdctl", "etcdutl", "copy", "start", "reconfigure", "run", "runbook",
	}, s.Name)
}
