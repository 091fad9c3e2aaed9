package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

var today = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)

func explain(hosts []found.Host, upgrades []Upgrade, now time.Time) []Finding {
	return (&Survey{Access: ByHosts, At: now, Hosts: hosts, Upgrades: upgrades}).Diagnose().Word().Findings
}

// newHosts are three healthy control planes that kubeadm has set up.
func newHosts() []found.Host {
	var list []etcd.Listed
	for i := range 3 {
		list = append(list, etcd.Listed{ID: uint64(i + 1), Name: fmt.Sprintf("m%d", i+1), PeerURLs: []string{fmt.Sprintf("https://10.0.0.%d:2380", i+1)}})
	}
	var out []found.Host
	for i, m := range list {
		address := fmt.Sprintf("10.0.0.%d", i+1)
		s := &found.Server{
			Manager: supervisors.FindManager(found.Kubeadm), Manifest: "/etc/kubernetes/manifests/etcd.yaml", InPod: true, Source: "process 7",
			Use:     found.UseKubernetes,
			DataDir: "/var/lib/etcd",
			Settings: settings.Start{Name: m.Name, DataDir: "/var/lib/etcd", ClientURLs: []string{"https://127.0.0.1:2379", "https://" + address + ":2379"},
				All: map[string]string{"advertise-client-urls": "https://" + address + ":2379"}},
			Record: survey.Record{PID: 7, Wanted: true, Data: survey.Present, Member: m.HexID(), Cluster: "c", Members: list,
				Free: 50 << 30, Size: 100 << 30}}
		s.Assign(supervisors.All())
		s.Answer.Status = lab.Status{Name: m.Name, Up: true, ID: m.HexID(), Leader: "1", Revision: 4711}
		out = append(out, found.Host{
			Name: m.Name, NodeName: m.Name, Addresses: []string{"127.0.0.1", address}, Servers: []*found.Server{s},
			Product:   supervisors.FindManager(found.Kubeadm),
			API:       &found.APIServer{PID: 8, Manifest: "/etc/kubernetes/manifests/kube-apiserver.yaml", Etcd: []string{"https://127.0.0.1:2379"}},
			Units:     map[string]string{lab.ProgramKubelet: "kubelet.service", lab.ProgramAPIServer: "", lab.ProgramEtcd: ""},
			Manifests: []found.Manifest{{File: "/etc/kubernetes/manifests/etcd.yaml", Pod: "etcd"}, {File: "/etc/kubernetes/manifests/kube-apiserver.yaml", Pod: "kube-apiserver"}},
			Certificates: []found.Certificate{{File: "/etc/kubernetes/pki/etcd/server.crt", For: "etcd server certificate", Renew: "etcd-server",
				Until: today.AddDate(1, 0, 0), Manager: s.Manager}},
			Reached: map[string]found.Reach{},
		})
	}
	return out
}

// stop ends members. The others lose their leader if they are too few.
func stop(hs []found.Host, last string, which ...int) {
	for _, i := range which {
		s := hs[i].Servers[0]
		s.PID, s.Last, s.Answer = 0, last, survey.Answer{}
	}
	if len(which) > 1 {
		for _, h := range hs {
			h.Servers[0].Answer.Status.Leader = ""
		}
	}
}

// refuse makes all servers answer nothing but this.
func refuse(hs []found.Host, r etcd.Refusal, why string, health survey.Health) {
	for _, h := range hs {
		h.Servers[0].Answer = survey.Answer{URL: "https://127.0.0.1:2379", Refusal: r, Why: why, Health: health}
	}
}

// Clusters that work, however they were set up. Nothing is said about them.
func TestHealthy(t *testing.T) {
	for name, change := range map[string]func(hs []found.Host) []found.Host{
		"kubeadm": func(hs []found.Host) []found.Host { return hs },
		"passwords": func(hs []found.Host) []found.Host {
			refuse(hs, etcd.NeedsLogin, "etcdserver: user name is empty", survey.Healthy)
			return hs
		},
		"no client certificate": func(hs []found.Host) []found.Host {
			refuse(hs, etcd.NeedsClient, "certificate required", survey.Healthy)
			return hs
		},
		"one host of three": func(hs []found.Host) []found.Host { return hs[:1] },
		"a worker": func(hs []found.Host) []found.Host {
			return append(hs, found.Host{Name: "w1", Units: map[string]string{lab.ProgramKubelet: "kubelet.service"}})
		},
		"k3s with SQLite": func([]found.Host) []found.Host {
			return []found.Host{{Name: "s1", Product: supervisors.FindManager(found.K3s),
				API: &found.APIServer{PID: 4, Etcd: []string{"unix:///x.sock"}}}}
		},
		"etcd on other machines, by name": func(hs []found.Host) []found.Host {
			for i := range hs {
				hs[i].Servers, hs[i].API.Etcd, hs[i].Reached = nil, []string{"https://etcd.test:2379"}, map[string]found.Reach{"https://etcd.test:2379": found.Open}
			}
			return hs
		},
		"Pods of one name in two namespaces": func(hs []found.Host) []found.Host {
			hs[0].Manifests = append(hs[0].Manifests, found.Manifest{File: "/etc/kubernetes/manifests/other.yaml", Pod: "etcd", Namespace: "other"})
			return hs
		},
		"a busy machine": func(hs []found.Host) []found.Host {
			hs[1].Ahead, hs[1].Margin = 3*time.Second, 2500*time.Millisecond
			return hs
		},
		"an old unit that is disabled": func(hs []found.Host) []found.Host {
			hs[0].Servers = append(hs[0].Servers, &found.Server{Manager: supervisors.FindManager(found.Unit), Unit: "etcd.service", DataDir: "/old",
				Record: survey.Record{Data: survey.Present}})
			return hs
		},
	} {
		if got := explain(change(newHosts()), nil, today); len(got) > 0 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// The first line is the cause, whatever follows from it.
func TestCauseComesFirst(t *testing.T) {
	for name, c := range map[string]struct {
		spoil      func(hs []found.Host)
		says, help string
		then       string // of a later line
		not        string // in any line
	}{
		"expired certificate": {func(hs []found.Host) {
			hs[1].Certificates[0].Until = today.AddDate(0, 0, -1)
			stop(hs, "tls: certificate has expired", 1, 2)
		}, "now m2: the etcd server certificate expired on 2026-11-30", "kubeadm certs renew all", "no quorum", ""},
		"expired certificates of clients": {func(hs []found.Host) {
			hs[0].Certificates[0].Until = today.AddDate(0, 0, -1)
			refuse(hs[:1], etcd.NeedsClient, "remote error: tls: expired certificate", "")
		}, "now m1: the etcd server certificate", "kubeadm certs renew", "", "unknown "},
		"lost quorum, and no login to the last host": {func(hs []found.Host) {
			stop(hs, "", 1, 2)
			hs[0] = found.Host{Name: "machine1", Addresses: []string{"10.0.0.1"}, Problem: "login refused"}
		}, "now etcd has no quorum, so it refuses all writes: m2 is not running, m3 is not running, machine1 could not be queried", "# 2 of the 3 members must be running", "machine1: can't be read", "m1"},
		"lost quorum, with passwords": {func(hs []found.Host) {
			stop(hs, "", 1, 2)
			refuse(hs[:1], etcd.NeedsLogin, "", survey.NoLeader)
		}, "now etcd has no quorum", "start 1 more", "m2: etcd is not running", ""},
		"full disk": {func(hs []found.Host) {
			hs[2].Servers[0].Free = 5 << 20
			stop(hs, "no space left on device", 2)
		}, "now m3: etcd's data disk has 5 MiB free", "du -xh", "no space left on device", ""},
		"wrong port": {func(hs []found.Host) {
			hs[0].API.Etcd, hs[0].Reached["https://127.0.0.1:2397"] = []string{"https://127.0.0.1:2397"}, found.Closed
			hs[0].Stopped = []found.Program{{Name: lab.ProgramAPIServer}}
		}, "now m1: its API server looks for etcd at https://127.0.0.1:2397, where nothing answers", "--etcd-servers=https://127.0.0.1:2379", "", "kubeadm upgrade"},
		"no manifest of etcd": {func(hs []found.Host) {
			for i := range hs {
				hs[i].Servers, hs[i].Manifests, hs[i].Reached["https://127.0.0.1:2379"] = nil, hs[i].Manifests[1:], found.Closed
			}
		}, "now m1: its API server looks for etcd at https://127.0.0.1:2379, where nothing answers", "only if the data is where it says", "", "quorum"},
		"old copy of a manifest": {func(hs []found.Host) {
			hs[0].Manifests = append(hs[0].Manifests, found.Manifest{File: "/etc/kubernetes/manifests/kube-apiserver.yaml.bak", Pod: "kube-apiserver"})
		}, "now m1: several manifests define the Pod kube-apiserver",
			"mv --backup=numbered /etc/kubernetes/manifests/kube-apiserver.yaml.bak /root/", "", ""},
		"no login to a host": {func(hs []found.Host) {
			hs[0] = found.Host{Name: "m1", Addresses: []string{"10.0.0.1"}, Problem: "login refused"}
			hs[1].Reached["https://10.0.0.1:2380"] = found.Open
		}, "unknown m1: can't be read: login refused", "your login", "", "quorum"},
		"a stopped container, which members know by name": {func(hs []found.Host) {
			hs[2].Servers, hs[2].API, hs[2].Product = nil, nil, nil
			for _, h := range hs[:2] {
				h.Servers[0].Members = slices.Clone(h.Servers[0].Members)
				h.Servers[0].Members[2].PeerURLs = []string{"http://etcd3:2380"}
			}
			hs[0].Names, hs[0].Reached["http://etcd3:2380"] = map[string]string{"etcd3": "10.0.0.3"}, found.Closed
		}, "now m3: member m3 of etcd is not running, as far as etcdrill can tell: nothing answers at http://etcd3:2380",
			"systemctl list-units", "", "inventory"},
		"one stopped": {func(hs []found.Host) { stop(hs, "fatal: bad flag", 0) }, "now m1: etcd is not running (static Pod /etc/kubernetes/manifests/etcd.yaml). Its log ends with: fatal: bad flag", "crictl", "", "without data"},
		"kubelet stopped": {func(hs []found.Host) {
			hs[1].StoppedUnits = []string{"kubelet.service"}
			hs[1].Stopped = []found.Program{{Name: lab.ProgramAPIServer}}
			stop(hs, "", 1)
		}, "now m2: kubelet.service is not running, so no Pods start here, and these are not running: etcd, kube-apiserver",
			"systemctl restart kubelet.service", "", ""},
		"cut off": {func(hs []found.Host) {
			hs[0].Servers[0].Answer.Status.Leader = ""
			hs[0].Reached["https://10.0.0.2:2380"] = found.Silent
		}, "now m1 can't connect to https://10.0.0.2:2380", "firewalls", "m1 can't reach the leader of etcd, which m2 and m3 can", ""},
		"new addresses": {func(hs []found.Host) {
			for i := range hs {
				hs[i].Addresses = []string{"127.0.0.1", fmt.Sprintf("10.9.0.%d", i+1)}
				hs[i].Servers[0].Answer.Status.Leader = ""
			}
		}, "now etcd has no quorum, because hosts have new addresses. Its 3 members are looking for m1 at 10.0.0.1, m2 at 10.0.0.2 and m3 at 10.0.0.3", "ip address add 10.0.0.1", "", "snapshot"},
		"addresses of a router": {func(hs []found.Host) {
			for i := range hs {
				s, own := hs[i].Servers[0], fmt.Sprintf("10.9.0.%d", i+1)
				hs[i].Addresses, s.Answer.Status.Leader = []string{"127.0.0.1", own}, ""
				s.Settings.ClientURLs, s.Settings.PeerURLs = []string{"https://0.0.0.0:2379"}, []string{"https://" + own + ":2380"}
			}
		}, "now etcd has no quorum, so it refuses", "must be running", "", "readdress"},
		"new addresses, or those of a router": {func(hs []found.Host) {
			for i := range hs {
				s := hs[i].Servers[0]
				hs[i].Addresses, s.Answer.Status.Leader = []string{"127.0.0.1", fmt.Sprintf("10.9.0.%d", i+1)}, ""
				s.Settings.ClientURLs, s.Settings.PeerURLs = []string{"https://0.0.0.0:2379"}, []string{"https://0.0.0.0:2380"}
			}
		}, "now members are listed at addresses that their hosts don't have", "only if the hosts have moved", "", "because hosts have new"},
		"a new address of one host": {func(hs []found.Host) {
			for i := range hs {
				hs[i].Addresses = []string{"127.0.0.1", fmt.Sprintf("10.0.0.%d", i+1)}
			}
			hs[2].Addresses[1] = "10.9.0.3"
			hs[2].Servers[0].Answer.Status.Leader = ""
		}, "now m3: it is a member of etcd at 10.0.0.3, but its host has different addresses", "etcdrill recover", "", "no quorum"},
		"new addresses, at which etcd does not start": {func(hs []found.Host) {
			for i := range hs {
				s := hs[i].Servers[0]
				hs[i].Addresses, s.PID, s.Starting, s.Answer = []string{"127.0.0.1", fmt.Sprintf("10.9.0.%d", i+1)}, 0, true, survey.Answer{}
			}
		}, "now etcd has no quorum, because hosts have new addresses", "etcdrill recover", "", "looks for etcd"},
		"new addresses of members that are listed by names": {func(hs []found.Host) {
			for i := range hs {
				s := hs[i].Servers[0]
				hs[i].Addresses = []string{"127.0.0.1", fmt.Sprintf("10.9.0.%d", i+1)}
				stop(hs, "", i)
				s.Starting = true
				s.Restarting = true
				s.Settings.PeerURLs, s.Members = []string{fmt.Sprintf("https://10.0.0.%d:2380", i+1)}, hs[0].Servers[0].Members
				s.Members[i].PeerURLs = []string{fmt.Sprintf("https://m%d:2380", i+1)}
			}
		}, "now etcd has no quorum, because hosts have new addresses. Its 3 members are looking for m1 at 10.0.0.1", "etcdrill recover", "", "unknown"},
		"a member that ends at each start": {func(hs []found.Host) {
			s := hs[0].Servers[0]
			s.PID, s.Starting, s.Restarting, s.Answer, s.Last = 0, true, true, survey.Answer{}, "fatal: no such flag"
		}, "now m1: etcd is not running", "no such flag", "", "unknown"},
		"all stopped, no list of members": {func(hs []found.Host) {
			stop(hs, "", 0, 1, 2)
			for _, h := range hs {
				h.Servers[0].Members = nil
			}
		}, "now etcd has no quorum", "", "m1: etcd is not running", "new addresses"},
		"could not be asked":   {func(hs []found.Host) { refuse(hs, etcd.NeedsClient, "certificate required", "") }, "unknown m1: etcd is running but accepts none of the client certificates on its host", "endpoint status", "", "now "},
		"passwords, no health": {func(hs []found.Host) { refuse(hs, etcd.NeedsLogin, "", "") }, "unknown m1: etcd is running but requires a user and password", "--user root", "", "now "},
		"settings of another user": {func(hs []found.Host) {
			hs[0].Servers[0].Problem, hs[0].Servers[0].Answer = "permission denied", survey.Answer{}
		}, "unknown m1: etcd is running as process 7, but its settings are unknown", "", "", "now "},
		"the main one of two etcds": {func(hs []found.Host) {
			stop(hs, "", 1, 2)
			for i := range hs {
				other := *newHosts()[i].Servers[0]
				other.Cluster, other.DataDir, other.Use = "d", "/srv/app", found.UseOther
				hs[i].Servers = append(hs[i].Servers, &other)
			}
		}, "now the etcd of Kubernetes has no quorum", "", "m2: the etcd of Kubernetes is not running", "/srv/app"},
		"only a kubelet": {func(hs []found.Host) {
			for i := range hs {
				hs[i] = found.Host{Name: hs[i].Name, Units: hs[i].Units}
			}
		}, "unknown no etcd was found", "manifest", "", ""},
		"no etcd at all": {func(hs []found.Host) {
			for i := range hs {
				hs[i] = found.Host{Name: hs[i].Name}
			}
		}, "unknown no etcd was found on any of the hosts", "Talos", "", ""},
	} {
		hs := newHosts()
		c.spoil(hs)
		got := explain(hs, []Upgrade{{Host: "m1", Endpoints: []string{"https://10.0.0.9:2379"}}}, today)
		var lines []string
		for _, f := range got {
			if strings.Contains(f.What, "the next `kubeadm upgrade`") && c.not != "kubeadm upgrade" {
				continue
			}
			lines = append(lines, string(f.Urgency)+" "+strings.TrimPrefix(f.Host+": ", ": ")+f.What+" "+lab.JoinMessage(f.Fix, " ").String())
		}
		all := strings.Join(lines, "\n")
		if len(lines) == 0 || !strings.Contains(lines[0], c.says) || !strings.Contains(lines[0], c.help) || c.not != "" && strings.Contains(all, c.not) ||
			c.then != "" && !slices.ContainsFunc(lines[1:], func(l string) bool { return strings.Contains(l, c.then) }) {
			t.Errorf("%s: want first %q with %q, then %q, and never %q, got\n%s", name, c.says, c.help, c.then, c.not, all)
		}
	}
}

// What is no problem yet comes after what is one.
func TestLater(t *testing.T) {
	hs := newHosts()[:2]
	for _, h := range hs {
		h.Servers[0].Members = h.Servers[0].Members[:2]
	}
	hs[0].Certificates[0].Until = today.AddDate(0, 0, 10)
	hs[1].Ahead, hs[1].Margin = -3*time.Second, time.Millisecond
	got := explain(hs, []Upgrade{{Host: "m2", Endpoints: []string{"https://10.0.0.9:2379"}}}, today)
	if len(got) != 4 || got[0].Urgency != Soon || got[0].rank != certificates || !strings.Contains(got[1].What, "etcd at https://10.0.0.9:2379, but it is now at https://127.0.0.1:2379") ||
		got[2].What != "its clock is 3s behind this machine's" || got[3].Urgency != Advice || !strings.Contains(got[3].What, "2 members, and tolerates the loss of 0") {
		t.Errorf("%+v", got)
	}
}

// kubeadm writes the manifest again. What it doesn't know is gone then.
func TestSettingsOfTheManifestAlone(t *testing.T) {
	hs := newHosts()
	for key, value := range map[string]string{"quota-backend-bytes": "8589934592", "snapshot-count": "10000", "auto-compaction-retention": "8", "max-txn-ops": "256", "initial-cluster-token": "new"} {
		for _, h := range hs {
			h.Servers[0].Settings.All[key] = value
		}
	}
	got := explain(hs, []Upgrade{{Host: "m1", Args: map[string]string{"auto-compaction-retention": "8", "ETCD_MAX_TXN_OPS": "256"}},
		{Host: "m2"}}, today)
	if len(got) != 1 || got[0].Urgency != Soon || !strings.HasSuffix(got[0].What,
		"only in its manifest: --quota-backend-bytes=8589934592") || !slices.ContainsFunc(got[0].Fix,
		lab.Comment(`- {name: quota-backend-bytes, value: "8589934592"}`).Equal) {
		t.Errorf("%+v", got)
	}
}

// People paste the commands into a shell of root. Names from hosts must stay names there.
func TestExplainQuotes(t *testing.T) {
	hosts := newHosts()
	stop(hosts, "", 1)
	s := hosts[1].Servers[0]
	s.DataDir, s.Data, s.Free = "/srv/$(reboot) x\nreboot/etcd", survey.Missing, 1
	for _, f := range explain(hosts, nil, today) {
		for _, advice := range f.Fix {
			line := advice.String()
			if strings.ContainsAny(line, "\n\r") || strings.Contains(line, "$(") && !strings.HasPrefix(line, "#") && !strings.Contains(line, "'/srv/$(reboot) x reboot") {
				t.Errorf("%q", line)
			}
		}
	}
}

// A known bug is an advice, and only if a newer patch release repairs it.
func TestKnownBugs(t *testing.T) {
	for versions, want := range map[string]string{
		"3.5.12 3.5.12 3.5.12":      "etcd 3.5.12 has",
		"3.5.12 3.5.12 3.5.21-k3s1": "etcd 3.5.12 has, etcd 3.5.21-k3s1 has",
		"3.5.37 3.5.37 3.5.37":      "", // only another minor release repairs what it has
		"3.99.0 3.99.0 3.99.0":      "",
		"  ":                        "",
	} {
		hs := newHosts()
		for i, v := range strings.Split(versions, " ") {
			hs[i].Servers[0].Answer.Status.Version = v
		}
		var got []string
		for _, f := range explain(hs, nil, today) {
			if strings.Contains(f.What, "different etcd versions") {
				continue
			}
			_, what, _ := strings.Cut(f.What, ": ")
			if f.Urgency != Advice || !strings.Contains(f.What, "Upgrade to 3.5.") {
				t.Errorf("%s: %+v", versions, f)
			}
			got = append(got, strings.Join(strings.Fields(what)[:3], " "))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s: %q, want %q", versions, got, want)
		}
	}
}
