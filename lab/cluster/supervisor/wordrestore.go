package supervisor

import (
	"cmp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
)

// The steps of a restore by hand, for found.Manager. A command has a line of its own, because comments are wrapped.

// Stamp ends the name of a copy, so that a second attempt doesn't move data into the first.
const Stamp = ".$(date +%s)"

// RestoreByHand lists the steps for an etcd whose manager has no restore of its own.
func RestoreByHand() []lab.Advice {
	return []lab.Advice{
		lab.Comment("Stop etcd on all members: its unit, or by moving its manifest away. Then on each one, with its own name and peer URL:"),
		lab.Script("test ! -e {data}/member || mv {data}/member {data}/member.old" + Stamp),
		lab.Script("etcdutl snapshot restore FILE --data-dir {data}/restored --name {name} --initial-advertise-peer-urls {peer} " +
			"--initial-cluster {peers} --initial-cluster-token NEW-TOKEN --bump-revision 1000000000 --mark-compacted"),
		lab.Script("mv {data}/restored/member {data}/ && rmdir {data}/restored"),
		lab.Script("chown -R --reference={data} {data}/member"),
		lab.Comment("With a wal-dir, move that away too, and name it with --wal-dir. Give that, and a data directory that was " +
			"missing, to etcd's user with chown -R. Start all members when the last one is restored."),
	}
}

// RestoreOnTalos is for a snapshot of Kubernetes, whose keys don't tell whether Talos runs it.
func RestoreOnTalos() []lab.Advice {
	return []lab.Advice{
		lab.Comment("Or on Talos, where this was not tried. Copy the data of each control plane first:"),
		lab.Here("talosctl --nodes IP cp /var/lib/etcd DIRECTORY"),
		lab.Comment("Wipe their EPHEMERAL partitions. Then:"),
		lab.Here("talosctl --nodes IP bootstrap --recover-from=FILE"),
	}
}

// RestoreInContainers comes before RestoreByHand where it is not known how etcd is run.
func RestoreInContainers() []lab.Advice {
	return []lab.Advice{
		lab.Comment("Or in a StatefulSet:"),
		lab.Here("etcdrill restore FILE --statefulset NAMESPACE/NAME --force"),
		lab.Comment("Or by hand, but never with a Helm chart or Bitnami's image. Their scripts remove members and empty the data directory."),
	}
}

// AdviseRestore fills in the steps of a restore for the servers of a cluster.
func AdviseRestore(servers []found.HostedServer) []lab.Advice {
	servers = slices.Clone(servers)
	slices.SortStableFunc(servers, func(a, b found.HostedServer) int { return cmp.Compare(readProgress(b), readProgress(a)) })
	first := servers[0]

	var hosts, peers []string
	for _, s := range servers {
		hosts = append(hosts, s.Host)
		peers = append(peers, s.NameOrPlaceholder()+"="+s.PeerURLOrPlaceholder())
	}
	cluster := strings.NewReplacer("{all}", strings.Join(hosts, ", "), "{first}", first.Host,
		"{others}", cmp.Or(strings.Join(hosts[1:], ", "), "any other server"),
		"{address}", cmp.Or(address.Host(first.PeerURLOrPlaceholder()), first.Host), "{peers}", lab.Quote([]string{strings.Join(peers, ",")}))

	steps := lab.FillAdvice(first.Manager.Restore, cluster)
	byHand := RestoreByHand()
	if len(steps) == 0 || !steps[0].Equal(byHand[0]) {
		return first.Fill(steps)
	}

	end := len(byHand) - 1 // of the commands that each member needs
	out := []lab.Advice{steps[0]}
	for _, s := range servers {
		out = slices.Concat(out, lab.Comments("On "+s.Host+":"), s.Fill(steps[1:end]))
	}
	return append(out, steps[end:]...)
}

// readProgress is how much of the log a server with intact data has applied.
func readProgress(s found.HostedServer) uint64 {
	if s.Cause.IsDamage() {
		return 0
	}
	return max(s.Answer.Status.Applied, s.Stored.Applied)
}
