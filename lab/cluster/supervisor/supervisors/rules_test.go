package supervisors

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

func TestKeepersReadAndReleaseWhatRunsTheMember(t *testing.T) {
	rules := ruletest.Open(t)
	const stat = "7 (etcd) T 1 7 7 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 4711 0 0"
	for _, c := range []struct{ name, prints, want string }{
		{"systemd", "MainPID=7\nRestart=always", "{Running:true Paused:true PID:7 Started:4711 Restarts:systemd}"},
		{"systemd", "MainPID=8\nRestart=no", "{}"},
		{"systemd", "MainPID=0\nExecMainStatus=0\nExecMainExitTimestamp=n/a", "{}"},
		{"systemd", "MainPID=0", "error:"},
		{"systemd", "MainPID=0\nExecMainStatus=0\nExecMainExitTimestamp=soon", "error:"},
		{"from a newer release", "7", "PID:7"},
		{"process", "what?", "error:"},
	} {
		p := supervisor.Program{Unit: "etcd", Member: &supervisor.Member{Supervisor: c.name}}
		rules.Sweep(fmt.Sprintf("%s prints %q", c.name, c.prints), func(calls *ruletest.Calls) any {
			h := &ruletest.Host{Calls: calls, Prints: map[string]string{"": c.prints}, Files: map[string]string{"/proc/7/stat": stat}}
			return ruletest.Show(Of(p).State(t.Context(), h, p))
		}, c.want)
	}

	for _, c := range []struct{ name, unit, runner, want string }{
		{"static-pod", "", "", "script /config etcdrill-x-"},
		{"static-pod", "", "service", "script etcd.service '~etcdrill-x.conf' /config enable"},
		{"static-pod", "", "pod", "script etcd.service '~etcdrill-x.conf' '' enable"},
		{"systemd", "kv", "", "script kv '~etcdrill-x.conf' /config ''"},
		{"systemd", "kv", "pod", "script kv '~etcdrill-x.conf' '' ''"},
	} {
		p := supervisor.Program{Name: "etcd", Lab: "x", Dir: "/lab", Unit: c.unit, Config: "/config", Movable: true}
		p.Member = &supervisor.Member{Supervisor: c.name}
		held := NewHeld(p)
		held.Kubelet = true
		rules.Sweep(fmt.Sprintf("only one runs a member of %s that moved to %q", c.name, c.runner), func(calls *ruletest.Calls) any {
			h := &ruletest.Host{Calls: calls, Files: map[string]string{"/lab/runner": c.runner}}
			_, err := Of(p).Log(t.Context(), h, p, 100)
			return errors.Join(err, Release(t.Context(), h, held))
		}, c.want)
	}

	h := newHost("n1", "192.0.2.1")
	old := supervisor.Held{Container: "kv"}
	err := Release(t.Context(), h, old)
	rules.Check("an old record", ruletest.Show(path.Base(h.ran[len(h.ran)-1]), err), "start")
	rules.Check("without its host", Release(t.Context(), &ruletest.Host{Broken: io.EOF}, old), "kv can't be left to itself")
	refusing := &ruletest.Host{Broken: &lab.ExitError{Code: 1, Output: lab.Output{Stderr: []byte("no")}}}
	rules.Check("a release that fails", Release(t.Context(), refusing, supervisor.Held{Unit: "kv"}), "can't be left to itself: no")
	rules.Check("a script that fails", ResetterOf("").Park(t.Context(), refusing), "error: host: no")
	rules.Check("a unit has nothing to park", ResetterOf("kv").Park(t.Context(), refusing), "ok")
	rules.Check("nor other programs", ResetterOf("kv").StopOthers(t.Context(), refusing), "ok")
	rules.Check("a kubelet has", ResetterOf("").StopOthers(t.Context(), refusing), "error:")
	rules.Check("a host without a member", NewHeld(supervisor.Program{Lab: "x"}), "{Lab:x}")
	rules.Sweep("the end of a log", func(calls *ruletest.Calls) any {
		p := supervisor.Program{Unit: "kv", LogFile: "/log"}
		return ruletest.Show(Of(p).Log(t.Context(), &ruletest.Host{Calls: calls, Prints: map[string]string{"": "line"}}, p, 40))
	}, "line")
	for _, binary := range []string{"", "/bin/etcd"} {
		p := supervisor.Program{Member: &supervisor.Member{Binary: binary, PID: 7}}
		rules.Sweep("a Pod's binary is kept: "+binary, func(calls *ruletest.Calls) any {
			return Of(p).Hold(t.Context(), &ruletest.Host{Calls: calls}, p)
		}, "ok")
	}
	for _, m := range []supervisor.Member{{Container: "kv"}, {Contained: true}, {Supervisor: "newer", Container: "kv"}} {
		Migrate(&m)
		rules.Check("a record gets its supervisor", m, "Supervisor:")
	}
}

// describeServers prints what the supervisors have found, and what they would record of it.
func describeServers(t *testing.T, h *fakeHost) string {
	seen := Read(t.Context(), h)
	text := fmt.Sprintf("%d found %s", len(seen.Servers), seen.Problem)
	for _, note := range seen.Notes {
		text += ruletest.Show(note)
	}
	for _, s := range seen.Servers {
		m, unit, err := Adopt(s)
		m.Start = settings.Start{DataDir: m.DataDir}
		m.Restriction.Why, _, _ = strings.Cut(m.Restriction.Why, "\n")
		own := found.Server{NextStart: s.NextStart, Pressure: s.Pressure, PodLogs: s.PodLogs, OwnNetwork: s.OwnNetwork, Unit: s.Unit}
		own.Record = survey.Record{Wanted: s.Wanted, Restarting: s.Restarting, Problem: s.Problem}
		own.Supervision = s.Supervision
		own.Supervision.Restriction, own.Supervision.AfterEdit = lab.Restriction{}, ""
		text += "\n" + ruletest.Show(s.Manager.Name, own, s.OnDisk != nil, ruletest.Show(m, unit, err))
	}
	return strings.ReplaceAll(text, container64, "ID")
}

func TestEachSupervisorSaysWhatItKnowsOfItsMember(t *testing.T) {
	check := ruletest.Open(t).Check
	setups := listSetups()
	for _, name := range slices.Sorted(maps.Keys(setups)) {
		h := newHost("n1", "192.0.2.1")
		if install := setups[name].install; install != nil {
			install(h)
			check(name+", stopped", describeServers(t, h), "1 found", "!PID")
		}
		setups[name].start(h)
		check(name, describeServers(t, h), "1 found", "PID:70")
	}

	const start = "ExecStart={ argv[]=/usr/bin/etcd " + memberFlags + " ; }"
	for _, c := range [][3]string{
		{"failed", "User=kv", "ByHand:true"},
		{"activating", "SubState=auto-restart", "ByHand:true"},
		{"active", "NeedDaemonReload=yes", "unit files have changed"},
		{"active", "MemoryLimit=4096", "MemoryLimit:4096"},
	} {
		h := newHost("n1", "192.0.2.1")
		h.unit("etcd.service", c[0], start, c[1])
		h.startMember("/usr/bin/etcd", "user.slice/session-3.scope")
		check("a unit with "+c[1], describeServers(t, h), c[2])
	}
	for _, c := range []struct{ unit, command, text, want string }{
		{"etcd", "/usr/bin/etcd grpc-proxy", "", "0 found"},
		{"etcd-backup", "/missing.sh", "", "0 found"},
		{"etcd", "/missing.sh", "", "doesn't show where"},
		{"kv", "/lib/etcd-wrapper a", "", "1 found"},
		{"etcd", "/usr/bin/etcd --config-file /missing", settings.InstalledMark, "0 found"},
		{"etcd", "/usr/bin/etcd --config-file /missing", "\n" + settings.InstalledMark, "0 found"},
		{"etcdrill-x", "/usr/bin/etcd --config-file /missing", "", "0 found"},
		{"etcd", "etcd --name=n1", settings.InstalledMark, "1 found"},
	} {
		h := newHost("n1", "192.0.2.1")
		h.unit(c.unit+".service", "inactive", "ExecStart={ argv[]="+c.command+" ; }", "FragmentPath=/unit")
		h.files["/unit"] = c.text
		check(c.unit+" runs "+c.command, describeServers(t, h), c.want)
	}

	for _, c := range [][2]string{
		{`"Config": {"Labels": {"com.docker.swarm.task.id": "x"}}`, "Swarm would replace"},
		{`"Config": {"Env": ["ETCD_DISASTER_RECOVERY=yes", "ETCD_INITIAL_CLUSTER=a=http://a:1,b=http://b:1"]}`, "deletes its data"},
		{`"Config": {"Env": ["ETCD_DISASTER_RECOVERY=yes", "ETCD_INITIAL_CLUSTER=a=http://a:1"]}`, "CanRejoin:true"},
		{`"State": {"Running": true, "Paused": true}`, "is paused"},
		{`"State": {"Error": "its old address is gone"}`, "!is gone"},
		{`"State": {"Running": true}, "Path": "sh", "Args": ["-c", "etcd --data-dir=/srv/d"]`, "has not finished"},
		{`"HostConfig": {"AutoRemove": true}`, "0 found"},
		{`"Args": ["gateway"]`, "0 found"},
		{`"Mounts": []`, "0 found"},
		{`"Path": "/run.sh"`, "0 found"},
		{`"Path": "/opt/bitnami/scripts/etcd/run.sh", "Config": {"Env": ["ETCD_DATA_DIR=/srv/d"]}`, "AsideDir:/srv HasScript:true"},
		{`"State": {"Running": true}, "HostConfig": {"NetworkMode": "host"}`, "Wanted:true Restarting:true"},
		{`"State": {"Restarting": true}, "HostConfig": {"NetworkMode": "container:x"}`, "!OwnNetwork"},
		{`"HostConfig": {"NetworkMode": "bridge"}`, "OwnNetwork:true"},
		{`"Config": {"Labels": {"com.docker.compose.project.working_dir": "/p", "com.docker.compose.project.config_files": "a,/b"}}`, "[/p/a /b"},
	} {
		h := newHost("n1", "192.0.2.1")
		h.write(found.DockerPIDFile, "")
		h.container = c[0]
		h.printed["/logs"] = "** Starting etcd setup **"
		check("a container with "+c[0], describeServers(t, h), c[1], "!2 found")
	}
	looping := setups["Docker"].open(t, 70).host
	looping.container = `"State": {"Restarting": true}`
	check("the process of a crash loop", describeServers(t, looping), "1 found", "!PID")
}

func TestProductsAreKnownByTheirSigns(t *testing.T) {
	for _, c := range []struct {
		manager string
		server  found.Server
		is      bool
	}{
		{"kOps", found.Server{Manifest: "etcd.manifest"}, true},
		{"kOps", found.Server{Binary: "/opt/etcd-v3/etcd", Settings: settings.Start{DataDir: "/rootfs/d"}}, true},
		{"kOps", found.Server{Binary: "/opt/etcd-v3/etcd"}, false},
		{"kOps", found.Server{Settings: settings.Start{DataDir: "/rootfs/d"}}, false},
		{"RKE2", found.Server{Manifest: "/var/lib/rancher/rke2/etcd.yaml"}, true},
		{"RKE2", found.Server{Settings: settings.Start{Config: "/d/rke2/server/db/etcd/config"}}, true},
		{"k0s", found.Server{Unit: "k0scontroller.service"}, true},
		{"k0s", found.Server{Binary: "/var/lib/k0s/bin/etcd"}, true},
		{"etcdadm", found.Server{Unit: "etcd", Settings: settings.Start{Cert: "/etc/etcd/pki/a"}}, true},
		{"etcdadm", found.Server{Settings: settings.Start{Cert: "/etc/etcd/pki/a"}}, false},
	} {
		if FindManager(c.manager).Is(&found.Reader{}, &c.server) != c.is {
			t.Errorf("%s is of %s: want %t", ruletest.Show(c.server), c.manager, c.is)
		}
	}
	if !slices.ContainsFunc(FindManager(found.RKE2).Restore, lab.Script("rke2-killall.sh").Equal) {
		t.Error("the etcd of RKE2 would still run during its restore")
	}
}
