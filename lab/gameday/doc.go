// Package gameday tests a team's own runbook, alerts and people. A game day is an ordinary drill of these steps:
//
//	break: disaster     reads the cluster's keys, and then breaks it (disaster.go, kinds.go)
//	do: await-alerts    leaves it broken until monitoring has noticed (alerts.go)
//	do: runbook         hands it to a command or a person (runbook.go)
//	check: recovered    proves its health (recovered.go, mistakes.go), and compares keys and setup (keys.go, setup.go)
//
// The steps share a [day]. What only the clients can show, such as lost writes and the time to recover, comes from the
// judge. [Options] writes the drill.
//
// On an existing cluster, [Start] passes the gate first. It saves a backup and a [Record], from which [Undo] goes back.
// Nothing else ever puts old data back: healing a disaster only ends what is still being done to the hosts.
package gameday
