package found

import (
	"cmp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
)

// The steps of a restore by hand, for Manager. A command has a line of its own, because comments are wrapped.

const (
	untried = "# These steps follow the product's sources and documentation. They were not tried on the product itself."
	// stamp ends the name of a copy, so that a second attempt doesn't move data into the first.
	stamp = ".$(date +%s)"
)

func restoreByHand() []string {
	return []string{
		"# Stop etcd on all members: its unit, or by moving its manifest away. Then on each one, with its own name and peer URL:",
		"mv {data}/member {data}/member.old" + stamp,
		"etcdutl snapshot restore FILE --data-dir {data}/restored --name {name} --initial-advertise-peer-urls {peer} " +
			"--initial-cluster {peers} --initial-cluster-token NEW-TOKEN --bump-revision 1000000000 --mark-compacted",
		"mv {data}/restored/member {data}/ && rmdir {data}/restored",
		"chown -R --reference={data} {data}/member",
		"# With a wal-dir, move that away too, and name it with --wal-dir. Start all members when the last one is restored.",
	}
}

func restoreOpenShift() []string {
	return []string{
		untried,
		"# Follow \"Restoring to a previous cluster state\" for your release. On {all}:",
		"cp -a /var/lib/etcd /var/lib/etcd.copy" + stamp,
		"# If only the quorum is lost, quorum-restore.sh on the one with the newest data is enough. Otherwise, on every control plane:",
		"/usr/local/bin/disable-etcd.sh",
		"# On one, copy a backup's directory, and put FILE in place of the snapshot_DATE.db beside static_kuberesources_DATE.tar.gz:",
		"/usr/local/bin/cluster-restore.sh DIRECTORY",
		"# When the API answers, turn the quorum guard off as that page says, and on again once the cluster is stable.",
	}
}

func restoreKOps() []string {
	return []string{
		untried,
		"# Take snapshots of the etcd volumes first. etcd-manager only restores its own backups, so later writes are lost:",
		"etcd-manager-ctl --backup-store=URL restore-backup NAME",
		"# Then restart etcd-manager on all control planes.",
	}
}

func restoreK0s() []string {
	return []string{
		untried,
		"# k0s only restores an archive of `k0s backup`, so later writes are lost. If you have one, on {all}:",
		"systemctl stop k0scontroller",
		"mv /var/lib/k0s /var/lib/k0s.old" + stamp,
		"# On {first}, because it needs an empty data directory:",
		"k0s restore ARCHIVE",
		"# Start that one. The others join with a new token.",
	}
}

// rancherProduct is k3s or RKE2.
type rancherProduct struct{ command, unit, port string }

func (p rancherProduct) stop() []string {
	commands := []string{"systemctl stop " + p.unit}
	if p.command == "rke2" {
		commands = append(commands, "# etcd outlives that unit. This ends it, and the node's other Pods too:", "rke2-killall.sh")
	}
	return commands
}

func (p rancherProduct) join(to string) []string {
	return []string{
		"# Set `server: https://" + to + ":" + p.port + "` and the token in its settings, and remove cluster-init, also from its unit. " +
			"Otherwise it founds an empty cluster. Then:",
		"mv {server}/db {server}/db.old" + stamp,
		"systemctl start --no-block " + p.unit,
	}
}

func (p rancherProduct) rejoin() []string {
	return slices.Concat([]string{untried, "# On a server that works:", "kubectl delete node NODE", "# On this one:"},
		p.stop(), p.join("ANOTHER-SERVER"))
}

func (p rancherProduct) restore() []string {
	reset := p.command + " server --cluster-reset"
	return slices.Concat([]string{untried, "# On {all}:"}, p.stop(), []string{
		"cp -a {server} {server}.copy" + stamp,
		"# On {first}, remove `server:` from the settings, or it refuses the reset. Add the other flags of its unit to this command. " +
			"If its data is intact and the newest, leave out the restore path: then the reset keeps that data. " +
			"If the reset panics on damaged files, move {server}/db/etcd/member away.",
		reset + " --cluster-reset-restore-path=FILE --etcd-s3=false --token-file={server}/token",
		"systemctl start " + p.unit,
		"# On {others}, one after the other and before they start, or they form a second cluster with the old data:",
	}, p.join("{address}"))
}

// RestoreOnTalos is for a snapshot of Kubernetes, whose keys don't tell whether Talos runs it.
func RestoreOnTalos() []string {
	return []string{
		"# Or on Talos, where this was not tried. Copy the data of each control plane first:",
		"talosctl --nodes IP cp /var/lib/etcd DIRECTORY",
		"# Wipe their EPHEMERAL partitions. Then:",
		"talosctl --nodes IP bootstrap --recover-from=FILE",
	}
}

// RestoreOnBitnami is for its Helm chart.
const RestoreOnBitnami = "# Bitnami's Helm chart (not tried) has startFromSnapshot, which only acts on empty volumes. " +
	"Keep the old ones, and unset it afterwards."

// HostedServer is a server with the name of its host.
type HostedServer struct {
	Host string
	*Server
}

// AdviseRestore fills in the steps of a restore for the servers of a cluster.
func AdviseRestore(servers []HostedServer) []string {
	servers = slices.Clone(servers)
	slices.SortStableFunc(servers, func(a, b HostedServer) int { return cmp.Compare(b.progress(), a.progress()) })
	first := servers[0]

	var hosts, peers []string
	for _, s := range servers {
		hosts = append(hosts, s.Host)
		peers = append(peers, s.memberName()+"="+s.peerURL())
	}
	cluster := strings.NewReplacer("{all}", strings.Join(hosts, ", "), "{first}", first.Host,
		"{others}", cmp.Or(strings.Join(hosts[1:], ", "), "any other server"),
		"{address}", cmp.Or(address.Host(first.peerURL()), first.Host), "{peers}", lab.Quote([]string{strings.Join(peers, ",")}))

	steps := slices.Clone(first.Manager.Restore)
	for i := range steps {
		steps[i] = cluster.Replace(steps[i])
	}
	byHand := restoreByHand()
	if len(steps) == 0 || steps[0] != byHand[0] {
		return first.Fill(steps)
	}

	end := len(byHand) - 1 // of the commands that each member needs
	out := []string{steps[0]}
	for _, s := range servers {
		out = slices.Concat(out, []string{"# On " + s.Host + ":"}, s.Fill(steps[1:end]))
	}
	return append(out, steps[end:]...)
}

// progress is how much of the log a server with intact data has applied.
func (s *Server) progress() uint64 {
	if s.Cause.IsDamage() {
		return 0
	}
	return max(s.Answer.Status.Applied, s.Stored.Applied)
}

func (s *Server) memberName() string { return cmp.Or(s.Settings.Name, "NAME") }

func (s *Server) peerURL() string { return cmp.Or(s.Settings.AdvertisedPeerURLs()[0], "URL") }
