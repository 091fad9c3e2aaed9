package managed

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

const untried = "These steps follow the product's sources and documentation. They were not tried on the product itself."

func restoreOpenShift() []lab.Advice {
	return []lab.Advice{
		lab.Comment(untried),
		lab.Comment("Follow \"Restoring to a previous cluster state\" for your release. On {all}:"),
		lab.Script("cp -a /var/lib/etcd /var/lib/etcd.copy" + supervisor.Stamp),
		lab.Comment("If only the quorum is lost, quorum-restore.sh on the one with the newest data is enough. " +
			"Otherwise, on every control plane:"),
		lab.Script("/usr/local/bin/disable-etcd.sh"),
		lab.Comment("On one, copy a backup's directory, and put FILE in place of the snapshot_DATE.db beside " +
			"static_kuberesources_DATE.tar.gz:"),
		lab.Script("/usr/local/bin/cluster-restore.sh DIRECTORY"),
		lab.Comment("When the API answers, turn the quorum guard off as that page says, and on again once the cluster is stable."),
	}
}

func restoreKOps() []lab.Advice {
	return []lab.Advice{
		lab.Comment(untried),
		lab.Comment("Take snapshots of the etcd volumes first. etcd-manager only restores its own backups, so later writes are lost:"),
		lab.Script("etcd-manager-ctl --backup-store=URL restore-backup NAME"),
		lab.Comment("Then restart etcd-manager on all control planes."),
	}
}

func restoreK0s() []lab.Advice {
	return []lab.Advice{
		lab.Comment(untried),
		lab.Comment("k0s only restores an archive of `k0s backup`, so later writes are lost. If you have one, on {all}:"),
		lab.Script("systemctl stop k0scontroller"),
		lab.Script("mv /var/lib/k0s /var/lib/k0s.old" + supervisor.Stamp),
		lab.Comment("On {first}, because it needs an empty data directory:"),
		lab.Script("k0s restore ARCHIVE"),
		lab.Comment("Start that one. The others join with a new token."),
	}
}

// rancherProduct is k3s or RKE2.
type rancherProduct struct{ command, unit, port string }

func (p rancherProduct) stop() []lab.Advice {
	commands := []lab.Advice{lab.Script("systemctl stop " + p.unit)}
	if p.command == "rke2" {
		commands = append(commands, lab.Comment("etcd outlives that unit. This ends it, and the node's other Pods too:"),
			lab.Script("rke2-killall.sh"))
	}
	return commands
}

func (p rancherProduct) join(to string) []lab.Advice {
	return []lab.Advice{
		lab.Comment("Set `server: https://" + to + ":" + p.port + "` and the token in its settings, and remove cluster-init, " +
			"also from its unit. " +
			"Otherwise it founds an empty cluster. Then:"),
		lab.Script("mv {server}/db {server}/db.old" + supervisor.Stamp),
		lab.Script("systemctl start --no-block " + p.unit),
	}
}

func (p rancherProduct) rejoin() []lab.Advice {
	return slices.Concat([]lab.Advice{lab.Comment(untried), lab.Comment("On a server that works:"), lab.Script("kubectl delete node NODE"),
		lab.Comment("On this one:")},
		p.stop(), p.join("ANOTHER-SERVER"))
}

func (p rancherProduct) restore() []lab.Advice {
	reset := p.command + " server --cluster-reset"
	return slices.Concat(lab.Comments(untried, "On {all}:"), p.stop(), []lab.Advice{
		lab.Script("cp -a {server} {server}.copy" + supervisor.Stamp),
		lab.Comment("On {first}, remove `server:` from the settings, or it refuses the reset. " +
			"Add the other flags of its unit to this command. " +
			"If its data is intact and the newest, leave out the restore path: then the reset keeps that data. " +
			"If the reset panics on damaged files, move {server}/db/etcd/member away."),
		lab.Script(reset + " --cluster-reset-restore-path=FILE --etcd-s3=false --token-file={server}/token"),
		lab.Script("systemctl start " + p.unit),
		lab.Comment("On {others}, one after the other and before they start, or they form a second cluster with the old data:"),
	}, p.join("{address}"))
}
