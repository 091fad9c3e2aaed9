package supervisor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// Site is where a person carries out an act.
type Site struct {
	Host   *found.Host   // on which the commands run; nil for an act on the whole cluster
	Server *found.Server // on that host; nil if it has none
	// Cluster has all servers of the cluster that the act changes.
	Cluster []found.HostedServer
}

// Word returns the commands with which a person does an act. There are none if its supervisor needs none, as a kubelet for a start.
func (at Site) Word(act lab.Act) []lab.Advice {
	switch {
	case act.Object != "":
		return at.wordObject(act)
	case act.Verb == lab.VerbRestore:
		return AdviseRestore(at.Cluster)
	case act.Verb == lab.VerbStop:
		return []lab.Advice{AdviseStop(at.Server)}
	case act.Verb == lab.VerbStart:
		return at.Server.Fill(at.Server.Manager.Start)
	case act.Verb == lab.VerbRejoin:
		return adviseRejoin(at.Server)
	}
	return []lab.Advice{lab.Script(at.Server.Etcdctl() + " " + wordRequest(act))}
}

// wordRequest returns the arguments of etcdctl.
func wordRequest(act lab.Act) string {
	const slow = "--command-timeout=10m " // The default is five seconds.
	switch act.Verb {
	case lab.VerbRemoveMember:
		return lab.Quote([]string{"member", "remove", act.ID})
	case lab.VerbSetPeerURL:
		return lab.Quote([]string{"member", "update", act.ID, "--peer-urls=" + act.Args[0]})
	case lab.VerbCompact:
		return slow + lab.Quote([]string{"compaction", "--physical", act.Args[0]})
	case lab.VerbDefrag:
		return slow + "defrag"
	case lab.VerbDisarm:
		return "alarm disarm"
	}
	panic("no supervisor has commands for the act " + act.String())
}

func (at Site) wordObject(act lab.Act) []lab.Advice {
	switch act.Object {
	case lab.ObjectSnapshot:
		return at.Server.Fill(at.Server.Manager.Save)
	case lab.ObjectCertificates:
		return at.adviseRenewal(act.Args[0])
	case lab.ObjectProduct:
		return at.Host.Product.Start
	case lab.ObjectAddresses:
		return at.adviseOldAddresses(act)
	case lab.ObjectDropIn: // The running etcd may still name the file with the settings.
		return []lab.Advice{lab.OnHost("rm", act.Args[0]), lab.OnHost("systemctl", "daemon-reload"), lab.OnHost("chmod", "600", act.Args[1])}
	}
	return []lab.Advice{at.wordCommand(act)}
}

// wordCommand is for the objects that need one command, whichever supervisor runs etcd.
func (at Site) wordCommand(act lab.Act) lab.Advice {
	switch args := act.Args; act.Object {
	case lab.ObjectFiles:
		return writePrivately(slices.Concat([]string{"tar", "-czf", "-"}, args), "etcd-data.tar.gz")
	case lab.ObjectDatabase:
		return writePrivately([]string{"cat", args[0]}, "/root/etcd-copy.db")
	case lab.ObjectSalvage:
		return lab.OnHost("etcdrill", "salvage", args[0], "--save", "FILE")
	case lab.ObjectOwner:
		return adviseOwner(args[0], args[1])
	case lab.ObjectDirectory:
		return lab.OnHost("chmod", "a+x", args[0])
	case lab.ObjectUnits:
		return lab.OnHost("systemctl", "daemon-reload")
	case lab.ObjectManifest: // An older copy in that directory keeps its name.
		return lab.OnHost("mv", "--backup=numbered", args[0], "/root/")
	case lab.ObjectUnit:
		return lab.OnHost("systemctl", "restart", args[0])
	case lab.ObjectBoot:
		return lab.OnHost("systemctl", "enable", args[0])
	case lab.ObjectBootTarget:
		return lab.OnHost("systemctl", "add-wants", "multi-user.target", args[0])
	case lab.ObjectProcess:
		return lab.OnHost("kill", "-CONT", fmt.Sprint(at.Server.PID))
	case lab.ObjectClock:
		return lab.OnHost("timedatectl", "set-ntp", "true")
	case lab.ObjectKubeadm:
		return lab.OnHost("kubectl", "-n", "kube-system", "edit", "configmap", "kubeadm-config")
	case lab.ObjectKubeletLogin:
		return lab.OnHost("kubeadm", "kubeconfig", "user", "--org=system:nodes", "--client-name=system:node:"+args[0])
	}
	panic("no supervisor has commands for the act " + act.String())
}

// writePrivately overwrites no file, and lets no other user read the data.
func writePrivately(argv []string, file string) lab.Advice {
	return lab.Script("(umask 077; set -C; " + lab.Quote(argv) + " >" + file + ")")
}

func adviseOwner(dir, user string) lab.Advice {
	owner := lab.Quote([]string{cmp.Or(user, "USER")})
	if user == "" || strings.Trim(user, "0123456789") != "" { // chown finds the login group only of a name.
		owner += ":"
	}
	command := lab.Script("chown -R " + owner + " " + lab.Quote([]string{dir}) + "/") // The slash follows a symbolic link.
	if user == "" {
		return lab.Comment("where its files are, and with etcd's user: " + command.String())
	}
	return command
}

// adviseRenewal has the steps of the product that has issued certificates on the host.
func (at Site) adviseRenewal(manager string) []lab.Advice {
	for _, c := range at.Host.Certificates {
		if c.Manager != nil && c.Manager.Name == manager {
			return c.Manager.Renew
		}
	}
	return nil
}

func (at Site) adviseOldAddresses(act lab.Act) (steps []lab.Advice) {
	for i, host := range act.Members {
		steps = append(steps, lab.Comment(fmt.Sprintf("on %s: ip address add %s dev INTERFACE", host, act.Args[i])))
	}
	return append(steps,
		lab.Comment("then tell the members the new ones, one at a time: "+at.Server.Etcdctl()+" member update ID --peer-urls=URL"),
		lab.Comment("then change the addresses in the settings and certificates of all members, and remove the old ones"))
}

// AdviseStop says how a person stops a server on its host, so that it stays stopped. The server may be nil.
func AdviseStop(s *found.Server) lab.Advice {
	switch {
	case s == nil:
	case s.Unit != "":
		return lab.OnHost("systemctl", "stop", s.Unit)
	case s.Docker != "" && s.Orchestrator == "":
		return lab.OnHost("docker", "stop", s.Docker)
	}
	return lab.Comment("stop its etcd, and keep it from restarting")
}

// adviseRejoin lists how a server gets the data of the other members, without etcdrill.
func adviseRejoin(s *found.Server) []lab.Advice {
	if s.Manager.Rejoin != nil {
		return s.Fill(s.Manager.Rejoin)
	}
	var steps []lab.Advice
	if s.Runs() || s.Starting {
		steps = append(steps, lab.Comment("stop its etcd"))
	}
	if s.Data != survey.Missing {
		steps = append(steps, lab.Comment("keep its data:"), lab.Script("mv {data}/member {data}/member.old"+Stamp))
	}
	return s.Fill(append(steps,
		lab.Comment("on a member that works: etcdctl member remove ID, if it is still listed. "+
			"Then: etcdctl member add {name} --learner --peer-urls={peer}"),
		lab.Comment("start it with the initial-cluster and initial-cluster-state values that this prints. "+
			"Once it has caught up: etcdctl member promote ID")))
}
