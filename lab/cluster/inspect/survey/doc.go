// Package survey has the one [Record] of a member, and reads it. Diagnosis, plans and backups all take their facts from
// it, so they can't contradict each other.
//
// A [Cluster] is plain data, and begins with the members' answers alone. A function that decides something says with
// [Cluster.Require] what else it relies on. [Reader.Supply] reads that, and calls the function again. So the function touches no
// host, nothing is read twice, and no command reads more than it needs.
//
// [Record.ListLacks] compares the [Equipment] of a host with the [Demand] of a plan, so that what can't finish doesn't start.
package survey
