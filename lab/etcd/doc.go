// Package etcd starts, changes and observes the members of a cluster, over a [lab.Host].
//
// Changes are made with etcd's own tools on a host ([Tool]), as an operator would do
// it. Status is read with the client library, or from a member's health port.
//
// A *lab.Failure means that a change had no effect, or was refused because it would do
// damage. If a member didn't answer, it is another error. [Observer.Final] verifies
// the state of a cluster.
//
// Comments cite what etcd does by a code. docs/facts.md explains the
// codes, and names the drill that shows each fact.
package etcd
