package recovery

import (
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/undelete/controllers"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/move"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/readdress"
	"github.com/etcdrill/etcdrill/lab/recovery/renew"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/split"
	"github.com/etcdrill/etcdrill/lab/recovery/upgrade"
)

// Operations is the table of all operations. A new one is a file and an entry here.
func Operations() operation.Table {
	return operation.Table{{
		Name: "restore", Doc: "Restore a snapshot on all members", Needs: lab.NeedRestore, InContainers: true,
		New: func() operation.Operation { return &restore.Restore{} }, Backup: true,
	}, {
		Name: "backup-restore", Doc: "Restore a backup: data, configuration and members", Needs: lab.NeedRestore, InContainers: true,
		New: func() operation.Operation { return &restore.BackupRestore{} }, Backup: true, Group: "backup",
	}, {
		Name: "recover-quorum", Doc: "Recover a cluster that lost its quorum", Needs: lab.NeedRestore, InContainers: true,
		New: func() operation.Operation { return &quorum.RecoverQuorum{} }, Backup: true,
	}, {
		Name: "readdress", Doc: "Recover a cluster whose hosts have new addresses", Needs: lab.NeedRestart,
		New: func() operation.Operation { return &readdress.Readdress{} },
	}, {
		Name: "replace", Doc: "Replace a member with another host", Needs: lab.NeedRejoin, InContainers: true,
		New: func() operation.Operation { return &members.Replace{} }, Group: "member",
	}, {
		Name: "grow", Doc: "Add voting members, each as a learner first", Needs: lab.NeedRejoin,
		New: func() operation.Operation { return &members.Grow{} }, Group: "member",
	}, {
		Name: "shrink", Doc: "Remove voting members, one at a time",
		New: func() operation.Operation { return &members.Shrink{} }, Group: "member",
	}, {
		Name: "suspend", Doc: "Stop members for host maintenance",
		New: func() operation.Operation { return &members.Suspend{} }, Group: "member",
	}, {
		Name: "unsuspend", Doc: "Start members that were stopped", Needs: lab.NeedRestart, InContainers: true,
		New: func() operation.Operation { return &members.Unsuspend{} }, Group: "member",
	}, {
		Name: "rolling-restart", Doc: "Restart all members, one at a time",
		New: func() operation.Operation { return &members.RollingRestart{} }, Group: "member",
	}, {
		Name: "defrag-all", Doc: "Defragment all members, one at a time", Needs: lab.NeedRequests, InContainers: true,
		New: func() operation.Operation { return &members.DefragAll{} }, Group: "member",
	}, {
		Name: "free-space", Doc: "Clear a NOSPACE alarm: compact, defragment, disarm", Needs: lab.NeedRequests, InContainers: true,
		New: func() operation.Operation { return &members.FreeSpace{} }, Group: "member",
	}, {
		Name: "repair", Doc: "Rebuild members whose data is wrong", Needs: lab.NeedRejoin, InContainers: true,
		New: func() operation.Operation { return &members.Repair{} }, Group: "member",
		NoBackup: "the members' data differs. What is replaced stays on its host",
	}, {
		Name: "switch", Doc: "Move the cluster to other hosts",
		New: func() operation.Operation { return &move.Switch{} }, Backup: true,
	}, {
		Name: "run-by", Doc: "Move etcd out of kubeadm's static Pods, or back",
		New: func() operation.Operation { return &members.RunBy{} }, Group: "member",
	}, {
		Name: "upgrade", Doc: "Upgrade etcd in a lab, one member at a time", OnlyLabs: true,
		New: func() operation.Operation { return &upgrade.Upgrade{} },
	}, {
		Name: "upgrade-kubernetes", Doc: "Upgrade Kubernetes, one node at a time",
		New: func() operation.Operation { return &upgrade.UpgradeKubernetes{} },
	}, {
		Name: "rotate", Doc: "Renew all certificates of a lab, without downtime", OnlyLabs: true,
		New: func() operation.Operation { return &upgrade.Rotate{} },
	}, {
		// A part of undelete.
		Name: controllers.Name, New: func() operation.Operation { return &controllers.Restart{} },
	}, {
		// Parts of recover.
		Name: split.IsolatePart, New: func() operation.Operation { return &split.Isolate{} },
	}, {
		Name: string(plan.StopRemoved), New: func() operation.Operation { return &split.StopRemoved{} },
		NoBackup: "it changes no data",
	}, {
		Name: renew.Name, New: func() operation.Operation { return &renew.Certificates{} },
	}, {
		Name: readdress.PeerURLsPart, New: func() operation.Operation { return &readdress.PeerURLs{} }, Needs: lab.NeedRequests,
	}, {
		// The parts of recover-quorum.
		Name: quorum.MajorityPart, New: func() operation.Operation { return &quorum.StartMajority{} }, Needs: lab.NeedRestart,
	}, {
		Name: quorum.SurvivorPart, New: func() operation.Operation { return &quorum.SaveSurvivor{} },
	}}
}
