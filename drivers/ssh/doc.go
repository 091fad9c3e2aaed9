// Package ssh is the driver for hosts that exist already: Linux hosts of an
// inventory, reached over ssh. What is done on a host is written in
// drivers/linux; this package brings it there.
//
//	inventory.go  the hosts there are         alias.go    what ~/.ssh/config says of them
//	formats.go    other forms of inventories  ansible.go  those of Ansible
//	keys.go       their keys and ours         client.go   one connection per host
//	host.go       lab.Host over it            session.go  commands that run there
//	driver.go     the inventory as a driver   shell.go    hosts without etcdrill
//	lab.go        a lab on some of its hosts  inspect.go  what is on a host already
//	mark.go       leave to break a host       shared.go   what other machines must know
//
// In a lab, one session per host runs the etcdrill that the lab has put there. It serves
// the host, see drivers/internal/host.
//
// Three rules hold everywhere:
//
//   - A host is changed only when it is in the inventory and carries a mark of its
//     owner ([Host.Marked]). A changed host key stops everything. A cluster that
//     is adopted read-only needs no mark.
//   - A command ends with the process that asked for it. Input that was cut off in the
//     middle is never taken for the whole.
//   - Nothing is retried. A connection that was lost is made again for the next
//     command, and the one that was running fails and says so.
package ssh
