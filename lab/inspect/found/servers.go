package found

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// embeddedServers are programs with an etcd in them, each with its settings. {dir} is the data
// directory of the product.
var embeddedServers = map[string]string{
	"k3s-server":   "{dir}/server/db/etcd/config",
	"etcd-wrapper": "/var/etcd/config/etcd.conf.yaml",
}

// embeddedConfig is the file with the settings of an etcd in another program; empty if it has none.
// k3s runs a program that it has put into its data directory.
func embeddedConfig(p process) string {
	dir := k3sDir
	if in := k3sProgram.FindStringSubmatch(p.exe); in != nil {
		dir = in[1]
	}
	return strings.Replace(embeddedServers[p.name], "{dir}", dir, 1)
}

const k3sDir = "/var/lib/rancher/k3s"

var (
	k3sProgram = regexp.MustCompile(`^(.*)/data/[^/]+/bin/k3s`)
	k3sFlag    = regexp.MustCompile(`\s(?:--data-dir|-d)[= ]+(/[^\s;]+)`)
	k3sSetting = regexp.MustCompile(`(?m)^data-dir:\s*["']?(/[^\s"']+)`)
)

// findK3sDir finds the data directory of a k3s that does not run.
func (r *reader) findK3sDir(u unit) string {
	if flag := k3sFlag.FindStringSubmatch(u["ExecStart"]); flag != nil {
		return flag[1]
	}
	config, _ := r.read("/etc/rancher/k3s/config.yaml")
	if setting := k3sSetting.FindSubmatch(config); setting != nil {
		return string(setting[1])
	}
	return k3sDir
}

// findPod finds the logs and the manifest of the Pod that a process belongs to.
func (r *reader) findPod(p process, began start) (logs, manifest string) {
	for _, file := range r.there {
		if path.Dir(file) != podLogs {
			continue
		}
		uid := file[strings.LastIndexByte(file, '_')+1:]
		if slices.ContainsFunc(p.groups, func(g string) bool { return strings.Contains(strings.ReplaceAll(g, "_", "-"), "pod"+uid) }) {
			logs = file
		}
	}
	for _, m := range r.out.Manifests {
		s, ok := m.findEtcd()
		named := strings.HasPrefix(path.Base(logs), m.Namespace+"_"+m.Pod+"-")
		if ok && (named || logs == "" && slices.Equal(s.argv, began.argv)) || named && strings.Contains(m.Pod, "etcd") {
			return logs, m.File
		}
	}
	return logs, ""
}

const podLogs = "/var/log/pods"

// findManifestServers finds the servers that a kubelet should run.
func (r *reader) findManifestServers() []*Server {
	var out []*Server
	for _, m := range r.out.Manifests {
		began, ok := m.findEtcd()
		if !ok {
			continue
		}
		s := &Server{Manifest: m.File, Source: m.File, InPod: true, mounts: began.mounts, Record: survey.Record{Wanted: true}}
		for _, file := range r.there {
			if strings.HasPrefix(file, path.Join(podLogs, m.Namespace+"_"+m.Pod+"-")) {
				s.PodLogs = file
			}
		}
		r.readSettings(s, began)
		out = append(out, s)
	}
	return out
}

// startsEtcd matches the command of a unit whose program is etcd, or a script that is named after it.
var startsEtcd = regexp.MustCompile(`argv\[\]=(\S*/)?etcd[^ /]* `)

// findUnitServers finds the servers that systemd should run.
func (r *reader) findUnitServers() []*Server {
	var out []*Server
	for _, u := range r.units {
		runsEtcd := startsEtcd.MatchString(u["ExecStart"]) ||
			slices.ContainsFunc(r.out.Servers, func(s *Server) bool { return s.Unit == u["Id"] && s.PID == u.pid() })
		if !strings.Contains(u["Id"], "etcd") && !slices.Contains(r.named, u["Id"]) && !runsEtcd {
			continue
		}
		began, err := u.readStart(r.ctx, r.host)
		if err == nil && !isServer(began.argv) || err != nil && !isEtcdName(strings.TrimSuffix(u["Id"], ".service")) {
			continue
		}
		s := &Server{Unit: u["Id"], Source: "unit " + u["Id"], mounts: began.mounts, RunsContainer: began.contained, Files: began.files,
			Record: survey.Record{Wanted: u.isWanted(), Starting: u.runs()}}
		s.Restarting = strings.HasPrefix(u["SubState"], "auto-restart")
		if err == nil && path.IsAbs(began.argv[0]) {
			s.Binary = s.HostPath(began.argv[0])
		}
		if err != nil {
			s.Source, s.Problem = "", fmt.Sprintf("unit %s: %s", u["Id"], err)
		} else {
			r.readSettings(s, began)
		}
		if s.RunsContainer && !s.isMounted(s.Settings.DataDir) { // it may be a named volume
			s.DataDir, s.WALDir = "", ""
		}
		if r.isSpare(u, s) {
			continue
		}
		out = append(out, s)
	}
	return out
}

// isSpare tells whether etcdrill has prepared a unit on a host that has no member.
func (r *reader) isSpare(u unit, s *Server) bool {
	if s.PID != 0 || s.Problem == "" {
		return false
	}
	text, err := r.read(u["FragmentPath"])
	return err == nil && (strings.Contains(string(text), "\n"+settings.InstalledMark) || strings.HasPrefix(string(text), settings.InstalledMark) || strings.HasPrefix(u["Id"], "etcdrill-"))
}

// managerURL is where etcd-manager lets its etcd listen for clients. Each member has a name of its own there.
var managerURL = regexp.MustCompile(`--client-urls=(https?://)__name__(:[0-9]+)`)

// managedData are directories in which etcd-manager keeps data.
var managedData = []string{"/mnt/master-vol-*/data/*/member", "/mnt/disks/*/data/*/member"}

// findManagedServers finds the servers that etcd-manager of kOps should run. Its manifests name no directory:
// each has a disk, which it finds by itself.
func (r *reader) findManagedServers() []*Server {
	var out []*Server
	for _, m := range r.out.Manifests {
		began, _ := m.findProgram("etcd-manager")
		u := managerURL.FindStringSubmatch(strings.Join(began.argv, " "))
		if u == nil {
			continue
		}
		s := &Server{Manifest: m.File, Source: m.File, InPod: true, mounts: began.mounts, Record: survey.Record{Wanted: true}}
		s.Settings.ClientURLs = []string{u[1] + "0.0.0.0" + u[2]}
		if findSame(r.out.Servers, s) == nil {
			if dir := r.findManagedData(u[2]); dir != "" {
				s.DataDir, s.WALDir = dir, path.Join(dir, "member", "wal")
			}
		}
		out = append(out, s)
	}
	return out
}

// findManagedData finds the data of a cluster whose clients use a port. Its members are in its database.
func (r *reader) findManagedData(port string) string {
	for _, file := range r.there {
		if !slices.ContainsFunc(managedData, func(p string) bool { ok, _ := path.Match(p, file); return ok }) {
			continue
		}
		node := &lab.Node{Name: r.host.Name(), Host: atRoot{r.host}, Etcd: lab.Etcd{DataDir: path.Dir(file)}}
		members, err := datadir.DatabaseMembers(r.ctx, node)
		if err == nil && slices.ContainsFunc(members, func(m etcd.Listed) bool {
			return slices.ContainsFunc(m.ClientURLs, func(u string) bool { return strings.HasSuffix(u, port) })
		}) {
			return path.Dir(file)
		}
	}
	return ""
}

// findProductServers finds the etcd that is in another program, and does not run.
func (r *reader) findProductServers() []*Server {
	u := r.findUnit("k3s.service")
	if u == nil || u.runs() {
		return nil
	}
	file := strings.Replace(embeddedServers["k3s-server"], "{dir}", r.findK3sDir(u), 1)
	if _, err := r.read(file); err != nil {
		return nil
	}
	s := &Server{Unit: "k3s.service", Source: file, Record: survey.Record{Wanted: u.isWanted()}}
	r.readSettings(s, start{argv: []string{"etcd", "--config-file", file}, dir: "/"})
	return []*Server{s}
}
