package managed

import (
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

// list has all managers that we know. The first that fits counts.
func list() []*found.Manager {
	useEtcdctl := []lab.Advice{lab.Script("{etcdctl} snapshot save etcd-$(date +%s).db")} // It would overwrite a fixed name.
	lookAtPod := []lab.Advice{lab.Script("crictl ps -a --name etcd"), lab.Script("journalctl -u kubelet -n 50")}
	lookAtUnit := []lab.Advice{lab.Script("journalctl -u {unit} -n 50")}
	startUnit := []lab.Advice{lab.Script("systemctl start {unit}")}
	renewByHand := lab.Comments("issue a new certificate with your CA, and replace the file. etcd reads it for the next connection")

	return []*found.Manager{
		{
			Name: "etcdrill", Look: lookAtUnit, Start: startUnit, Save: []lab.Advice{lab.Etcdrill("backup", "save")},
			Restore: []lab.Advice{lab.Etcdrill("backup", "restore")},
			Adopt:   found.AdoptAll,
			Is:      func(_ *found.Reader, s *found.Server) bool { return strings.HasPrefix(s.Unit, "etcdrill-") },
		},
		{
			Name: found.OpenShift, Look: append([]lab.Advice{lab.Script("oc get clusteroperator etcd")}, lookAtPod...),
			Save:    []lab.Advice{lab.Script("/usr/local/bin/cluster-backup.sh /home/core/backup")},
			Restore: restoreOpenShift(),
			Rejoin:  lab.Comments("follow \"Replacing an unhealthy etcd member\" in the OpenShift documentation"),
			Renew:   []lab.Advice{lab.Script("oc get clusteroperator etcd # its operator renews certificates")},
			Never:   "change its manifests, members or certificates: an operator owns them",
			Adopt:   found.AdoptNothing, AdoptWhy: "an operator owns its members, and undoes changes",
			Marks:   []string{"/etc/kubernetes/manifests/etcd-pod.yaml", "/etc/kubernetes/static-pod-resources"},
			Is:      func(_ *found.Reader, s *found.Server) bool { return path.Base(s.Manifest) == "etcd-pod.yaml" },
			Clients: found.PeerFiles,
		},
		{
			Name: "kOps", Look: []lab.Advice{lab.Script("tail -n 50 /var/log/etcd.log"), lab.Script("crictl ps -a --name etcd-manager")},
			Save:    lab.Comments("etcd-manager saves one every 15 minutes: etcd-manager-ctl --backup-store=URL list-backups"),
			Restore: restoreKOps(),
			Rejoin: lab.Comments("replace this control plane's etcd volume with an empty one, and keep the old one. " +
				"etcd-manager adds the member " +
				"back"),
			Renew: lab.Comments("restart etcd-manager: it issues new certificates"),
			Never: "add members or restore a snapshot with etcdctl: etcd-manager controls membership",
			Adopt: found.AdoptNothing, AdoptWhy: "etcd-manager starts its members, and controls membership",
			Marks: []string{"/etc/kubernetes/manifests/etcd-*.manifest"},
			Is: func(_ *found.Reader, s *found.Server) bool {
				return strings.HasSuffix(s.Manifest, ".manifest") || strings.Contains(s.Binary, "/opt/etcd-v") &&
					strings.HasPrefix(s.Settings.DataDir, "/rootfs/")
			},
			Clients: func(*found.Server) []survey.ClientFiles {
				return []survey.ClientFiles{{Cert: "/etc/kubernetes/pki/kube-apiserver/etcd-client.crt",
					Key: "/etc/kubernetes/pki/kube-apiserver/etcd-client.key"}}
			},
		},
		rancher(found.RKE2, "rke2", "rke2-server", "9345", func(_ *found.Reader, s *found.Server) bool {
			return strings.HasPrefix(s.Manifest, "/var/lib/rancher/rke2/") || strings.Contains(s.Settings.Config, "/rke2/server/db/etcd/")
		}),
		rancher(found.K3s, "k3s", "k3s", "6443", func(_ *found.Reader, s *found.Server) bool {
			return strings.HasSuffix(s.Settings.Config, "/server/db/etcd/config")
		}),
		{
			Name: "another program", Save: useEtcdctl, Start: lab.Comments("start the program that has this etcd built in"),
			Restore: lab.Comments("follow the documentation of the program that has this etcd built in"), Renew: renewByHand,
			Adopt: found.AdoptNothing, AdoptWhy: "it is built into that program, whose settings etcdrill can't read",
			Is: func(_ *found.Reader, s *found.Server) bool { return s.BuiltIn },
		},
		{
			Name: "k0s", Look: []lab.Advice{lab.Script("journalctl -u k0scontroller -n 50")},
			Start:   []lab.Advice{lab.Script("systemctl start k0scontroller")},
			Save:    []lab.Advice{lab.Script("k0s backup --save-path=/root")},
			Restore: restoreK0s(),
			Rejoin: []lab.Advice{lab.Comment("on a controller that works: k0s etcd leave --peer-address ADDRESS"),
				lab.Script("systemctl stop k0scontroller"),
				lab.Script("mv /var/lib/k0s /var/lib/k0s.old"), lab.Comment("then join it with a new token")},
			Renew: []lab.Advice{lab.Script("systemctl restart k0scontroller")},
			Never: "trust the client URLs in its member list: all are 127.0.0.1",
			Adopt: found.AdoptNothing, AdoptWhy: "k0s starts its members with its own settings",
			Marks: []string{"/var/lib/k0s/bin", "/var/lib/k0s/etcd"},
			Is: func(_ *found.Reader, s *found.Server) bool {
				return s.Unit == "k0scontroller.service" || strings.HasPrefix(s.Binary, "/var/lib/k0s/")
			},
			Clients: func(*found.Server) []survey.ClientFiles {
				return []survey.ClientFiles{{Cert: "/var/lib/k0s/pki/apiserver-etcd-client.crt", Key: "/var/lib/k0s/pki/apiserver-etcd-client.key"}}
			},
		},
		{
			Name: "RKE1", Look: []lab.Advice{lab.Script("docker logs --tail 50 etcd")}, Start: []lab.Advice{lab.Script("docker start etcd")},
			Save: []lab.Advice{lab.Script("rke etcd snapshot-save")}, Restore: []lab.Advice{lab.Script("rke etcd snapshot-restore --name NAME")},
			Renew: []lab.Advice{lab.Script("rke cert rotate")},
			Never: "recreate its containers by hand",
			Adopt: found.AdoptNothing, AdoptWhy: "rke starts its members as containers",
			Marks: []string{"/etc/kubernetes/ssl/kube-node.pem"},
			Is: func(r *found.Reader, s *found.Server) bool {
				return s.Container != "" && !s.InPod && r.Has("/etc/kubernetes/ssl/kube-node.pem")
			},
			Clients: func(s *found.Server) []survey.ClientFiles {
				return []survey.ClientFiles{s.BesideCert("kube-node.pem", "kube-node-key.pem")}
			},
		},
		{
			Name: found.Kubeadm, Look: lookAtPod, Save: useEtcdctl,
			Restore: supervisor.RestoreByHand(),
			Renew: []lab.Advice{lab.Script("kubeadm certs renew all"),
				lab.Comment("then restart the static Pods: move their manifests out of /etc/kubernetes/manifests for 20 seconds. " +
					"Copy admin.conf to " +
					"~/.kube/config again")},
			Never: "leave a copy of a manifest in the manifests directory: the kubelet may run it instead",
			Adopt: found.AdoptAll, Marks: []string{"/etc/kubernetes/kubelet.conf"},
			Is: func(_ *found.Reader, s *found.Server) bool { return s.Manifest != "" },
			Clients: func(s *found.Server) []survey.ClientFiles {
				return []survey.ClientFiles{s.BesideCert("healthcheck-client.crt", "healthcheck-client.key")}
			},
		},
		{
			Name: "Kubespray", Look: lookAtUnit, Start: startUnit, Save: useEtcdctl,
			Restore: append(supervisor.RestoreByHand(), lab.Comment("avoid recover-control-plane.yml: it deletes the data, and then "+
				"fails with etcd 3.6")),
			Renew: lab.Comments("its certificates are valid for about 100 years. Remove those that are wrong, and run the playbook"),
			Never: "change only /etc/etcd.env: the next run of the playbook undoes it",
			Adopt: found.AdoptAll,
			Is: func(r *found.Reader, s *found.Server) bool {
				return strings.HasPrefix(s.Settings.Cert, "/etc/ssl/etcd/ssl/")
			},
			Clients: func(s *found.Server) []survey.ClientFiles {
				admin := strings.Replace(path.Base(s.Settings.Cert), "member-", "admin-", 1)
				return []survey.ClientFiles{s.BesideCert(admin, strings.Replace(admin, ".pem", "-key.pem", 1))}
			},
		},
		{
			Name: "etcdadm", Look: lookAtUnit, Start: startUnit, Save: useEtcdctl, Restore: supervisor.RestoreByHand(),
			Renew: renewByHand,
			Adopt: found.AdoptAll,
			Is: func(_ *found.Reader, s *found.Server) bool {
				return strings.HasPrefix(s.Settings.Cert, "/etc/etcd/pki/") && s.Unit != ""
			},
			Clients: func(s *found.Server) []survey.ClientFiles {
				return []survey.ClientFiles{s.BesideCert("etcdctl-etcd-client.crt", "etcdctl-etcd-client.key")}
			},
		},
		{
			Name: "a Pod of Kubernetes", Look: []lab.Advice{lab.Script("kubectl get pods -A | grep etcd")}, Save: useEtcdctl,
			Restore: lab.Comments("use the tool that created the Pod"),
			Renew:   lab.Comments("use the tool that created the Pod"),
			Never:   "mistake it for the etcd of the host's own cluster",
			Adopt:   found.AdoptNothing, AdoptWhy: "something in Kubernetes starts it",
			Is: func(_ *found.Reader, s *found.Server) bool { return s.InPod },
		},
		{
			Name: found.Container, Look: []lab.Advice{lab.Script("docker ps -a")}, Save: useEtcdctl,
			Start:   lab.Comments("check its mounts before it is recreated: its data may exist only in the container"),
			Restore: supervisor.RestoreByHand(), Renew: renewByHand,
			Never: "recreate the container before checking its mounts",
			Adopt: found.AdoptAll,
			Is:    func(_ *found.Reader, s *found.Server) bool { return s.Container != "" },
		},
		{
			Name: found.Unit, Look: lookAtUnit, Start: startUnit, Save: useEtcdctl, Restore: supervisor.RestoreByHand(), Renew: renewByHand,
			Adopt: found.AdoptAll,
			Is:    func(_ *found.Reader, s *found.Server) bool { return s.Unit != "" },
		},
		{
			Name: found.Unknown, Look: lab.Comments("read the output of etcd"),
			Start: lab.Comments("start it in the way that it was started before"),
			Save:  useEtcdctl, Restore: supervisor.RestoreByHand(), Renew: renewByHand,
			Adopt: found.AdoptNothing, AdoptWhy: "nothing shows what starts it",
			Is: func(*found.Reader, *found.Server) bool { return true },
		},
	}
}

// rancher is the row of k3s or of RKE2, which share their etcd.
func rancher(name, command, unit, port string, is func(*found.Reader, *found.Server) bool) *found.Manager {
	product := rancherProduct{command: command, unit: unit, port: port}
	dir := "/var/lib/rancher/" + command
	return &found.Manager{
		Name: name, Look: []lab.Advice{lab.Script("journalctl -u " + unit + " -n 50")},
		Start:   []lab.Advice{lab.Script("systemctl start " + unit)},
		Save:    []lab.Advice{lab.Script(command + " etcd-snapshot save")},
		Restore: product.restore(),
		Rejoin:  product.rejoin(),
		Renew: []lab.Advice{lab.Script("systemctl stop " + unit), lab.Script(command + " certificate rotate"),
			lab.Script("systemctl start " + unit)},
		Never: "change " + dir + "/server/db/etcd/config: it is rewritten on every start",
		Adopt: found.AdoptNothing, AdoptWhy: "each start of " + unit + " rewrites the etcd settings",
		Marks: []string{dir + "/server"},
		Is:    is,
		Clients: func(s *found.Server) []survey.ClientFiles {
			return []survey.ClientFiles{s.BesideCert("client.crt", "client.key")}
		},
	}
}
