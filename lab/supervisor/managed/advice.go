package managed

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

const untried = "# These steps follow the product's sources and documentation. They were not tried on the product itself."

func restoreOpenShift() []string {
	return []string{
		untried,
		"# Follow \"Restoring to a previous cluster state\" for your release. On {all}:",
		"cp -a /var/lib/etcd /var/lib/etcd.copy" + found.Stamp,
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
		"mv /var/lib/k0s /var/lib/k0s.old" + found.Stamp,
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
		"mv {server}/db {server}/db.old" + found.Stamp,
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
		"cp -a {server} {server}.copy" + found.Stamp,
		"# On {first}, remove `server:` from the settings, or it refuses the reset. Add the other flags of its unit to this command. " +
			"If its data is intact and the newest, leave out the restore path: then the reset keeps that data. " +
			"If the reset panics on damaged files, move {server}/db/etcd/member away.",
		reset + " --cluster-reset-restore-path=FILE --etcd-s3=false --token-file={server}/token",
		"systemctl start " + p.unit,
		"# On {others}, one after the other and before they start, or they form a second cluster with the old data:",
	}, p.join("{address}"))
}
