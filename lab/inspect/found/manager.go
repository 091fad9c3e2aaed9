package found

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// Manager is what sets up an etcd and starts it. Its commands are for people, and run on the host. A line
// that begins with # is no command. In them, {etcdctl} asks the server, {unit} is its unit, {data} its
// data directory, and {server} that directory of k3s or RKE2.
type Manager struct {
	Name    string
	Start   []string // find out why the server does not run, and start it
	Save    []string // save a snapshot
	Restore []string // restore a snapshot on all members
	Rejoin  []string // let a member join again, with the data of the others; empty: by hand, see Server.Rejoin
	Renew   []string // renew certificates
	Never   string   // what must not be done by hand
	// Adopt is what `up --adopt` can do. AdoptWhy is the reason if that is not everything.
	Adopt    Adoption
	AdoptWhy string

	marks   []string // patterns for files. One of them shows that the product is on a host
	is      func(r *reader, s *Server) bool
	clients func(s *Server) []survey.ClientFiles
}

// Adoption says what etcdrill can do to an etcd that it has not set up.
type Adoption string

// The adoptions.
const (
	AdoptAll      Adoption = "all"
	AdoptReadOnly Adoption = "read-only"
	AdoptNothing  Adoption = "nothing"
)

// Names of managers that other packages ask for.
const (
	Kubeadm   = "kubeadm"
	K3s       = "k3s"
	RKE2      = "RKE2"
	OpenShift = "OpenShift"
	Unit      = "systemd"
	Container = "a container"
	Unknown   = "unknown"
)

var (
	useEtcdctl = []string{"{etcdctl} snapshot save /root/etcd.db"}
	lookAtPod  = []string{"crictl ps -a --name etcd", "journalctl -u kubelet -n 50"}
	lookAtUnit = []string{"journalctl -u {unit} -n 50", "systemctl start {unit}"}
)

// managers are all that we know. The first that fits counts.
var managers = []*Manager{
	{
		Name: "etcdrill", Start: lookAtUnit, Save: []string{"etcdrill backup save"}, Restore: []string{"etcdrill backup restore"}, Adopt: AdoptAll,
		is: func(_ *reader, s *Server) bool { return strings.HasPrefix(s.Unit, "etcdrill-") },
	},
	{
		Name: OpenShift, Start: append([]string{"oc get clusteroperator etcd"}, lookAtPod...),
		Save:    []string{"/usr/local/bin/cluster-backup.sh /home/core/backup"},
		Restore: restoreOpenShift(),
		Rejoin:  []string{"# follow \"Replacing an unhealthy etcd member\" in the OpenShift documentation"},
		Renew:   []string{"oc get clusteroperator etcd # its operator renews certificates"},
		Never:   "change its manifests, members or certificates: an operator owns them",
		Adopt:   AdoptNothing, AdoptWhy: "an operator owns its members, and undoes changes",
		marks:   []string{"/etc/kubernetes/manifests/etcd-pod.yaml", "/etc/kubernetes/static-pod-resources"},
		is:      func(_ *reader, s *Server) bool { return path.Base(s.Manifest) == "etcd-pod.yaml" },
		clients: peerFiles,
	},
	{
		Name: "kOps", Start: []string{"tail -n 50 /var/log/etcd.log", "crictl ps -a --name etcd-manager"},
		Save:    []string{"# etcd-manager saves one every 15 minutes: etcd-manager-ctl --backup-store=URL list-backups"},
		Restore: restoreKOps(),
		Rejoin:  []string{"# replace this control plane's etcd volume with an empty one, and keep the old one. etcd-manager adds the member back"},
		Renew:   []string{"# restart etcd-manager: it issues new certificates"},
		Never:   "add members or restore a snapshot with etcdctl: etcd-manager controls membership",
		Adopt:   AdoptNothing, AdoptWhy: "etcd-manager starts its members, and controls membership",
		marks: []string{"/etc/kubernetes/manifests/etcd-*.manifest"},
		is: func(_ *reader, s *Server) bool {
			return strings.HasSuffix(s.Manifest, ".manifest") || strings.Contains(s.Binary, "/opt/etcd-v") && strings.HasPrefix(s.Settings.DataDir, "/rootfs/")
		},
		clients: func(*Server) []survey.ClientFiles {
			return []survey.ClientFiles{{Cert: "/etc/kubernetes/pki/kube-apiserver/etcd-client.crt", Key: "/etc/kubernetes/pki/kube-apiserver/etcd-client.key"}}
		},
	},
	rancher(RKE2, "rke2", "rke2-server", "9345", func(_ *reader, s *Server) bool {
		return strings.HasPrefix(s.Manifest, "/var/lib/rancher/rke2/") || strings.Contains(s.Settings.Config, "/rke2/server/db/etcd/")
	}),
	rancher(K3s, "k3s", "k3s", "6443", func(_ *reader, s *Server) bool { return strings.HasSuffix(s.Settings.Config, "/server/db/etcd/config") }),
	{
		Name: "k0s", Start: []string{"journalctl -u k0scontroller -n 50", "systemctl start k0scontroller"},
		Save:    []string{"k0s backup --save-path=/root"},
		Restore: restoreK0s(),
		Rejoin:  []string{"# on a controller that works: k0s etcd leave --peer-address ADDRESS", "systemctl stop k0scontroller", "mv /var/lib/k0s /var/lib/k0s.old", "# then join it with a new token"},
		Renew:   []string{"systemctl restart k0scontroller"},
		Never:   "trust the client URLs in its member list: all are 127.0.0.1",
		Adopt:   AdoptNothing, AdoptWhy: "k0s starts its members with its own settings",
		marks: []string{"/var/lib/k0s/bin", "/var/lib/k0s/etcd"},
		is: func(_ *reader, s *Server) bool {
			return s.Unit == "k0scontroller.service" || strings.HasPrefix(s.Binary, "/var/lib/k0s/")
		},
		clients: func(*Server) []survey.ClientFiles {
			return []survey.ClientFiles{{Cert: "/var/lib/k0s/pki/apiserver-etcd-client.crt", Key: "/var/lib/k0s/pki/apiserver-etcd-client.key"}}
		},
	},
	{
		Name: "RKE1", Start: []string{"docker logs --tail 50 etcd", "docker start etcd"},
		Save: []string{"rke etcd snapshot-save"}, Restore: []string{"rke etcd snapshot-restore --name NAME"},
		Renew: []string{"rke cert rotate"},
		Never: "recreate its containers by hand",
		Adopt: AdoptNothing, AdoptWhy: "rke starts its members as containers",
		marks: []string{"/etc/kubernetes/ssl/kube-node.pem"},
		is: func(r *reader, s *Server) bool {
			return s.Container != "" && !s.InPod && r.has("/etc/kubernetes/ssl/kube-node.pem")
		},
		clients: func(s *Server) []survey.ClientFiles {
			return []survey.ClientFiles{besideCert(s, "kube-node.pem", "kube-node-key.pem")}
		},
	},
	{
		Name: Kubeadm, Start: lookAtPod, Save: useEtcdctl,
		Restore: restoreByHand(),
		Renew:   []string{"kubeadm certs renew all", "# then restart the static Pods: move their manifests out of /etc/kubernetes/manifests for 20 seconds. Copy admin.conf to ~/.kube/config again"},
		Never:   "leave a copy of a manifest in the manifests directory: the kubelet may run it instead",
		Adopt:   AdoptAll, marks: []string{"/etc/kubernetes/kubelet.conf"},
		is: func(_ *reader, s *Server) bool { return s.Manifest != "" },
		clients: func(s *Server) []survey.ClientFiles {
			return []survey.ClientFiles{besideCert(s, "healthcheck-client.crt", "healthcheck-client.key")}
		},
	},
	{
		Name: "Kubespray", Start: lookAtUnit, Save: useEtcdctl,
		Restore: append(restoreByHand(), "# avoid recover-control-plane.yml: it deletes the data, and then fails with etcd 3.6"),
		Renew:   []string{"# its certificates are valid for about 100 years. Remove those that are wrong, and run the playbook"},
		Never:   "change only /etc/etcd.env: the next run of the playbook undoes it",
		Adopt:   AdoptAll,
		is:      func(r *reader, s *Server) bool { return strings.HasPrefix(s.Settings.Cert, "/etc/ssl/etcd/ssl/") },
		clients: func(s *Server) []survey.ClientFiles {
			admin := strings.Replace(path.Base(s.Settings.Cert), "member-", "admin-", 1)
			return []survey.ClientFiles{besideCert(s, admin, strings.Replace(admin, ".pem", "-key.pem", 1))}
		},
	},
	{
		Name: "etcdadm", Start: lookAtUnit, Save: useEtcdctl, Restore: restoreByHand(),
		Renew: []string{"# issue new certificates with the CA in /etc/etcd/pki"},
		Adopt: AdoptAll,
		is: func(_ *reader, s *Server) bool {
			return strings.HasPrefix(s.Settings.Cert, "/etc/etcd/pki/") && s.Unit != ""
		},
		clients: func(s *Server) []survey.ClientFiles {
			return []survey.ClientFiles{besideCert(s, "etcdctl-etcd-client.crt", "etcdctl-etcd-client.key")}
		},
	},
	{
		Name: "a Pod of Kubernetes", Start: []string{"kubectl get pods -A | grep etcd"}, Save: useEtcdctl,
		Restore: []string{"# use the tool that created the Pod"}, Renew: []string{"# use the tool that created the Pod"},
		Never: "mistake it for the etcd of the host's own cluster",
		Adopt: AdoptNothing, AdoptWhy: "something in Kubernetes starts it",
		is: func(_ *reader, s *Server) bool { return s.InPod },
	},
	{
		Name: Container, Start: []string{"docker ps -a", "# check its mounts before it is recreated: its data may exist only in the container"}, Save: useEtcdctl,
		Restore: restoreByHand(), Renew: renewByHand,
		Never: "recreate the container before checking its mounts",
		Adopt: AdoptAll,
		is:    func(_ *reader, s *Server) bool { return s.Container != "" },
	},
	{
		Name: Unit, Start: lookAtUnit, Save: useEtcdctl, Restore: restoreByHand(), Renew: renewByHand,
		Adopt: AdoptAll,
		is:    func(_ *reader, s *Server) bool { return s.Unit != "" },
	},
	{
		Name: Unknown, Save: useEtcdctl, Restore: restoreByHand(), Renew: renewByHand,
		Adopt: AdoptNothing, AdoptWhy: "nothing shows what starts it",
		is: func(*reader, *Server) bool { return true },
	},
}

var (
	renewByHand = []string{"# issue a new certificate with your CA, and replace the file. etcd reads it for the next connection"}
)

// rancher is the row of k3s or of RKE2, which share their etcd.
func rancher(name, command, unit, port string, is func(*reader, *Server) bool) *Manager {
	product := rancherProduct{command: command, unit: unit, port: port}
	dir := "/var/lib/rancher/" + command
	return &Manager{
		Name: name, Start: []string{"journalctl -u " + unit + " -n 50", "systemctl start " + unit}, Save: []string{command + " etcd-snapshot save"},
		Restore: product.restore(),
		Rejoin:  product.rejoin(),
		Renew:   []string{"systemctl stop " + unit, command + " certificate rotate", "systemctl start " + unit},
		Never:   "change " + dir + "/server/db/etcd/config: it is rewritten on every start",
		Adopt:   AdoptNothing, AdoptWhy: "each start of " + unit + " rewrites the etcd settings",
		marks: []string{dir + "/server"},
		is:    is,
		clients: func(s *Server) []survey.ClientFiles {
			return []survey.ClientFiles{besideCert(s, "client.crt", "client.key")}
		},
	}
}

// besideCert are files in the directory of the server's certificate.
func besideCert(s *Server, cert, key string) survey.ClientFiles {
	dir := path.Dir(s.HostPath(s.Settings.Cert))
	return survey.ClientFiles{Cert: path.Join(dir, cert), Key: path.Join(dir, key)}
}

func peerFiles(s *Server) []survey.ClientFiles {
	return []survey.ClientFiles{{Cert: s.HostPath(s.Settings.All["peer-transport-security/cert-file"]), Key: s.HostPath(s.Settings.All["peer-transport-security/key-file"])}}
}

// findManager finds out what has set up a server.
func (r *reader) findManager(s *Server) *Manager {
	return managers[slices.IndexFunc(managers, func(m *Manager) bool { return m.is(r, s) })]
}

// findProduct finds out what has set up the control plane of a host, if there is a mark of it.
func (r *reader) findProduct() *Manager {
	for _, m := range managers {
		for _, mark := range m.marks {
			if slices.ContainsFunc(r.there, func(f string) bool { ok, _ := path.Match(mark, f); return ok }) {
				return m
			}
		}
	}
	return nil
}

// filePatterns are the files that lookScript looks for.
func filePatterns() []string {
	out := slices.Concat([]string{"/var/log/pods/*etcd*", kube.ParkedManifest}, managedData, kubeletFiles)
	for _, dir := range manifestDirs {
		out = append(out, dir+"/*")
	}
	for _, m := range managers {
		out = append(out, m.marks...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Fill puts the names of a server, quoted for a shell, into commands of its manager.
func (s *Server) Fill(commands []string) []string {
	quote := func(text string) string { return lab.Quote([]string{text}) }
	server := "DATA-DIR/server"
	if dir, ok := strings.CutSuffix(s.DataDir, "/server/db/etcd"); ok {
		server = quote(dir + "/server")
	}
	names := strings.NewReplacer("{etcdctl}", s.Etcdctl(), "{unit}", quote(s.Unit), "{server}", server,
		"{data}", quote(cmp.Or(s.DataDir, "DATA-DIR")), "{name}", quote(s.memberName()), "{peer}", quote(s.peerURL()),
		// AdviseRestore knows these.
		"{peers}", "NAME=URL,...", "{all}", "all servers", "{first}", "one server", "{others}", "the others", "{address}", "RESTORED-SERVER")
	var out []string
	for _, c := range commands {
		out = append(out, names.Replace(c))
	}
	return out
}

// Rejoin lists how the server gets the data of the other members, without etcdrill.
func (s *Server) Rejoin() []string {
	if s.Manager.Rejoin != nil {
		return s.Fill(s.Manager.Rejoin)
	}
	return s.Fill([]string{"# stop its etcd, and keep its data:", "mv {data}/member {data}/member.old",
		"# on a member that works: etcdctl member remove ID, if it is still listed. Then: etcdctl member add NAME --peer-urls=URL",
		"# start it with the initial-cluster and initial-cluster-state values that this prints"})
}

// FindManager finds a manager by its name; nil if there is none.
func FindManager(name string) *Manager {
	at := slices.IndexFunc(managers, func(m *Manager) bool { return m.Name == name })
	if at < 0 {
		return nil
	}
	return managers[at]
}

// WhyNotAdopted says why `up --adopt` refuses the server. It is empty if it does not.
func (s *Server) WhyNotAdopted() string {
	switch {
	case s.Manager.Adopt == AdoptNothing:
		return s.Manager.AdoptWhy
	case s.InContainer():
		return s.whyFixed()
	}
	return ""
}
