// Package netfilter cuts and slows the links of a host with the host's own kernel, as
// an operator would: packets are dropped and connections reset by nft, or by
// iptables where there is no nft, and made late, lost or slow by tc. Package
// proxy does the same in user space, and does it where the kernel cannot.
//
// All rules of a host are one table of nft (two chains of iptables) that
// carries the lab's name, and at most one root qdisc per device, whose handle
// is made from it. Each change replaces the whole table, in one transaction.
// Without rules there is no table and no qdisc.
//
// A rule matches TCP between two addresses of the lab at ports of the lab, one
// direction of it, and nothing else: not ssh, not the agent, not another lab.
// Clients are all addresses but those of the lab's other hosts. The host itself is one:
// through a tunnel they come from there. What leaves a host is stopped there,
// and once more where it arrives, so that a cut holds while one end is gone.
// The rules know of no established connections: they hold for open ones (FF7).
//
// What differs from a proxy: a cut direction takes TCP's acknowledgements of the
// other one with it, so that what goes the other way arrives until the sender's
// window is full, and no further. After a cut an open connection continues with
// the next retransmission, which may be as late as the cut was long. A rule that
// refuses connections refuses both directions of them.
//
// Counters are bytes on the wire, headers and retransmissions included.
package netfilter
