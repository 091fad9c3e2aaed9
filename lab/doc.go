// Package lab has the nouns of etcdrill, and imports nothing else of this
// module.
//
//   - A [Driver] makes a lab: a [Cluster] of nodes. A [Node] has a [Host], which
//     runs commands and holds files, and services such as [Etcd].
//   - A [Drill] is what a drill file says. Each [Step] names an [Action], a
//     [Fault] or a [Check]: structs whose fields are their arguments.
//   - The [Journal] records what happens, and a [History] what each client saw.
//     A [Report] is computed from the two alone, so it can be computed again.
//
// "No" and "could not tell" are different answers everywhere: only a [*Failure]
// fails a drill. Every other error makes it an error, and neither is green.
//
// # What Go programs can rely on
//
// Later releases keep what the manual shows: the module lab/etcdtest, and the names that the example of lab/engine uses.
// Everything else in this module may change or move in any release.
package lab
